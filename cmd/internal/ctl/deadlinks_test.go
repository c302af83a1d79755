//go:build integration

package ctl_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// linkServer responds to /STATUS/NAME with that status until it is repaired. It also takes webhooks.
type linkServer struct {
	*httptest.Server
	repaired atomic.Bool
	good     atomic.Int64 // requests for /200/

	mu    sync.Mutex
	hooks string
}

func newLinkServer(t *testing.T) *linkServer {
	s := &linkServer{}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status, _ := strconv.Atoi(strings.Split(r.URL.Path, "/")[1])
		switch {
		case r.Method == http.MethodPost:
			body, _ := io.ReadAll(r.Body)
			s.mu.Lock()
			defer s.mu.Unlock()
			s.hooks += string(body)
			return
		case status == http.StatusOK:
			s.good.Add(1)
		case !s.repaired.Load():
			w.WriteHeader(status)
			return
		}
		w.Header().Set("Last-Modified", "Mon, 01 Jan 2024 00:00:00 GMT")
		_, _ = io.WriteString(w, "content")
	}))
	t.Cleanup(s.Close)
	return s
}

func (s *linkServer) subscribe(n *treetest.Node) {
	n.Write("hook", s.URL+"/hook")
	n.Run(exitcode.OK, "ctl", "set", "webhook.w.url=file:"+filepath.Join(n.Src, "hook"), "webhook.w.private=true")
}

func (s *linkServer) notifications() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.hooks
}

// list writes a list with count signed URLs for each status, and returns it as a source.
func (s *linkServer) list(b *treetest.Bench, counts map[int]int) string {
	var text strings.Builder
	for status, count := range counts {
		for i := range count {
			fmt.Fprintf(&text, "%s/%d/%03d?sig=HUSH\tkey%d-%03[3]d\t7\n", s.URL, status, i, status)
		}
	}
	b.Write("list.txt", text.String())
	return "urllist:" + filepath.Join(b.Src, "list.txt")
}

func urlBench(t *testing.T) *treetest.Bench {
	b := treetest.NewBench(t)
	b.App.Stores[store.ListScheme] = job.Providers()[store.ListScheme]
	return b
}

func urlNode(t *testing.T) *treetest.Node {
	n := &treetest.Node{Bench: urlBench(t)}
	n.Data = filepath.Join(n.Dir, "data")
	n.Env["BRIGADE_DATA"] = n.Data
	n.Start()
	return n
}

// wantRedacted checks that a text has the given parts, and no signature.
func wantRedacted(t *testing.T, name, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%s lacks %q:\n%s", name, part, text)
		}
	}
	if strings.Contains(text, "HUSH") {
		t.Errorf("%s shows a signature:\n%s", name, text)
	}
}

// signedPage returns the part of a job's HTML report that is visible at once, and verifies all forms.
func signedPage(b *treetest.Bench, args ...string) string {
	for _, name := range []string{"report.csv", "report.html"} {
		b.Run(exitcode.OK, append([]string{"ctl", "report", "-o", filepath.Join(b.Dir, name)}, args...)...)
		b.Run(exitcode.OK, "verify-report", filepath.Join(b.Dir, name))
	}
	page, err := os.ReadFile(filepath.Join(b.Dir, "report.html"))
	if err != nil {
		b.T.Fatal(err)
	}
	_, body, _ := strings.Cut(string(page), "<body>")
	visible, _, _ := strings.Cut(body, "<details")
	return visible
}

