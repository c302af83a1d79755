package s3

import (
	"errors"
	"net/http"
	"sync/atomic"
	"testing"
)

// "rclone serve s3" ignores the query, so a PUT would replace the object with the document.
func TestSetTagsSparesAServerThatIgnoresTheQuery(t *testing.T) {
	var writes atomic.Int32
	s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Etag", `"d41d8cd98f00b204e9800998ecf8427e"`)
		if r.Method != http.MethodGet {
			writes.Add(1)
		}
	})
	err := s.SetTags(t.Context(), "k", map[string]string{"a": "b"})
	if !errors.Is(err, errors.ErrUnsupported) || writes.Load() > 0 {
		t.Errorf("SetTags() = %v after %d writes, want ErrUnsupported and none", err, writes.Load())
	}
}
