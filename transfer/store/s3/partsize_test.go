package s3

import (
	"net/http"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestStatPart(t *testing.T) {
	type header = map[string]string
	for _, tc := range []struct {
		name   string
		header header
		status int
		want   store.PartInfo
	}{
		{"reported", nil, http.StatusPartialContent, store.PartInfo{Size: 1234}},
		{"reported with status 200", nil, http.StatusOK, store.PartInfo{Size: 1234}},
		{"query ignored", header{"X-Amz-Mp-Parts-Count": ""}, http.StatusOK, store.PartInfo{}},
		{"other parts than the ETag's", header{"X-Amz-Mp-Parts-Count": "1"}, http.StatusOK, store.PartInfo{}},
		{"another version", header{"Etag": `"def-3"`}, http.StatusPartialContent, store.PartInfo{}},
		{"rejected", nil, http.StatusBadRequest, store.PartInfo{}},
		{"MinIO", header{"Server": "MinIO"}, http.StatusOK, store.PartInfo{Size: 1234, StandardETag: true}},
		{"a server's own key", header{headerSSE: "AES256"}, http.StatusOK, store.PartInfo{Size: 1234, Encrypted: true}},
		{"Amazon's own key", header{"Server": "AmazonS3", headerSSE: "AES256"}, http.StatusOK, store.PartInfo{Size: 1234, StandardETag: true}},
		{"KMS", header{"Server": "AmazonS3", headerSSE: "aws:kms"}, http.StatusOK, store.PartInfo{Size: 1234, Encrypted: true, StandardETag: true}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
				if r.Method != http.MethodHead || r.URL.RawQuery != "partNumber=2" {
					t.Errorf("request = %s %s, want a HEAD of part 2", r.Method, r.URL)
				}
				w.Header().Set("Etag", `"abc-3"`)
				w.Header().Set("X-Amz-Mp-Parts-Count", "3")
				w.Header().Set("Content-Length", "1234")
				for name, value := range tc.header {
					w.Header().Set(name, value)
				}
				w.WriteHeader(tc.status)
			})
			s.routeChecked.Store(true) // a bare 400 is not about the region
			got, err := s.StatPart(t.Context(), "k", "abc-3", 2)
			if fails := tc.status >= 400; got != tc.want || (err != nil) != fails {
				t.Errorf("StatPart() = %+v, %v; want %+v and failure %v", got, err, tc.want, fails)
			}
		})
	}
}
