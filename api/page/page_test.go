package page

import (
	"fmt"
	"html"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
)

func TestRoles(t *testing.T) {
	s := newStand(t)
	s.nodes = append(s.nodes, client.Machine{ID: "node-2", Name: "two", State: client.Dead})
	for _, c := range []struct {
		role                     fsm.Role
		operates, rules, history bool
	}{{fsm.Viewer, false, false, false}, {fsm.Operator, true, false, true}, {fsm.Admin, true, true, true}} {
		id := string(c.role)
		s.addJob(id, map[string]any{"id": id})
		b := s.browser().in(s.token(id, c.role, 0))
		page := b.get("/jobs/" + id)
		if got := strings.Contains(page.text, `value="pause"`); got != c.operates {
			t.Errorf("%s is offered to pause: %v", c.role, got)
		}
		if b.post("/jobs/"+id, url.Values{"do": {"pause"}}); (s.job(id).State == fsm.Paused) != c.operates {
			t.Errorf("%s asked to pause, and the job is %s", c.role, s.job(id).State)
		}
		machines := b.get("/machines").text
		if got := strings.Contains(machines, `/node-1/drain"`); got != c.operates {
			t.Errorf("%s is offered to drain: %v", c.role, got)
		}
		if got := strings.Contains(machines, `/node-2/remove"`); got != c.rules {
			t.Errorf("%s is offered to remove: %v", c.role, got)
		}
		if a := b.get("/history"); (a.StatusCode == http.StatusOK) != c.history || strings.Contains(page.text, `href="/history"`) != c.history {
			t.Errorf("%s asked for the history: %s", c.role, a.Status)
		}
		b.post("/settings/edit", url.Values{setPrefix + settings.MailTo: {id + "@example.com"}})
		set := ""
		s.machine.Read(func(state *fsm.State) { set = state.Setting(settings.MailTo) })
		if (set == id+"@example.com") != c.rules {
			t.Errorf("%s changed mail.to, and it is %q", c.role, set)
		}
	}
}

// hostile are names that somebody else chose.
func hostile() []string {
	return []string{
		`<script>alert(1)</script>`, `"><img src=x onerror=alert(1)>`, `' onmouseover='alert(1)`, "\u202egnp.exe", "a\nb\x00\x1b[31m", "\xff\xfe", `{{.Who}}`, "</title></textarea>",
		"javascript:alert(1)", strings.Repeat("ä", 500), "空 白/😀",
	}
}

func TestHostileNamesStayText(t *testing.T) {
	s := newStand(t)
	whole := strings.Join(hostile(), " ")
	for _, name := range hostile() {
		s.failed = append(s.failed, client.NewKeyError(name, "auth", "no: "+name))
		s.nodes = append(s.nodes, client.Machine{ID: fmt.Sprintf("n%d", len(s.nodes)), Name: name, State: client.Alive, Address: name, Version: name})
	}
	s.addJob("j", map[string]any{"id": "j", "source": map[string]any{"url": whole}, "destination": map[string]any{"url": whole}, "limits": map[string]any{"bandwidth": whole}})
	s.must(fsm.PauseJob{Job: "j", Nonce: s.job("j").Nonce, Reason: strings.ToValidUTF8(whole[:200], "?")})
	b := s.browser().in(s.token("ann", fsm.Admin, 0))
	for _, path := range []string{"/", "/jobs/j?failure=no", "/jobs/j", "/machines", "/settings", "/history", "/?q=" + url.QueryEscape(whole[:150]),
		"/jobs/j?key=" + url.QueryEscape(whole), "/jobs/" + url.PathEscape(`<script>alert(1)</script>`)} {
		a := b.get(path)
		a.text = regexp.MustCompile(` value="[^"]*"`).ReplaceAllString(a.text, "") // a field has what will be sent, as it is
		for _, bad := range []string{"<script>", "<img", "onerror=alert(1)>", "' onmouseover='", "</textarea>", "\u202e", "\x00", "\x1b", `href="javascript`} {
			if strings.Contains(a.text, bad) {
				t.Errorf("%.40s: %q is in the page", path, bad)
			}
		}
		if path == "/jobs/j" && !strings.Contains(a.text, "&lt;script&gt;alert(1)&lt;/script&gt;") {
			t.Error("the page does not show the name of the key")
		}
	}
}

