package s3

import (
	"net/http"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestTagsThatCannotBeListedAreLost(t *testing.T) {
	for count, want := range map[string]int{"2": 1, "0": 0, "": 0} {
		s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodHead {
				refuse(w, http.StatusNotImplemented, "NotImplemented", "no")
			} else if count != "" {
				w.Header().Set("X-Amz-Tagging-Count", count)
			}
		})
		lost, err := s.Detail(t.Context(), "k", store.Details{Tags: true, Access: true}, &store.Metadata{})
		if err != nil || len(lost) != want {
			t.Errorf("with tag count %q: Detail = %v, %v; want %d losses", count, lost, err, want)
		}
	}
}