func TestClusterNamesEveryMissingURL(t *testing.T) {
	t.Parallel()
	n, web := urlNode(t), newLinkServer(t)
	web.subscribe(n)
	source := web.list(n.Bench, map[int]int{200: 3, 404: 120, 400: 110})
	n.Run(exitcode.OK, "ctl", "add", source, n.Dst, "--id", "set", "--yes")
	n.Reaches("set", fsm.Failed)
	dead, failed := web.URL+"/404/000?***", web.URL+"/400/000?***"

	out, _ := n.Run(exitcode.OK, "ctl", "errors", "set")
	wantRedacted(t, "ctl errors", out, dead+"  the server responded with 404", failed, "400 Bad Request")
	if got := strings.Count(out, "\n"); got != 230 {
		t.Errorf("ctl errors lists %d URLs, want 230", got)
	}
	out, _ = n.Run(exitcode.OK, "ctl", "why", "set", "key404-000")
	wantRedacted(t, "ctl why", out, dead, "404 Not Found", "ctl retry set")
	status, _ := json.Marshal(n.Status("set"))
	anyDead, anyFailed := web.URL+"/404/", web.URL+"/400/" // The tasks finish in any order.
	wantRedacted(t, "the status", string(status), `"dead_links":120`, anyDead, anyFailed)
	wantRedacted(t, "the report", signedPage(n.Bench, "set"), "Dead links: 120", "Failed URLs: 110", dead, failed, "100 more")
	n.Eventually("the failure is notified", func() bool { return strings.Contains(web.notifications(), "job-failed") })
	wantRedacted(t, "the webhook", web.notifications(), `"dead_links":120`, "Dead links: 120", "100 more", anyDead, anyFailed)

	token := filepath.Join(n.Dir, "operator")
	n.Run(exitcode.OK, "ctl", "token", "add", "olga", "--role", "operator", "--out", token)
	out, refusal := n.Run(exitcode.Fatal, "ctl", "errors", "set", "--list", "--token-file", token)
	wantRedacted(t, "an operator's export", out+refusal, "admin")
	export, _ := n.Run(exitcode.OK, "ctl", "errors", "set", "--list")
	if want := web.URL + "/404/007?sig=HUSH\tkey404-007\t7\t\n"; !strings.Contains(export, want) {
		t.Errorf("the export lacks %q:\n%s", want, export)
	}

	web.repaired.Store(true)
	before := web.good.Load()
	n.Write("export.txt", export)
	copied := n.Document(exitcode.OK, "copy", "urllist:"+filepath.Join(n.Src, "export.txt"), n.Dst+"2").Objects.Copied
	if copied != 230 {
		t.Errorf("a copy of the export has %d objects, want 230", copied)
	}
	n.Run(exitcode.OK, "ctl", "retry", "set")
	n.Reaches("set", fsm.Succeeded)
	got, want := n.Status("set").Objects, client.Objects{Listed: 233, Found: 233, Copied: 233}
	got.Lossy = 0 // A file may lack the headers.
	if got != want || web.good.Load() != before {
		t.Errorf("after the retry: %+v and %d more requests for good URLs, want %+v and none", got, web.good.Load()-before, want)
	}
	if page := signedPage(n.Bench, "set"); strings.Contains(page, "Dead links") || strings.Contains(page, "only part") {
		t.Errorf("after the retry, the report still has doubts:\n%s", page)
	}
}

func TestAcceptedDeadLinksStayVisible(t *testing.T) {
	t.Parallel()
	n, web := urlNode(t), newLinkServer(t)
	web.subscribe(n)
	source := web.list(n.Bench, map[int]int{200: 1, 410: 9})
	n.Run(exitcode.OK, "ctl", "add", source, n.Dst, "--id", "set", "--yes", "--set", "filter.keys_required=false")
	n.Reaches("set", fsm.Succeeded)
	dead := web.URL + "/410/000?***"
	wantRedacted(t, "the report", signedPage(n.Bench, "set"), "of 10 objects verified", "has 9 dead links", dead, "410 Gone")
	n.Eventually("the success is notified", func() bool { return strings.Contains(web.notifications(), "job-done") })
	wantRedacted(t, "the webhook", web.notifications(), "9 dead links, which the job accepts", dead)

	web.repaired.Store(true)
	n.Run(exitcode.OK, "ctl", "retry", "set")
	n.Eventually("all URLs have arrived", func() bool {
		j := n.Status("set")
		return j.State == fsm.Succeeded && j.Objects.Copied == 10
	})
	if got := web.good.Load(); got > 2 {
		t.Errorf("the good URL was requested %d times, want only the requests of its copy", got)
	}

	// No edit that leaves the key alone changes it.
	web.repaired.Store(false)
	n.Write("job.yaml", fmt.Sprintf("source: {url: %q}\ndestination: {url: %q}\n", source, n.Dst))
	n.Run(exitcode.OK, "ctl", "edit", "set", "--set", "priority=1")
	n.Run(exitcode.OK, "ctl", "edit", "set", "-f", filepath.Join(n.Src, "job.yaml"))
	n.Run(exitcode.OK, "ctl", "run", "set")
	n.Eventually("pass 2 has succeeded", func() bool {
		j := n.Status("set")
		return j.State == fsm.Succeeded && j.Pass == 2 && j.Objects.DeadLinks == 9
	})
}

