//go:build integration

// Package webform tests the web UI's forms for jobs and remotes against a real node.
package webform

import (
	"html"
	"io"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
)

func TestMain(m *testing.M) { treetest.Main(m) }

// tab fills in and submits forms as a browser does.
type tab struct {
	t             *testing.T
	http          *http.Client
	origin, token string
	lang          string   // "" means English
	secrets       []string // texts that no page may contain

	status     int
	path, body string
	fields     url.Values
}

func openTab(t *testing.T, n *treetest.Node, secrets ...string) *tab {
	t.Helper()
	addr, err := client.ReadAddr(n.Data)
	must(t, err)
	token, err := os.ReadFile(client.LocalTokenFile(n.Data))
	must(t, err)
	b := &tab{t: t, http: &http.Client{}, origin: "http://" + strings.TrimPrefix(addr, "http://"), token: string(token), secrets: secrets}
	t.Cleanup(b.http.CloseIdleConnections)
	b.expire()
	return b.send(http.MethodPost, "/session", url.Values{"token": {b.token}})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// expire ends the session.
func (b *tab) expire() { b.http.Jar, _ = cookiejar.New(nil) }

var (
	inputTag     = regexp.MustCompile(`<input[^>]* name="([^"]+)"[^>]* value="([^"]*)"[^>]*>`)
	uncheckedTag = regexp.MustCompile(`^<input type="(checkbox|radio)".*"\s*>$`)
	textareaTag  = regexp.MustCompile(`<textarea[^>]* name="([^"]+)"[^>]*>\n([^<]*)`)
	selectTag    = regexp.MustCompile(`<select[^>]* name="([^"]+)"(?:.*value="([^"]*)" selected)?`)
	openButton   = regexp.MustCompile(`<li><button name="open" value="([^"]*)"`)
	messageTag   = regexp.MustCompile(`class="(?:error|notice).*`)
)

func (b *tab) send(method, path string, form url.Values) *tab {
	b.t.Helper()
	return b.sendBody(method, path, "application/x-www-form-urlencoded", strings.NewReader(form.Encode()))
}

func (b *tab) sendBody(method, path, media string, content io.Reader) *tab {
	b.t.Helper()
	r, err := http.NewRequestWithContext(b.t.Context(), method, b.origin+path, content)
	must(b.t, err)
	r.Header = http.Header{"Accept": {"text/html"}, "Origin": {b.origin}, "Content-Type": {media}, "Accept-Language": {b.lang}}
	resp, err := b.http.Do(r)
	must(b.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	must(b.t, err)
	next := *b
	next.status = resp.StatusCode
	next.path, next.body, next.fields = resp.Request.URL.Path, string(body), url.Values{}
	for _, tag := range []*regexp.Regexp{inputTag, textareaTag, selectTag} {
		for _, m := range tag.FindAllStringSubmatch(next.body, -1) {
			if !uncheckedTag.MatchString(strings.ReplaceAll(m[0], "\n", " ")) {
				next.fields.Add(m[1], strings.ReplaceAll(html.UnescapeString(m[2]), "\n", "\r\n"))
			}
		}
	}
	for _, secret := range b.secrets {
		if strings.Contains(next.body, secret) {
			b.t.Errorf("%s %s returned a page that contains %q", method, path, secret)
		}
	}
	return &next
}

func (b *tab) get(path string) *tab {
	b.t.Helper()
	return b.send(http.MethodGet, path, nil)
}

// newJob opens the form for a goal.
func (b *tab) newJob(goal string) *tab {
	b.t.Helper()
	return b.get("/new?goal=" + goal)
}

// submit is like post, but waits for a plan. A slow plan replaces the first response, so use post to
// check a notice that comes with a plan.
func (b *tab) submit(pairs ...string) *tab {
	b.t.Helper()
	return b.post(pairs...).awaitPlan()
}

// awaitPlan waits for a plan in progress, if there is one, as the page's script does.
func (b *tab) awaitPlan() *tab {
	b.t.Helper()
	for strings.Contains(b.body, `id="plan-progress"`) {
		b = b.post("do", "check-plan") // The node holds each request for a second.
	}
	return b
}

// untick returns the page with a checked checkbox cleared.
func (b *tab) untick(field string) *tab {
	b.t.Helper()
	if len(b.fields[field]) != 2 {
		b.t.Fatalf("%s: field %s = %q, want a checked checkbox and its hidden field", b.path, field, b.fields[field])
	}
	next := *b
	next.fields = maps.Clone(b.fields)
	next.fields[field] = b.fields[field][1:]
	return &next
}

// post posts the page's form with some fields replaced. pairs alternates names and values.
func (b *tab) post(pairs ...string) *tab {
	b.t.Helper()
	form := maps.Clone(b.fields)
	for i := 0; i < len(pairs); i += 2 {
		form.Set(pairs[i], pairs[i+1])
	}
	return b.send(http.MethodPost, b.path, form)
}

// entries returns the values of the store browser's buttons.
func (b *tab) entries() (values []string) {
	for _, m := range openButton.FindAllStringSubmatch(b.body, -1) {
		values = append(values, html.UnescapeString(m[1]))
	}
	return values
}

func (b *tab) shows(texts ...string) *tab {
	b.t.Helper()
	for _, text := range texts {
		if !strings.Contains(html.UnescapeString(b.body), text) {
			b.t.Fatalf("%s does not show %q; its messages are %q", b.path, text, messageTag.FindAllString(b.body, -1))
		}
	}
	return b
}

func (b *tab) rejects(fields ...string) *tab {
	b.t.Helper()
	for _, field := range fields {
		b.shows(`id="about-` + field + `"><p class="error">`)
	}
	return b
}

func (b *tab) holds(field, want string) *tab {
	b.t.Helper()
	if got := b.fields.Get(field); got != want {
		b.t.Errorf("%s: field %s = %q, want %q", b.path, field, got, want)
	}
	return b
}
