package keyring

import (
	"bytes"
	"crypto/cipher"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/crypto/chacha20poly1305"
)

// A sealed value consists of a version byte, the key ID, a nonce and the XChaCha20-Poly1305
// ciphertext. The nonces are long enough to be generated randomly without risk of a collision.
const (
	sealVersion = 1
	keySize     = 32
	keyIDSize   = 8
	sealHeader  = 1 + keyIDSize
)

// Sealer encrypts the secrets that are stored in the Raft log. It is safe for concurrent use, even
// while its keys change.
type Sealer struct{ keys atomic.Pointer[[]sealKey] }

// sealKey holds the keys derived from one cluster key for sealing and signing.
type sealKey struct {
	id      []byte
	aead    cipher.AEAD
	reports func() ed25519.PrivateKey // signs reports; derived on first use, because that takes a millisecond
}

// NewSealer returns a Sealer that seals with the first key and can open values sealed with any of
// them.
func NewSealer(keys ...Key) (*Sealer, error) {
	s := &Sealer{}
	return s, s.SetKeys(keys)
}

// Sealer returns a Sealer that has only this key.
func (k Key) Sealer() (*Sealer, error) { return NewSealer(k) }

// SetKeys replaces the keys. The first one seals, and any of them can open.
func (s *Sealer) SetKeys(keys []Key) error {
	if len(keys) == 0 {
		return errors.New("set encryption keys: no cluster key")
	}
	all := make([]sealKey, len(keys))
	for i, k := range keys {
		aead, err := chacha20poly1305.NewX(k.derive("seal", chacha20poly1305.KeySize))
		if err != nil {
			return fmt.Errorf("set encryption keys: %w", err)
		}
		all[i] = sealKey{id: k.rawID(), aead: aead, reports: sync.OnceValue(k.reportKey)}
	}
	s.keys.Store(&all)
	return nil
}

// Seal encrypts a value and binds it to the additional data aad, which is not secret. Open must be
// given the same aad.
func (s *Sealer) Seal(plaintext, aad []byte) []byte {
	k := (*s.keys.Load())[0]
	sealed := append([]byte{sealVersion}, k.id...)
	nonce := make([]byte, k.aead.NonceSize(), k.aead.NonceSize()+len(plaintext)+k.aead.Overhead())
	rand.Read(nonce)
	return append(sealed, k.aead.Seal(nonce, nonce, plaintext, bind(sealed, aad))...)
}

// Open decrypts a sealed value. The error wraps ErrOtherKey if the Sealer lacks the key, or ErrSeal
// if the value or aad has changed.
func (s *Sealer) Open(sealed, aad []byte) ([]byte, error) {
	if len(sealed) < sealHeader+chacha20poly1305.NonceSizeX+chacha20poly1305.Overhead {
		return nil, fmt.Errorf("decrypt value: %w: %d bytes", ErrSeal, len(sealed))
	}
	if sealed[0] != sealVersion {
		return nil, fmt.Errorf("decrypt value: %w: version %d, this binary supports %d", ErrSeal, sealed[0], sealVersion)
	}
	header, rest := sealed[:sealHeader], sealed[sealHeader:]
	keys := *s.keys.Load()
	at := slices.IndexFunc(keys, func(k sealKey) bool { return bytes.Equal(header[1:], k.id) })
	if at < 0 {
		return nil, fmt.Errorf("decrypt value: %w: %x", ErrOtherKey, header[1:])
	}
	nonce, ciphertext := rest[:chacha20poly1305.NonceSizeX], rest[chacha20poly1305.NonceSizeX:]
	plaintext, err := keys[at].aead.Open(nil, nonce, ciphertext, bind(header, aad))
	if err != nil {
		return nil, fmt.Errorf("decrypt value: %w", ErrSeal)
	}
	return plaintext, nil
}

// bind prepends the fixed-length header to the caller's additional data, so that the header is
// authenticated too.
func bind(header, aad []byte) []byte {
	return append(bytes.Clone(header), aad...)
}

// reportKey derives the key that signs reports. Its public half reveals nothing about the cluster
// key.
func (k Key) reportKey() ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(k.derive("sign reports", ed25519.SeedSize))
}

// SignReport signs a report's statement with the current key. It returns the signature and the
// public key that verifies it.
func (s *Sealer) SignReport(statement []byte) (signature []byte, public ed25519.PublicKey) {
	key := (*s.keys.Load())[0].reports()
	return ed25519.Sign(key, statement), key.Public().(ed25519.PublicKey)
}
