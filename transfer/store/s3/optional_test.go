package s3

import (
	"net/http"
	"sync/atomic"
	"testing"

	fake "github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// R2 rejects two checksums with 400 (https://github.com/vectordotdev/vector/issues/23029). The other
// statuses are our guesses.
func TestOneChecksumAtATime(t *testing.T) {
	t.Parallel()
	for _, status := range []int{400, 403, 404, 405, 417, 501} {
		for _, crcFirst := range []bool{false, true} {
			s, server := openPatient(t, fake.Habits{})
			var both, none atomic.Int32
			server.OnRequest(func(w http.ResponseWriter, r *http.Request) bool {
				if r.Method == http.MethodPut && !hasSum(r.Header) {
					none.Add(1)
				}
				if r.Header.Get(headerMD5) == "" || r.Header.Get(headerCRC64) == "" {
					return false
				}
				both.Add(1)
				refuse(w, status, "", "")
				return true
			})
			id, err := s.CreateUpload(t.Context(), "k", store.PutOptions{})
			for i := 0; i < 10 && err == nil; i++ {
				body := summed("x")
				if crcFirst && i == 0 {
					body.Sums.MD5 = ""
				}
				_, err = s.UploadPart(t.Context(), "k", id, i+1, body)
				if err == nil {
					_, err = s.Put(t.Context(), "k", body, store.PutOptions{})
				}
			}
			if err != nil || both.Load() > 6 || none.Load() > 0 {
				t.Errorf("status %d, CRC first = %v: error = %v, %d writes had both checksums and %d had none; want nil, at most 6, and 0",
					status, crcFirst, err, both.Load(), none.Load())
			}
		}
	}
}
