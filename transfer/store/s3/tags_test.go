package s3

import (
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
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

func TestSetTagsOnSeaweedFS(t *testing.T) {
	for key, supported := range map[string]bool{"dir/file": true, "dir/": false} {
		s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Server", "SeaweedFS 30GB 4.18")
			if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "/") {
				w.WriteHeader(http.StatusInternalServerError)
			}
		})
		err := s.SetTags(t.Context(), key, map[string]string{"a": "b"})
		if supported && err != nil || !supported && !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("SetTags(%q) = %v, want support: %v", key, err, supported)
		}
		if got := store.LacksTagging(s, key); got == supported {
			t.Errorf("LacksTagging(%q) = %v, want %v", key, got, !supported)
		}
	}
}
