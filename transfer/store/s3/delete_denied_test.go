package s3

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Amazon requires s3:GetObject for a deletion with an ETag
// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/conditional-deletes.html).
func TestDeletionWithoutPermissionToRead(t *testing.T) {
	for _, mayRead := range []bool{false, true} {
		var deletions atomic.Int64
		s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			switch {
			case r.Method == http.MethodHead && mayRead:
				w.Header().Set("Etag", `"e"`)
				w.Header().Set("Content-Length", "1")
			case r.Method == http.MethodHead:
				refuse(w, http.StatusForbidden, "", "")
			case r.Header.Get("If-Match") != "":
				refuse(w, http.StatusForbidden, "AccessDenied", "")
			case strings.Contains(string(body), "ETag"):
				_, _ = io.WriteString(w, "<DeleteResult><Error><Key>k</Key><Code>AccessDenied</Code></Error></DeleteResult>")
			default:
				deletions.Add(1)
				_, _ = io.WriteString(w, "<DeleteResult><Deleted><Key>k</Key></Deleted></DeleteResult>")
			}
		})
		s.aws = true
		err := s.DeleteIf(t.Context(), "k", "e")
		if mayRead { // The denial has another reason, so the condition must stay.
			if !store.IsDenied(err) || deletions.Load() != 0 {
				t.Errorf("DeleteIf() of a readable key = %v after %d deletions, want a denial and none", err, deletions.Load())
			}
			continue
		}
		if err != nil || deletions.Load() != 1 {
			t.Errorf("DeleteIf() = %v after %d deletions, want nil and 1", err, deletions.Load())
		}
		errs, err := s.DeleteBatch(t.Context(), []*store.Object{{Key: "k", ETag: "e"}})
		if err != nil || errs[0] != nil || deletions.Load() != 2 {
			t.Errorf("DeleteBatch() = %v, %v; want the object to be deleted", errs, err)
		}
	}
}
