package azblob

import (
	"net/http"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Some accounts respond to Get Blob Tags with 400 (https://github.com/Azure/azure-sdk-for-net/issues/39388).
func TestAccountWithoutTags(t *testing.T) {
	for _, c := range []struct {
		status int
		count  string
		want   bool
	}{{400, "", true}, {501, "", true}, {400, "2", false}, {403, "", false}, {503, "", false}} {
		s := answering(t, store.RoleSource, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Get("comp") == "tags" {
				w.WriteHeader(c.status)
				return
			}
			for name, value := range map[string]string{
				"Etag": `"0x1"`, "Content-Length": "1", "Last-Modified": "Thu, 01 Jan 2026 00:00:00 GMT",
				"X-Ms-Blob-Type": "BlockBlob", "X-Ms-Tag-Count": c.count,
			} {
				w.Header().Set(name, value)
			}
		})
		_, err := s.Detail(t.Context(), "k", store.Details{Tags: true}, &store.Metadata{})
		if (err == nil) != c.want || s.StatCountsTags() != c.want {
			t.Errorf("%+v: Detail() = %v and StatCountsTags() = %v", c, err, s.StatCountsTags())
		}
	}
}