func TestShown(t *testing.T) {
	for from, want := range map[string]string{
		"plain ä 空": "plain ä 空", "a\u202eb": `a\u{202e}b`, "\xffa": `\xffa`, "a\nb": `a\nb`, "\x00": `\u{0}`, "\uFFFD": "\uFFFD",
	} {
		if got := escapeUnprintable(from); got != want {
			t.Errorf("%q is shown as %q, want %q", from, got, want)
		}
	}
	if got := abbreviate(strings.Repeat("a", 500) + "end"); len(got) > 130 || !strings.HasSuffix(got, "end") {
		t.Errorf("a long name is shown as %q", got)
	}
}

// TestPagesAreMadeForAll: a page that took long to make is shown for longer, so that many who look cost no more than one.
func TestPagesAreMadeForAll(t *testing.T) {
	at := time.Unix(1e9, 0)
	for took, lasts := range map[time.Duration]time.Duration{time.Millisecond: minCacheTTL, 50 * time.Millisecond: 5 * time.Second, time.Minute: maxCacheTTL} {
		m := fragment{at: at, renderTime: took, text: []byte("x")}
		if !m.fresh(at.Add(lasts-1)) || m.fresh(at.Add(lasts)) || m.fresh(at.Add(-time.Second)) {
			t.Errorf("a page that took %s is not shown for %s", took, lasts)
		}
	}
	var s cache
	for i := range 10 * maxCached {
		s.entry(fmt.Sprint(i)).text = []byte("x")
	}
	if len(s.byKey) > maxCached || s.entry(fmt.Sprint(10*maxCached-1)).text == nil {
		t.Errorf("%d pages are kept", len(s.byKey))
	}
}

func TestUnchangedPagesAreNotSent(t *testing.T) {
	s := newStand(t)
	b := s.browser().in(s.token("ann", fsm.Viewer, 0))
	live := func(h http.Header) { h.Set(fragmentHeader, "live") }
	first := b.do(http.MethodGet, "/", nil, live)
	if first.StatusCode != http.StatusOK || strings.Contains(first.text, "<header>") {
		t.Fatalf("the part of a page is %s: %s", first.Status, first.text)
	}
	again := b.do(http.MethodGet, "/", nil, func(h http.Header) { live(h); h.Set("If-None-Match", first.Header.Get("Etag")) })
	if again.StatusCode != http.StatusNotModified || again.text != "" {
		t.Errorf("it is sent again: %s", again.Status)
	}
	s.addJob("new", map[string]any{"id": "new"})
	s.page.cache.clear()
	if a := b.do(http.MethodGet, "/", nil, func(h http.Header) { live(h); h.Set("If-None-Match", first.Header.Get("Etag")) }); !strings.Contains(a.text, "new") {
		t.Errorf("what is new is not sent: %s", a.Status)
	}
}

func TestAnEventEndsTheCachingOfAJobsPage(t *testing.T) {
	s := newStand(t)
	s.addJob("j", map[string]any{"id": "j"})
	b := s.browser().in(s.token("ann", fsm.Viewer, 0))
	const cached = "the cached page"
	refresh := func(event string) string {
		for _, m := range s.page.cache.byKey {
			m.text, m.gzipped = []byte(cached), compress([]byte(cached))
			m.at, m.renderTime = time.Now(), time.Minute // fresh even on a busy machine
		}
		return b.do(http.MethodGet, "/jobs/j", nil, func(h http.Header) {
			h.Set(fragmentHeader, "live")
			h.Set(eventHeader, event)
		}).text
	}
	refresh("")
	for _, step := range []struct {
		event      string
		wantCached bool
	}{{"", true}, {"7", false}, {"7", true}, {"", true}, {"8", false}} {
		if got := refresh(step.event) == cached; got != step.wantCached {
			t.Errorf("a refresh for event %q is served from the cache: %t, want %t", step.event, got, step.wantCached)
		}
	}
}

