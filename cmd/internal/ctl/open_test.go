//go:build integration

package ctl_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// TestOpen: the link signs in at the node's page, by a token that is made for the browser and has the role that is asked for.
func TestOpen(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	for _, c := range []struct{ role, want string }{{"", "admin"}, {"viewer", "viewer"}} {
		args := []string{"ctl", "open", "--print"}
		if c.role != "" {
			args = append(args, "--role", c.role)
		}
		out, _ := n.Run(exitcode.OK, args...)
		base, code, ok := strings.Cut(strings.TrimSpace(out), "/open#")
		if !ok || !strings.HasPrefix(base, "http://127.0.0.1:") {
			t.Fatalf("no link: %s", out)
		}
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, base+"/session", strings.NewReader(url.Values{"code": {code}}.Encode()))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Accept", "text/html")
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		r.Header.Set("Origin", base)
		resp, err := http.DefaultTransport.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != http.StatusSeeOther || len(resp.Cookies()) != 1 {
			t.Errorf("the link does not sign in: %s", resp.Status)
		}
		if list, _ := n.Run(exitcode.OK, "ctl", "token", "list"); !strings.Contains(list, "browser-") || !strings.Contains(list, c.want) {
			t.Errorf("there is no token of a browser with the role %s: %s", c.want, list)
		}
	}
	n.Run(exitcode.Usage, "ctl", "open", "--role", "king")
	n.Run(exitcode.Usage, "ctl", "open", "--expires", "never")
}
