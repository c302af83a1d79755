//go:build integration

package gs

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestBucketIsMissing: a write finds nothing only where there is no bucket.
func TestBucketIsMissing(t *testing.T) {
	front, _ := newFront(t)
	s := openFront(t, front, "no-such-bucket", "", store.RoleDestination).(*Parallel)
	_, errCheck := s.Check(t.Context())
	_, errPut := s.Put(t.Context(), "k", store.Body{Bytes: []byte("x"), Size: 1}, store.PutOptions{})
	_, errUpload := s.CreateUpload(t.Context(), "k", store.PutOptions{})
	for what, err := range map[string]error{"check": errCheck, "put": errPut, "create upload": errUpload} {
		if store.ClassOf(err) != store.Misconfigured || !strings.Contains(err.Error(), "bucket name") {
			t.Errorf("%s: %v of class %q", what, err, store.ClassOf(err))
		}
	}
}