func TestLimitsInPlace(t *testing.T) {
	s := newStand(t)
	s.addJob("j", map[string]any{"id": "j", "verify": "size", "limits": map[string]any{"bandwidth": "1M"}})
	s.must(fsm.RaiseLevel{Level: 1}) // requests are limited from that on
	b := s.browser().in(s.token("ann", fsm.Operator, 0))
	// open returns the form that a page holds, with the given edits.
	open := func(page string, edits ...string) url.Values {
		_, text, _ := strings.Cut(page, `id="limits"`)
		text, _, _ = strings.Cut(text, "</form>")
		form := url.Values{}
		for _, input := range regexp.MustCompile(`name="([^"]*)" value="([^"]*)"`).FindAllStringSubmatch(text, -1) {
			form.Set(input[1], input[2])
		}
		for edit := range slices.Chunk(edits, 2) {
			form.Set(edit[0], edit[1])
		}
		return form
	}
	wantSpec := func(want string) {
		t.Helper()
		if got := string(s.job("j").Spec); got != `{"id":"j",`+want+`,"verify":"size"}` {
			t.Errorf("the description is %s, want it to have %s", got, want)
		}
	}
	first := b.get("/jobs/j").text
	wantVisible(t, b.post("/jobs/j", open(first, "bandwidth", "2M", "max_failures", "7", "priority", "0")).text, "Limits updated.")
	wantSpec(`"limits":{"bandwidth":"2M"},"max_failures":7`)

	// Other users have the page as it was before that.
	wantVisible(t, b.post("/jobs/j", open(first, "requests", "300")).text, "Limits updated.")
	wantSpec(`"limits":{"bandwidth":"2M","requests":"300"},"max_failures":7`)
	conflict := b.post("/jobs/j", open(first, "bandwidth", "3M")).text
	wantVisible(t, conflict, "Someone else has changed bandwidth to: 2M")
	wantSpec(`"limits":{"bandwidth":"2M","requests":"300"},"max_failures":7`)
	b.post("/jobs/j", open(conflict))
	wantSpec(`"limits":{"bandwidth":"3M","requests":"300"},"max_failures":7`)

	if a := b.post("/jobs/j", open(first, "priority", "1", "instance", "of-a-removed-job")); a.StatusCode == http.StatusOK {
		t.Errorf("the form of another job with this ID = %s, want an error", a.Status)
	}
	a := b.post("/jobs/j", open(b.get("/jobs/j").text, "bandwidth", "much"))
	wantVisible(t, a.text, `"much" is no rate`)
	if got := open(a.text).Get("bandwidth"); a.StatusCode != http.StatusUnprocessableEntity || got != "much" {
		t.Errorf("an invalid rate = %s with the input %q, want 422 and the input kept", a.Status, got)
	}
	b.post("/jobs/j", open(a.text, "bandwidth", "", "requests", ""))
	wantSpec(`"max_failures":7`)
}

func TestDownloads(t *testing.T) {
	s := newStand(t)
	s.addJob("j", map[string]any{"id": "j"})
	s.failed = []client.KeyError{client.NewKeyError("a", "auth", "no")}
	b := s.browser().in(s.token("ann", fsm.Viewer, 0))
	for file, want := range map[string]string{"records.jsonl": "{\"key\":\"k\"}\n{\"key\":\"k2\"}\n", "failed.jsonl": `{"key":"a","class":"auth","reason":"no"}` + "\n"} {
		a := b.get("/jobs/j/" + file)
		if a.text != want || !strings.HasPrefix(a.Header.Get("Content-Disposition"), "attachment") {
			t.Errorf("GET %s = %s with headers %v, want %q as an attachment", file, a.text, a.Header, want)
		}
	}
	if a := b.get("/jobs/j/report.json"); !strings.Contains(a.text, `"copied": 6`) || !strings.Contains(a.text, `"x": 2`) || strings.Contains(a.text, "continue") {
		t.Errorf("the report does not add its pages up: %s", a.text)
	}
	for _, path := range []string{"/jobs/j/other", "/jobs/none/records.jsonl", "/jobs/none"} {
		if a := b.get(path); a.StatusCode != http.StatusNotFound || !strings.Contains(a.text, "<header>") {
			t.Errorf("GET %s = %s, want a 404 page with the site header", path, a.Status)
		}
	}
}

func TestClocksThatDiffer(t *testing.T) {
	s := newStand(t)
	s.later(3 * time.Hour)
	s.addJob("ahead", map[string]any{"id": "ahead"})
	s.later(-3 * time.Hour)
	b := s.browser().in(s.token("ann", fsm.Viewer, 0))
	if a := b.get("/jobs/ahead"); a.StatusCode != http.StatusOK || regexp.MustCompile(`>-\d`).MatchString(a.text) {
		t.Errorf("a job that began in the future: %s", a.Status)
	}
}

