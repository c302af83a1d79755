package s3

import (
	"bytes"
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/secure-io/sio-go"
	"golang.org/x/crypto/argon2"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// MinIO encrypts some admin bodies with the caller's secret key. Such a body has a salt, one byte for
// the cipher suite, a nonce and a sio stream; see EncryptData in https://github.com/minio/madmin-go.
const (
	adminSaltSize, adminNonceSize, adminKeySize = 32, 8, 32

	suiteArgonAES, suiteArgonChaCha, suiteFIPS = 0, 1, 2

	argonPasses, argonKiB, argonThreads = 1, 64 << 10, 4
	fipsIterations                      = 8192
)

func hasEncryptedResponse(path string) bool {
	return path == "info-service-account" || path == "list-service-accounts"
}

func hasEncryptedRequest(path string) bool { return path == "update-service-account" }

// adminSecret returns the secret key that signs r.
func (s *Store) adminSecret(ctx context.Context, r store.AdminRequest) (string, error) {
	if r.As.SecretKey != "" || s.anonymous {
		return r.As.SecretKey, nil
	}
	creds, err := s.creds.Retrieve(ctx)
	return creds.SecretAccessKey, err
}

// encryptAdminRequest returns the body to send for r.
func (s *Store) encryptAdminRequest(ctx context.Context, r store.AdminRequest) ([]byte, error) {
	secret, err := s.adminSecret(ctx, r)
	if err != nil {
		return nil, err
	}
	random := make([]byte, adminSaltSize+adminNonceSize)
	_, _ = rand.Read(random) // never fails
	salt, nonce := random[:adminSaltSize], random[adminSaltSize:]
	key, err := deriveAdminKey(suiteArgonAES, secret, salt)
	if err != nil {
		return nil, err
	}
	stream, err := sio.AES_256_GCM.Stream(key)
	if err != nil {
		return nil, err
	}
	sealed, err := io.ReadAll(stream.EncryptReader(bytes.NewReader(r.Body), nonce, nil))
	return slices.Concat(salt, []byte{suiteArgonAES}, nonce, sealed), err
}

// decryptAdminResponse returns the plain text of the response to r. If the keys have just been renewed,
// it fails, and the caller retries.
func (s *Store) decryptAdminResponse(ctx context.Context, r store.AdminRequest, body []byte) ([]byte, error) {
	secret, err := s.adminSecret(ctx, r)
	if err != nil {
		return nil, err
	}
	text, err := decryptAdminBody(secret, body)
	if err != nil {
		return nil, fmt.Errorf("decrypt the response: %w", err)
	}
	return text, nil
}

func decryptAdminBody(secret string, body []byte) ([]byte, error) {
	if len(body) <= adminSaltSize+1+adminNonceSize {
		return nil, errors.New("it is too short")
	}
	salt, suite, rest := body[:adminSaltSize], body[adminSaltSize], body[adminSaltSize+1:]
	key, err := deriveAdminKey(suite, secret, salt)
	if err != nil {
		return nil, err
	}
	algorithm := sio.AES_256_GCM
	if suite == suiteArgonChaCha {
		algorithm = sio.ChaCha20Poly1305
	}
	stream, err := algorithm.Stream(key)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(stream.DecryptReader(bytes.NewReader(rest[adminNonceSize:]), rest[:adminNonceSize], nil))
}

func deriveAdminKey(suite byte, secret string, salt []byte) ([]byte, error) {
	switch suite {
	case suiteArgonAES, suiteArgonChaCha:
		return argon2.IDKey([]byte(secret), salt, argonPasses, argonKiB, argonThreads, adminKeySize), nil
	case suiteFIPS:
		return pbkdf2.Key(sha256.New, secret, salt, fipsIterations, adminKeySize)
	}
	return nil, fmt.Errorf("unknown cipher suite %d", suite)
}
