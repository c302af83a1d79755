package s3

import (
	"errors"
	"net/http"
	"strconv"
	"sync/atomic"
	"testing"

	fake "github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestWritesWithoutMD5: where writes take no Content-MD5, all arrive, and the conditions that the server knows stay.
func TestWritesWithoutMD5(t *testing.T) {
	t.Parallel()
	for name, refuses := range refusalsOfHeader("Content-MD5") {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, server := openPatient(t, fake.Habits{})
			refused := refuses(server)
			writeObjects(t, s)
			writeParts(t, s)
			if n := refused.Load(); n > 3 { // with and without the condition, and without the other sum
				t.Errorf("%d requests were refused", n)
			}
			if s.conditions.state.Load() != headerAccepted {
				t.Errorf("conditional write state = %d, want headerAccepted", s.conditions.state.Load())
			}
			for i := range 40 {
				if got := string(server.Get("object" + strconv.Itoa(i)).Data); got != strconv.Itoa(i) {
					t.Errorf("object %d holds %q", i, got)
				}
			}
		})
	}
}

// TestNoUploadsInParts: the error allows a single upload, and the store concludes nothing from it.
func TestNoUploadsInParts(t *testing.T) {
	t.Parallel()
	s, server := openPatient(t, fake.Habits{})
	var refused atomic.Int32
	server.OnRequest(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodPost {
			return false
		}
		refused.Add(1)
		refuse(w, 501, "NotImplemented", "")
		return true
	})
	for range 3 {
		_, err := s.CreateUpload(t.Context(), "k", store.PutOptions{})
		if !errors.Is(err, store.ErrNoParts) {
			t.Errorf("CreateUpload() error = %v, want ErrNoParts", err)
		}
	}
	if n := refused.Load(); n != 3 {
		t.Errorf("%d requests were refused, want 3", n)
	}
	if _, err := s.Put(t.Context(), "k", content("x"), store.PutOptions{}); err != nil {
		t.Errorf("Put() error = %v, want nil", err)
	}
}
