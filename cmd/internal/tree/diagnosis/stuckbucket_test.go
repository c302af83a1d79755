//go:build integration

package diagnosis_test

import (
	"fmt"
	"mime"
	"net/http"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
)

// failingGateway starts a proxy that fails the matching requests for the bucket "stuck".
func failingGateway(t *testing.T, target string, status int, fails func(*http.Request) bool) string {
	t.Helper()
	u, err := url.Parse(target)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(u)
	return fakehttp.Start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/stuck") && fails(r) {
			w.WriteHeader(status)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
}

// A second bucket keeps copying, so that only the watch on single buckets can raise the alert.
func TestEmailNamesTheStatusOfAStuckBucket(t *testing.T) {
	t.Parallel()
	anything := func(*http.Request) bool { return true }
	// The checks of a bucket ask for fewer keys.
	listing := func(r *http.Request) bool { return r.URL.Query().Get("max-keys") == "1000" }
	for name, c := range map[string]struct {
		remote string
		status int
		fails  func(*http.Request) bool
	}{
		"setup":             {"new", http.StatusServiceUnavailable, anything},
		"failed listing":    {"old", http.StatusBadGateway, listing},
		"throttled listing": {"old", http.StatusTooManyRequests, listing},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			stores := map[string]*servers.S3Server{"old": servers.StartVersityGW(t), "new": servers.StartVersityGW(t)}
			endpoints := map[string]string{"old": stores["old"].URL, "new": stores["new"].URL}
			endpoints[c.remote] = failingGateway(t, endpoints[c.remote], c.status, c.fails)
			// The node starts last so that it stops first: the gateway waits for its requests to end.
			mail, n := servers.StartMail(t), treetest.StartNode(t)
			for remote, s := range stores {
				n.Write(remote, s.SecretKey)
				n.Run(exitcode.OK, "ctl", "remote", "add", remote, "--endpoint", endpoints[remote], "--region", s.Region,
					"--access-key", s.AccessKey, "--secret-key", "file:"+filepath.Join(n.Src, remote))
			}
			source := account.New(stores["old"])
			for bucket, size := range map[string]int{"stuck": 1, "slow": 4 << 20} {
				if err := source.CreateBucket(t.Context(), bucket, account.Unversioned); err != nil {
					t.Fatal(err)
				}
				if _, err := source.Put(t.Context(), bucket, "key", account.Object{Data: make([]byte, size)}); err != nil {
					t.Fatal(err)
				}
			}
			n.Run(exitcode.OK, "ctl", "set", "mail.from=b@test.local", "mail.to=ops@test.local", "mail.host=127.0.0.1",
				fmt.Sprint("mail.port=", mail.Plain), "mail.security=none", "notify.stalled=10s")
			n.Run(exitcode.OK, "ctl", "add", "old:", "new:", "--all-buckets", "--id", "all", "--yes", "--bandwidth", "20K")

			n.Eventually("an email arrives", func() bool { return len(mail.Kept(t)) > 0 })
			first, status := mail.Kept(t)[0], fmt.Sprint("HTTP ", c.status)
			subject, err := new(mime.WordDecoder).DecodeHeader(first.Header(t, "Subject"))
			if err != nil {
				t.Fatal(err)
			}
			output.Contains(t, "the subject", subject, status)
			_, cause, _ := strings.Cut(strings.ReplaceAll(string(first.Message), "=\r\n", ""), "Cause: ")
			cause, _, _ = strings.Cut(cause, "\n")
			output.Contains(t, "the cause", cause, "buckets: stuck", status)
		})
	}
}