func TestWithoutALeader(t *testing.T) {
	s := newStand(t)
	s.addJob("j", map[string]any{"id": "j"})
	b := s.browser().in(s.token("ann", fsm.Viewer, 0))
	s.mu.Lock()
	s.leader = ""
	s.mu.Unlock()
	s.page.cache.clear()
	for _, path := range []string{"/", "/jobs/j", "/machines", "/settings"} {
		if a := b.get(path); !strings.Contains(a.text, "The cluster has no leader") {
			t.Errorf("%s does not say that nobody leads: %s", path, a.Status)
		}
	}
}

func TestOtherNodes(t *testing.T) {
	r := httptest.NewRequest(http.MethodGet, "http://localhost:7460/", nil)
	for _, c := range []struct{ api, peer, host, want string }{
		{"127.0.0.1:7470", "", "localhost:7460", "http://localhost:7470"},
		{"10.0.0.2:7460", "", "localhost:7460", ""},
		{"10.0.0.2:7460", "", "10.0.0.1:7460", "http://10.0.0.2:7460"},
		{"0.0.0.0:7460", "10.0.0.2:7461", "10.0.0.1:7460", "http://10.0.0.2:7460"},
		{"[::]:7460", "[fd00::2]:7461", "10.0.0.1:7460", "http://[fd00::2]:7460"},
		{"127.0.0.1:7460", "", "10.0.0.1:7460", ""},
		{"", "", "10.0.0.1:7460", ""}, {"a b:7460", "", "10.0.0.1:7460", ""}, {"x:7460; script-src *", "", "10.0.0.1:7460", ""},
	} {
		r.Host = c.host
		if got := addressOf(client.Machine{API: c.api, Address: c.peer}, r); got != c.want {
			t.Errorf("addressOf(%+v) = %q, want %q", c, got, c.want)
		}
	}
}

