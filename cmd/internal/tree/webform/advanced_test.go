//go:build integration

package webform

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/test/servers"
)

var (
	controlID = regexp.MustCompile(` id="f-([^"]+)"`)
	goalLink  = regexp.MustCompile(`id="goal-(\w+)"`)
)

// advancedFields returns the names of the controls under Advanced.
func (b *tab) advancedFields() (names []string) {
	b.t.Helper()
	_, rest, _ := strings.Cut(b.shows(`id="advanced"`).body, `id="advanced"`)
	rest, _, _ = strings.Cut(rest, `id="other-keys"`)
	for _, m := range controlID.FindAllStringSubmatch(rest, -1) {
		names = append(names, m[1])
	}
	return names
}

// file returns the text in the YAML editor.
func (b *tab) file() string { return strings.ReplaceAll(b.fields.Get("file"), "\r\n", "\n") }

// retype returns the YAML editor with one part of its text replaced.
func (b *tab) retype(old, text string) *tab {
	b.t.Helper()
	if !strings.Contains(b.file(), old) {
		b.t.Fatalf("the job file has no %q:\n%s", old, b.file())
	}
	next := *b
	next.fields = maps.Clone(b.fields)
	next.fields.Set("file", strings.Replace(b.file(), old, text, 1))
	return &next
}

func TestAdvancedFitsEveryGoal(t *testing.T) {
	const maxFields = 30
	n := startNodeWithLists(t)
	n.Run(0, "ctl", "set", "allow_move=on")
	b := openTab(t, n)
	forms := map[string]*tab{"list": b.newJob("yaml").submit("file", "type: list", "do", "form")}
	for _, m := range goalLink.FindAllStringSubmatch(b.get("/new").body, -1) {
		if m[1] != "yaml" {
			forms[m[1]] = b.newJob(m[1])
		}
	}
	typical := map[string]string{
		"migrate": "migration.check", "copy": "schedule.cron", "sync": "watch.max_lag", "move": "move.accept_loss",
		"verify": "verify_until", "list": "filter.max_size", "download": "filter.keys_required",
	}
	if len(forms) != len(typical) {
		t.Fatalf("the goals are %q, want %q", slices.Sorted(maps.Keys(forms)), slices.Sorted(maps.Keys(typical)))
	}
	for goal, form := range forms {
		source, destination := t.TempDir(), t.TempDir()
		write(t, source+"/f", "x")
		if goal == "list" {
			destination = ""
		}
		if goal == "download" {
			source = ""
		}
		form.submit("do", "plan", "id", goal, "source.url", source, "destination.url", destination, "list_text", startSite(t)+"/a").submit("do", "start")
		for _, page := range []*tab{form, b.get("/jobs/" + goal + "/edit")} {
			fields := page.advancedFields()
			if len(fields) > maxFields || !slices.Contains(fields, typical[goal]) {
				t.Errorf("%s for %s has %d fields under Advanced: %q; want at most %d, with %s",
					page.path, goal, len(fields), fields, maxFields, typical[goal])
			}
			for _, name := range fields {
				if strings.HasPrefix(name, "move.") && goal != "move" {
					t.Errorf("%s for %s has the field %s, which belongs to a move", page.path, goal, name)
				}
				if strings.Count(page.body, ` id="f-`+name+`"`) != 1 || strings.Contains(page.body, `for="f-`+name+`"> <code>`) {
					t.Errorf("%s for %s repeats the field %s, or has no label for it", page.path, goal, name)
				}
			}
			hasPresetValues := goal == "migrate" && page != form // They are stored in place of the preset.
			if got := strings.Contains(page.body, `id="other-keys"`); got != hasPresetValues {
				t.Errorf("%s for %s lists other keys = %t, want %t", page.path, goal, got, hasPresetValues)
			}
		}
	}
}

