package s3

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"maps"
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// With SSE-C, the server keeps no key, so each request that reads or writes content must supply it
// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/ServerSideEncryptionCustomerKeys.html).
const (
	headerCustomerAlgorithm = headerSSE + "-Customer-Algorithm"
	headerCustomerKey       = headerSSE + "-Customer-Key"
	headerCustomerKeyMD5    = headerSSE + "-Customer-Key-Md5"

	customerKeySize = 32 // bytes
)

// useCustomerKey prepares the headers for the store's customer key, if it has one.
func (s *Store) useCustomerKey(key store.CustomerKey) error {
	if key == "" {
		return nil
	}
	raw, err := base64.StdEncoding.DecodeString(string(key))
	switch {
	case err != nil || len(raw) != customerKeySize:
		err = errors.New("invalid customer key: expected 32 bytes")
	case s.base.Scheme != "https":
		err = errors.New("a customer key (SSE-C) would be sent unencrypted; use an https endpoint")
	case s.writes.Options.SSE != "" || s.writes.Options.KMSKeyID != "":
		err = errors.New("a customer key (SSE-C) cannot be used with the options sse and sse_kms_key_id")
	}
	if err != nil {
		return &store.Error{Op: "open", Class: store.Misconfigured, Err: err}
	}
	sum := md5.Sum(raw)
	s.customerKey = http.Header{
		headerCustomerAlgorithm: {"AES256"}, headerCustomerKey: {string(key)},
		headerCustomerKeyMD5: {base64.StdEncoding.EncodeToString(sum[:])},
	}
	s.sums.etagOpaque.Store(true) // A listing does not show the encryption.
	return nil
}

// withCustomerKey adds the customer key, if there is one, to h and returns h.
func (s *Store) withCustomerKey(h http.Header) http.Header {
	maps.Copy(h, s.customerKey)
	return h
}

// exchangeDecrypting is like exchange for a HEAD or GET of an object. A bucket may also hold objects
// without the customer key, and the server rejects a request for those that supplies one.
func (s *Store) exchangeDecrypting(ctx context.Context, r request) (*http.Response, *responseError, error) {
	if s.customerKey == nil {
		return s.exchange(ctx, r)
	}
	keyed := r
	keyed.header = s.withCustomerKey(http.Header{})
	maps.Copy(keyed.header, r.header)
	resp, refused, err := s.exchange(ctx, keyed)
	if refused == nil || refused.status != http.StatusBadRequest && refused.status != http.StatusForbidden {
		return resp, refused, err
	}
	resp, again, err := s.exchange(ctx, r)
	if again != nil && again.status == http.StatusBadRequest && refused.status == http.StatusForbidden {
		// The credentials may read the object, so this must not pass for a missing permission.
		return nil, nil, wire.Permanent(r.op, r.key, errors.New("the object is encrypted with a different customer key (SSE-C)"))
	}
	return resp, again, err
}

// checkEncrypted returns an error if the response to a write shows that the server ignored the customer
// key. MinIO never encrypts a directory marker.
func (s *Store) checkEncrypted(op, key string, h http.Header) error {
	if s.customerKey == nil || usesCustomerKey(h) || strings.HasSuffix(key, "/") {
		return nil
	}
	return &store.Error{Op: op, Key: key, Class: store.Misconfigured, Hint: "check that the server supports SSE-C",
		Err: errors.New("the server did not confirm the customer key, and may have stored the data unencrypted")}
}

func usesCustomerKey(h http.Header) bool { return wire.Field(h, headerCustomerAlgorithm) != "" }
