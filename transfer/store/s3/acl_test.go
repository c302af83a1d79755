package s3

import (
	"errors"
	"io"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestSetAccessWritesOnlyToAServerWithACLs(t *testing.T) {
	for _, hasACLs := range []bool{true, false} {
		var written atomic.Value
		s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.Method == http.MethodPut:
				written.Store(r.URL.RawQuery + r.Header.Get("X-Amz-Acl"))
			case hasACLs:
				_, _ = io.WriteString(w, "<AccessControlPolicy></AccessControlPolicy>")
			default: // The server ignores the query, and sends the object.
				w.Header().Set("Etag", `"e"`)
				w.Header().Set("Accept-Ranges", "bytes")
			}
		})
		var want any
		wantErr := errors.ErrUnsupported
		if hasACLs {
			want, wantErr = "acl=public-read", nil
		}
		if err := s.SetAccess(t.Context(), "k", store.AccessPublicRead); !errors.Is(err, wantErr) || written.Load() != want {
			t.Errorf("SetAccess() = %v and wrote %v, want %v and %v", err, written.Load(), wantErr, want)
		}
	}
}
