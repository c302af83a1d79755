//go:build integration

package s3

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestDeleteExpiring(t *testing.T) {
	for _, c := range []struct {
		status int
		code   string
		want   store.Class // Canceled if the call must wait for the expiry
	}{
		{204, "", ""}, {404, "NoSuchKey", ""}, {403, "AccessDenied", store.Auth}, {501, "", store.Permanent},
		{504, "", store.Canceled}, {503, "SlowDown", store.Canceled}, {499, "", store.Canceled}, {404, "", store.Canceled},
		{202, "", store.Canceled},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		began := time.Now()
		s := openFake(t, "", func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Date", serverTime.Format(http.TimeFormat))
			switch r.Method {
			case http.MethodGet:
				if r.URL.RawQuery != "" && expiryOf(t, r).Before(serverTime) {
					w.WriteHeader(http.StatusForbidden)
					return
				}
				w.WriteHeader(http.StatusNotFound)
			case http.MethodHead: // This response comes through a gateway whose clock is ahead.
				w.Header().Set("Date", serverTime.Add(time.Hour).Format(http.TimeFormat))
				w.Header().Set("Etag", `"e1"`)
				w.Header().Set("Content-Length", "0")
			default:
				if got := expiryOf(t, r).Sub(serverTime); got < presignedLifetime || got > presignedLifetime+time.Since(began) {
					t.Errorf("the request expires %v after the probe, want %v", got, presignedLifetime)
				}
				if c.want == store.Canceled {
					time.AfterFunc(100*time.Millisecond, cancel)
				}
				if c.code == "" {
					w.WriteHeader(c.status)
					return
				}
				refuse(w, c.status, c.code, "refused "+r.URL.Query().Get("X-Amz-Signature"))
			}
		})
		err := s.DeleteExpiring(ctx, "k", "e1")
		cancel()
		if store.ClassOf(err) != c.want || regexp.MustCompile(`[0-9a-f]{64}`).MatchString(fmt.Sprint(err)) {
			t.Errorf("DeleteExpiring() = %v after status %d %s, want class %q and no signature", err, c.status, c.code, c.want)
		}
	}
}