// TestEveryWordIsTranslated reads what templates and code say.
func TestEveryWordIsTranslated(t *testing.T) {
	w := maps.Collect(catalog.Page.All())
	used := map[string]bool{}
	note := func(text string) {
		if used[text] = true; w[text] == "" {
			t.Errorf("%q has no Chinese", text)
		}
	}
	files, err := fs.Glob(site, "site/*.html")
	if err != nil || len(files) < 5 {
		t.Fatalf("Glob(site/*.html) = %v, %v; want at least 5 files", files, err)
	}
	said := regexp.MustCompile(`(?:\bt|\bcount \S+ "[^"]+") "([^"]+)"`)
	inline := regexp.MustCompile(`<script>|<style|\sstyle=|\son[a-z]+=`)
	for _, file := range files {
		text, err := fs.ReadFile(site, file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range said.FindAllSubmatch(text, -1) {
			note(string(m[1]))
		}
		if found := inline.Find(text); found != nil {
			t.Errorf("%s has %q, which browsers are told to refuse", file, found)
		}
	}
	for _, text := range confirmations() {
		note(text)
	}
	for _, name := range bottleneckNames() {
		note(name)
	}
	for _, g := range settingNames() {
		note(g.Title)
		for _, s := range g.Settings {
			note(s.label)
		}
	}
	for _, state := range []fsm.JobState{fsm.Pending, fsm.Running, fsm.Paused, fsm.Waiting, fsm.Succeeded, fsm.Failed, fsm.Canceled} {
		note(string(state))
	}
	code := regexp.MustCompile(`(?:x\.t\(|translate\(lang, |translate\(languageOf\(r\), |signInForm\(w, r, [a-zA-Z.]+, |slowdown\{|say\(|counted\([^"]+"[^"]+",\s*)"([^"]+)"`)
	sources, _ := filepath.Glob("*.go")
	for _, file := range sources {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range code.FindAllSubmatch(text, -1) {
			note(string(m[1]))
		}
	}
	if len(used) < 100 {
		t.Errorf("only %d texts were found", len(used))
	}
}

func TestLanguages(t *testing.T) {
	s := newStand(t)
	b := s.browser()
	for wanted, lang := range map[string]string{"": "en", "zh-CN,zh;q=0.9,en;q=0.8": "zh", "de-DE,de;q=0.9": "en", "zh-TW": "zh", "en-GB,zh;q=0.5": "en", "\"><b>": "en"} {
		b.lang = wanted
		if a := b.get("/"); !strings.Contains(a.text, `<html lang="`+lang+`">`) {
			t.Errorf("%q is answered in %.60s", wanted, a.text)
		}
	}
}

// TestKeysThatAreNoText: the form has the exact key as long as nobody changes what it shows.
func TestKeysThatAreNoText(t *testing.T) {
	s := newStand(t)
	s.addJob("j", map[string]any{"id": "j"})
	b := s.browser().in(s.token("ann", fsm.Viewer, 0))
	for _, key := range []string{"\xff\xfe-latin", "new\nline\ttab", "plain", "\u202e"} {
		first := b.get(strings.TrimSuffix("/jobs/j"+string(traceURL(client.NewKeyError(key, "x", "x"))), "#why"))
		again := url.Values{"key": {escapeUnprintable(key)}}
		if m := regexp.MustCompile(`name="key_base64" value="([^"]*)"`).FindStringSubmatch(first.text); m != nil {
			again.Set("key_base64", html.UnescapeString(m[1]))
		}
		if got := queryKey(again); got != key || !strings.Contains(first.text, "seen: ") {
			t.Errorf("%q is asked for as %q the second time", key, got)
		}
		again.Set("key", "other")
		if got := queryKey(again); got != "other" {
			t.Errorf("another key is asked for as %q", got)
		}
	}
}

func TestOrder(t *testing.T) {
	eta := int64(5)
	jobs := []client.Job{
		{ID: "a", State: fsm.Succeeded, Pass: 1, ListingDone: true, Rate: client.Rate{BytesPerSecond: 900}}, {ID: "b", State: fsm.Waiting},
		{ID: "c", State: fsm.Running, Pass: 1, ListingDone: true, Objects: client.Objects{Listed: 10, Found: 5, Failed: 2}, Rate: client.Rate{BytesPerSecond: 10}, ETASeconds: &eta},
		{ID: "d", State: fsm.Running, Pass: 1, ListingDone: true, Objects: client.Objects{Listed: 10, Found: 1, Failed: 1}, Rate: client.Rate{BytesPerSecond: 20}},
	}
	for sort, want := range map[string]string{
		"": "cdba", "name": "abcd", "-name": "dcba", "rate": "dcab", "-rate": "cdab", "progress": "dcab", "-progress": "acdb",
		"failed": "cdab", "-failed": "abdc", "left": "cabd", "-left": "cabd",
	} {
		got := ""
		for _, i := range slices.SortedFunc(slices.Values([]int{0, 1, 2, 3}), func(i, j int) int { return orderOf(sort)(&jobs[i], &jobs[j]) }) {
			got += jobs[i].ID
		}
		if got != want {
			t.Errorf("sorted by %q: %s, want %s", sort, got, want)
		}
	}
}

// TestWordsOfVerifyJobs: what is equal was looked at, and what only the destination has is told.
func TestWordsOfVerifyJobs(t *testing.T) {
	j := &client.Job{Objects: client.Objects{Listed: 3, Found: 3, Skipped: 2, Failed: 1, Verified: 2}}
	j.Type, j.FailedBy = fsm.TypeVerify, map[string]int64{"missing": 1}
	var words []string
	for _, part := range outcomes(j) {
		words = append(words, part.Word)
	}
	if got := strings.Join(words, "; "); got != "matching; missing" {
		t.Errorf(`labels = %q, want "matching; missing"`, got)
	}
}

func TestBottleneckIsShown(t *testing.T) {
	for want, b := range map[string]client.Bottleneck{
		"Source disk":                           {Cause: "disk", Side: "source"},
		"Per-node bandwidth limit":              {Cause: "limit", Limit: "bandwidth", LimitOf: "nodes"},
		"Request rate limit of endpoint s3://a": {Cause: "limit", Limit: "requests", LimitOf: "s3://a"},
		"Both source and destination; The store is throttling requests": {Cause: "both_sides", Throttled: true},
		"newer; The --concurrency limit has been reached":               {Cause: "newer", Capped: true},
	} {
		var said []string
		for _, h := range slowdownsOf(&client.Job{State: fsm.Running, Bottleneck: &b}) {
			said = append(said, strings.TrimSpace(h.Text+" "+h.Of))
		}
		if got := strings.Join(said, "; "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
