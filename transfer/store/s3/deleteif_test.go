package s3

import (
	"net/http"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestDeleteIf: a condition that does not hold is told; a server that refuses conditions deletes without.
func TestDeleteIf(t *testing.T) {
	for name, c := range map[string]struct {
		status  int
		code    string
		class   store.Class
		deleted int
	}{
		"it is the one":            {http.StatusNoContent, "", "", 0},
		"it is another":            {http.StatusPreconditionFailed, "PreconditionFailed", store.Precondition, 0},
		"the condition is broken":  {http.StatusPreconditionFailed, "PreconditionFailed", "", 1},
		"it is gone":               {http.StatusNotFound, "NoSuchKey", "", 0},
		"conditions are not known": {http.StatusNotImplemented, "NotImplemented", "", 1},
		"it is not allowed":        {http.StatusForbidden, "AccessDenied", store.Auth, 0},
	} {
		t.Run(name, func(t *testing.T) {
			plain, etag := 0, `"e1"`
			s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
				switch {
				case r.Method == http.MethodHead:
					w.Header().Set("Etag", etag)
					w.Header().Set("Content-Length", "0")
				case r.Method != http.MethodDelete:
					refuse(w, http.StatusBadRequest, "Unexpected", r.Method)
				case r.Header.Get("If-Match") == "":
					plain++
					w.WriteHeader(http.StatusNoContent)
				case r.Header.Get("If-Match") != `"e1"`:
					refuse(w, http.StatusBadRequest, "Unexpected", r.Header.Get("If-Match"))
				case name == "it is another": // it was replaced after the first HEAD
					etag = `"e2"`
					refuse(w, c.status, c.code, "as the test wants it")
				case c.code == "":
					w.WriteHeader(c.status)
				default:
					refuse(w, c.status, c.code, "as the test wants it")
				}
			})
			err := s.DeleteIf(t.Context(), "k", "e1")
			if store.ClassOf(err) != c.class || plain != c.deleted {
				t.Errorf("error %v, deleted %d times without a condition", err, plain)
			}
		})
	}
}

func TestDeleteCheckedSendsOneRequest(t *testing.T) {
	var got []string
	s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
		got = append(got, r.Method+" "+r.Header.Get("If-Match"))
		w.WriteHeader(http.StatusNoContent)
	})
	s.routeChecked.Store(true)
	if err := s.DeleteChecked(t.Context(), "k", "e1"); err != nil || len(got) != 1 || got[0] != `DELETE "e1"` {
		t.Errorf("DeleteChecked() = %v after the requests %q, want one conditional deletion", err, got)
	}
}