func TestEditKeepsTheKeysThatHaveNoField(t *testing.T) {
	const customerKey = "0123456789abcdefghijklmnopqrstuv"
	n, s3 := treetest.StartNode(t), servers.StartVersityGW(t)
	b := openTab(t, n, s3.SecretKey, "hunter2", customerKey)
	file := "id: j\nsource: {url: " + n.Src + "}\ndestination:\n  url: s3://" + s3.NewBucket(t) + "/?endpoint=" + s3.URL +
		"\n  access_key: " + s3.AccessKey + "\n  secret_key: " + s3.SecretKey +
		"\ncompare: size\nretries: 7\nschedule: {every: 6h}\nset: {metadata: {team: web, note: 'a <b>'}}\n"
	form := b.newJob("yaml").submit("file", file, "do", "form").shows("Other job keys", "team=web", ` id="f-schedule.every"`)
	form.submit("do", "plan").submit("do", "start")
	n.Reaches("j", fsm.Waiting)
	look := func() string {
		text, _ := n.Run(0, "ctl", "look", "j")
		return text
	}
	before := look()

	form = b.get("/jobs/j/edit").shows("Other job keys", "<code>compare</code>", "team=web")
	form.submit("do", "save").shows("Configuration saved.")
	form.submit("do", "yaml").submit("do", "form").submit("do", "yaml").submit("do", "save").shows("Configuration saved.")
	if after := look(); after != before {
		t.Errorf("configuration after saving no changes:\n%s\nwant:\n%s", after, before)
	}

	editor := form.submit("do", "yaml", "limits.bandwidth", "5M")
	editor.retype("retries: 7", "retries: many").submit("do", "save").rejects("retries").holds("retries", "many")
	editor.retype("retries: 7", "retriez: 7").submit("do", "save").rejects("file").shows("retriez")
	editor.retype("retries: 7", "priority: 4").submit("do", "form").submit("do", "save").shows("Configuration saved.")
	b.get("/jobs/j/edit").holds("retries", "").holds("priority", "4").holds("limits.bandwidth", "5M").holds("compare", "size")
	b.get("/jobs/j/edit?focus=retries").shows(`aria-describedby="about-retries" autofocus`, `id="other-keys" class="panel" open`)

	// The tab fails if any page shows these secrets.
	secrets := "destination:\n  session_token: hunter2\n  sse_c_key: " + customerKey + "\n"
	editor.retype("destination:\n", secrets).submit("do", "form").shows("<code>destination.sse_c_key</code>").
		submit("do", "yaml").shows(`session_token: "***"`, `sse_c_key: "***"`)
}

func TestCustomerKeyIsNeitherShownNorDroppedWhenTheSessionExpires(t *testing.T) {
	const customerKey = "0123456789abcdefghijklmnopqrstuv"
	n := treetest.StartNode(t)
	store := httptest.NewTLSServer(http.NotFoundHandler())
	defer store.Close()
	b := openTab(t, n, customerKey)
	form := b.newJob("copy")
	b.expire()
	form.submit("do", "plan", "source.url", n.Src, "destination.url", "s3://b/?endpoint="+store.URL,
		"destination.access_key", "a", "destination.secret_key", "b", "destination.sse_c_key", customerKey).
		submit("renewed_token", b.token).holds("destination.sse_c_key", "***").
		submit("do", "plan", "destination.access_key", "a", "destination.secret_key", "b").rejects("destination.sse_c_key")
}

func TestJobFileHasTheRightsOfTheForm(t *testing.T) {
	n := treetest.StartNode(t)
	c, err := n.Client()
	must(t, err)
	b := openTab(t, n)
	signIn := func(role fsm.Role) {
		made, err := c.AddToken(t.Context(), client.NewToken{Name: string(role), Role: role})
		must(t, err)
		b.expire()
		b.send(http.MethodPost, "/session", url.Values{"token": {made.Token}})
	}
	file := "id: j\nsource: {url: " + n.Src + "}\ndestination: {url: " + n.Dst + "}\n"
	signIn(fsm.Operator)
	editor := b.newJob("yaml")
	editor.submit("file", file+"move: {enabled: true}", "do", "plan").rejects("move.enabled").shows("An admin has to allow moving")
	plan := editor.submit("file", file, "do", "plan").shows(`id="start"`)
	signIn(fsm.Viewer)
	editor.submit("file", file, "do", "plan").shows("requires the role operator")
	plan.submit("do", "start").shows("requires the role operator")
}
