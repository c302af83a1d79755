//go:build integration

package sink_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/sink"
)

func TestMinIOListsMetadataOnRequest(t *testing.T) {
	const listed = "<UserMetadata><content-type>text/plain</content-type></UserMetadata><UserTags>a=1&amp;b=2</UserTags>"
	for _, minio := range []bool{false, true} {
		server := sink.New(sink.Options{MinIO: minio})
		send := func(method, target string) string {
			r, w := httptest.NewRequestWithContext(t.Context(), method, target, strings.NewReader("")), httptest.NewRecorder()
			r.Header = http.Header{"Authorization": {"AWS4-HMAC-SHA256 x"}, "Content-Type": {"text/plain"}, "X-Amz-Tagging": {"a=1&b=2"}}
			server.ServeHTTP(w, r)
			return w.Body.String()
		}
		send(http.MethodPut, "/bucket/key")
		for _, c := range []struct {
			target, text string
			want         bool
		}{
			{"/bucket?list-type=2&metadata=true", listed, minio},
			{"/bucket?list-type=2", "<User", false},
			{"/bucket/key?tagging", "<Key>b</Key><Value>2</Value>", minio},
		} {
			if body := send(http.MethodGet, c.target); strings.Contains(body, c.text) != c.want {
				t.Errorf("MinIO=%t: GET %s = %s, want contains %q = %t", minio, c.target, body, c.text, c.want)
			}
		}
	}
}