func TestDeadLinksOfALocalRun(t *testing.T) {
	t.Parallel()
	b, web := urlBench(t), newLinkServer(t)
	command := []string{"copy", web.list(b, map[int]int{200: 1, 404: 2}), b.Dst, "--id", "set", "--set", "on_error=stop"}
	out, hints := b.Run(exitcode.Failed, command...)
	wantRedacted(t, "the summary", out+hints, "2 dead links", "filter.keys_required=false", web.URL+"/404/001?***",
		"404 Not Found", "--retry-failed", "ctl errors set --local --list")
	if export, _ := b.Run(exitcode.OK, "ctl", "errors", "set", "--local", "--list"); strings.Count(export, "HUSH") != 2 {
		t.Errorf("the export is %q, want 2 whole URLs", export)
	}
	b.Run(exitcode.OK, append(command, "--set", "filter.keys_required=false")...)
	wantRedacted(t, "the report", signedPage(b, "set", "--local"), "Dead links: 2")
	b.Run(exitcode.Failed, command...) // The setting holds for one command.

	out, _ = b.Run(exitcode.Failed, append(command, "--retry-failed", "--restart")...)
	wantRedacted(t, "a restart", out, "1 finished", "2 dead links")

	web.repaired.Store(true)
	before := web.good.Load()
	got := b.Document(exitcode.OK, append(command, "--retry-failed")...)
	if got.Objects.Copied+got.Objects.Skipped != 3 || got.Objects.Vanished != 0 || web.good.Load() != before {
		t.Errorf("the retry has %+v and %d requests for the good URL, want 3 objects and none", got.Objects, web.good.Load()-before)
	}
}

func TestEarlierLocalJobKeepsAcceptingDeadLinks(t *testing.T) {
	t.Parallel()
	b, web := urlBench(t), newLinkServer(t)
	command := []string{"copy", web.list(b, map[int]int{200: 1, 404: 2}), b.Dst, "--id", "set"}
	b.Run(exitcode.OK, append(command, "--set", "filter.keys_required=false")...)
	// Only this file distinguishes the job from one that release 0.10.0 has stored.
	if err := os.Remove(filepath.Join(b.Env["XDG_STATE_HOME"], "brigade/jobs/set/dead-links-accepted")); err != nil {
		t.Fatal(err)
	}
	b.Run(exitcode.OK, command...)
	b.Run(exitcode.OK, command...)
	b.Run(exitcode.Failed, append(command, "--restart")...)
}

func TestConvertedJobAcceptsDeadLinks(t *testing.T) {
	t.Parallel()
	b := urlBench(t)
	b.Write("job.cfg", "jobName=a\njobType=import\nsrcType=http\nhttpListFilePath=/l\n"+
		"destAccessKey=a\ndestSecretKey=s\ndestDomain=http://127.0.0.1:1\ndestBucket=bucket\n")
	out, _ := b.Run(exitcode.OK, "convert", filepath.Join(b.Src, "job.cfg"))
	wantRedacted(t, "the job file", out, "keys_required: false")
}

func TestLinkThatDiesAfterItsLookup(t *testing.T) {
	t.Parallel()
	b := urlBench(t)
	var found atomic.Bool
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/dying" && found.Swap(true) {
			w.WriteHeader(http.StatusGone)
			return
		}
		_, _ = io.WriteString(w, "content")
	}))
	defer web.Close()
	b.Write("list.txt", web.URL+"/good\n"+web.URL+"/dying\n")
	// With a filter on the size, looking up and reading take a request each.
	out, _ := b.Run(exitcode.Failed, "copy", "urllist:"+filepath.Join(b.Src, "list.txt"), b.Dst, "--min-size", "1")
	wantRedacted(t, "the summary", out, "1 dead link;", web.URL+"/dying  the server responded with 410 Gone")
	if strings.Contains(out, "vanished") {
		t.Errorf("the summary lists the dead link as vanished too:\n%s", out)
	}
}
