package s3

import (
	"errors"
	"net/http"
	"testing"
	"time"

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

// expiryOf returns the expiry of a presigned request.
func expiryOf(t *testing.T, r *http.Request) time.Time {
	q := r.URL.Query()
	signed, errDate := time.Parse(signingTime, q.Get("X-Amz-Date"))
	lifetime, errExpires := time.ParseDuration(q.Get("X-Amz-Expires") + "s")
	if err := errors.Join(errDate, errExpires); err != nil || r.Header.Get("Authorization") != "" {
		t.Errorf("%s %s is not just presigned (error: %v)", r.Method, r.URL, err)
	}
	return signed.Add(lifetime)
}

// serverTime is far from this machine's time, which must not matter.
var serverTime = time.Date(2020, 1, 2, 3, 4, 5, 0, time.UTC)

func TestDeletesExpire(t *testing.T) {
	for name, c := range map[string]struct {
		behind        time.Duration // how far the clock that checks signatures is behind the Date header
		valid, late   int
		want, wantErr bool
	}{
		"checks the expiry":         {0, 404, 403, true, false},
		"ignores the expiry":        {0, 404, 404, false, false},
		"forbids presigning":        {0, 403, 403, false, false},
		"has no presigning":         {0, 501, 501, false, false},
		"is behind its proxy":       {time.Minute, 404, 403, false, false},
		"is ahead of its proxy":     {-time.Minute, 404, 403, false, false},
		"is unavailable at the end": {0, 404, 502, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Date", serverTime.Format(http.TimeFormat))
				switch {
				case r.URL.RawQuery == "":
					w.WriteHeader(http.StatusNotFound)
				case expiryOf(t, r).After(serverTime.Add(-c.behind)):
					w.WriteHeader(c.valid)
				default:
					w.WriteHeader(c.late)
				}
			})
			if got, err := s.DeletesExpire(t.Context()); got != c.want || (err != nil) != c.wantErr {
				t.Errorf("DeletesExpire() = %v, %v, want %v and an error: %v", got, err, c.want, c.wantErr)
			}
		})
	}
}
