package s3

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"os"
	"sync/atomic"
)

// caBundle is the parsed file that AWS_CA_BUNDLE names. It is immutable.
type caBundle struct {
	text  []byte
	roots *x509.CertPool // the system roots and the bundle's certificates
	first []byte         // the first certificate, in PEM format
}

// lastBundle caches the most recent bundle. Parsing one takes longer than copying a small bucket, and
// a job with many buckets opens several stores for each.
var lastBundle atomic.Pointer[caBundle]

// environmentBundle returns the current content of AWS_CA_BUNDLE. It returns nil if there is no usable
// bundle, which leaves it to the SDK to report any error.
func environmentBundle() *caBundle {
	text, err := os.ReadFile(os.Getenv("AWS_CA_BUNDLE"))
	if err != nil {
		return nil
	}
	if last := lastBundle.Load(); last != nil && bytes.Equal(last.text, text) {
		return last
	}
	block, _ := pem.Decode(text)
	roots, err := x509.SystemCertPool()
	if block == nil || err != nil {
		return nil
	}
	b := &caBundle{text: text, roots: roots, first: pem.EncodeToMemory(block)}
	if !roots.AppendCertsFromPEM(b.first) || !roots.AppendCertsFromPEM(text) {
		return nil
	}
	lastBundle.Store(b)
	return b
}
