//go:build integration

package webform

import (
	"html"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
)

// as returns a tab that is signed in with a new token of the given role.
func (b *tab) as(n *treetest.Node, role fsm.Role) *tab {
	b.t.Helper()
	file := filepath.Join(b.t.TempDir(), "token")
	n.Run(0, "ctl", "token", "add", string(role), "--role", string(role), "--out", file)
	token, err := os.ReadFile(file)
	must(b.t, err)
	b.expire()
	return b.send(http.MethodPost, "/session", url.Values{"token": {string(token)}})
}

var (
	localLink   = regexp.MustCompile(`<a[^>]* href="([/?][^"#]*)`)
	postForm    = regexp.MustCompile(`(?s)<form([^>]* method="post"[^>]*)>(.*?)</form>`)
	formAction  = regexp.MustCompile(` action="([^"#]+)`)
	namedButton = regexp.MustCompile(`<button(?:[^>]* name="([^"]+)" value="([^"]*)")?`)
)

// buttonPress is the request that one button of a form sends.
type buttonPress struct {
	path string
	form url.Values
}

// presses returns the requests of the page's buttons, except for the one that signs out.
func (b *tab) presses() (all []buttonPress) {
	for _, form := range postForm.FindAllStringSubmatch(b.body, -1) {
		path := b.path
		if action := formAction.FindStringSubmatch(form[1]); action != nil {
			path = html.UnescapeString(action[1])
		}
		if path == "/session" {
			continue
		}
		for _, button := range namedButton.FindAllStringSubmatch(form[2], -1) {
			fields := url.Values{}
			for _, input := range inputTag.FindAllStringSubmatch(form[2], -1) {
				fields.Add(input[1], html.UnescapeString(input[2]))
			}
			fields.Set(button[1], button[2])
			all = append(all, buttonPress{path, fields})
		}
	}
	return all
}

// crawl follows every link, then presses every button, and returns the paths that it has visited.
func (b *tab) crawl(role fsm.Role) map[string]bool {
	b.t.Helper()
	var presses []buttonPress
	seen := map[string]bool{"/": true}
	for queue := []string{"/"}; len(queue) > 0; queue = queue[1:] {
		page := b.get(queue[0])
		if page.status == http.StatusForbidden {
			b.t.Errorf("a page offers the role %s a link to %s, which is forbidden", role, queue[0])
		}
		presses = append(presses, page.presses()...)
		for _, m := range localLink.FindAllStringSubmatch(page.body, -1) {
			link := html.UnescapeString(m[1])
			if strings.HasPrefix(link, "?") {
				link = page.path + link
			}
			if !seen[link] {
				seen[link], queue = true, append(queue, link)
			}
		}
	}
	for _, press := range presses {
		if b.send(http.MethodPost, press.path, press.form).status == http.StatusForbidden {
			b.t.Errorf("a page offers the role %s a button that posts %v to %s, which is forbidden", role, press.form, press.path)
		}
	}
	return seen
}

func TestNoRoleIsOfferedAForbiddenLinkOrButton(t *testing.T) {
	n := treetest.StartNode(t)
	b := openTab(t, n, "hunter2")
	b.get("/new-remote").submit("vendor", "minio").
		submit("name", "store", "endpoint", "http://"+treetest.ClosedPort(t), "access_key", "a", "secret_key", "hunter2").shows("Remote saved.")
	n.Run(0, "ctl", "add", n.Src, n.Dst, "--id", "j", "--yes")
	n.Reaches("j", fsm.Succeeded)
	write(t, n.Dst+"/d/0", "damaged")
	b.get("/jobs/j/verify").post("job", "j-check-1", "verify", "checksum")
	n.Reaches("j-check-1", fsm.Failed)
	n.Run(0, "ctl", "add", n.Src, filepath.Join(n.Dir, "mirror"), "--id", "watching", "--watch", "--yes")
	for _, role := range []fsm.Role{fsm.Viewer, fsm.Operator} {
		seen := b.as(n, role).crawl(role)
		if !seen["/jobs/watching"] || !seen["/settings"] || seen["/remotes/store"] != (role == fsm.Operator) {
			t.Errorf("the role %s has reached %v, want the jobs, the settings and, for an operator, the remote", role, seen)
		}
	}
}
