//go:build integration

package lists_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The second token looks like a reference, and must not be resolved as one.
const expiredToken, validToken = "expired-hunter2", "env:hunter2+valid&more"

// tokenSite is a web server that wants validToken, and a list of one of its URLs.
type tokenSite struct {
	t               *testing.T
	host, list, key string
	requests        atomic.Int64
}

func startTokenSite(t *testing.T, b *treetest.Bench) *tokenSite {
	s := &tokenSite{t: t, key: filepath.Join(t.TempDir(), "token")}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.requests.Add(1)
		w.Header().Set("X-Request-Id", r.Header.Get("X-Pass"))
		if r.Header.Get("X-Pass") != validToken {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		w.Header().Set("Transfer-Encoding", "chunked")
		_, _ = io.WriteString(w, "content")
	}))
	t.Cleanup(server.Close)
	s.host, s.list = strings.TrimPrefix(server.URL, "http://"), writeFile(t, b.Dir, "urls.txt", server.URL+"/f\n")
	return s
}

// source returns the location of the list, with a reference to a file that has the token.
func (s *tokenSite) source(token string) string {
	if err := os.WriteFile(s.key, []byte(token+"\n"), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return fmt.Sprintf("urllist:%s?header.x-pass=file:%s&auth_host=%s", s.list, s.key, s.host)
}

// checkNoToken fails the test if a file below dir, or one of the texts, has a token.
func checkNoToken(t *testing.T, dir string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if strings.Contains(text, "hunter2") {
			t.Errorf("the output has the token:\n%s", text)
		}
	}
	_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		if data, _ := os.ReadFile(path); bytes.Contains(data, []byte("hunter2")) { // A node removes files meanwhile.
			t.Errorf("%s has the token", path)
		}
		return nil
	})
}

func TestSecretHeaderOfALocalCommand(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.App.Stores[store.ListScheme] = job.Providers()[store.ListScheme]
	site := startTokenSite(t, b)
	withoutHost, _, _ := strings.Cut(site.source(expiredToken), "&")
	if _, stderr := b.Run(exitcode.Usage, "copy", withoutHost, b.Dst); !strings.Contains(stderr, "add auth_host=HOST") {
		t.Errorf("a secret without a host is refused with %q, want the remedy", stderr)
	}
	first := b.Document(exitcode.Failed, "copy", site.source(expiredToken), b.Dst, "--retries=0")
	stdout, stderr := b.Run(exitcode.OK, "copy", site.source(validToken), b.Dst, "-v", "--dump=headers")
	if !strings.Contains(stdout+stderr, first.ID) {
		t.Errorf("a new token has started another job than %s:\n%s%s", first.ID, stdout, stderr)
	}
	report := filepath.Join(b.Dir, "report.html")
	b.Run(exitcode.OK, "ctl", "report", "--local", first.ID, "-o", report)
	page, err := os.ReadFile(report)
	if !strings.Contains(stdout, "one whole GET") || !bytes.Contains(page, []byte("the response ended properly")) {
		t.Errorf("the summary or the report (%v) does not say what was checked:\n%s", err, stdout)
	}
	checkFiles(t, b.Dst, "f")

	writeFile(t, b.Dst, "f", "damaged")
	b.Run(exitcode.OK, "check", site.source(validToken), b.Dst, "--repair")
	checkNoToken(t, b.Dir, stdout, stderr, fmt.Sprint(first))
}

func TestSecretHeaderInACluster(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.App.Stores[store.ListScheme] = job.Providers()[store.ListScheme]
	site := startTokenSite(t, n.Bench)
	c, err := n.Client()
	if err != nil {
		t.Fatal(err)
	}
	text, _ := json.Marshal(map[string]any{
		"source":      map[string]string{"url": strings.Replace(site.source(validToken), site.list, "http://"+site.host+"/list", 1)},
		"destination": map[string]string{"url": n.Dst},
	})
	if _, err := c.Submit(t.Context(), text, make([]byte, 16)); !strings.Contains(fmt.Sprint(err), "nodes do not read") || site.requests.Load() > 0 {
		t.Errorf("Submit() with a reference = %v after %d requests, want a refusal", err, site.requests.Load())
	}

	n.Run(exitcode.OK, "ctl", "add", site.source(expiredToken), n.Dst, "--id=web", "--set=retries=0")
	n.Reaches("web", fsm.Failed)
	shown, _ := n.Run(exitcode.OK, "ctl", "look", "web")
	failures, _ := n.Run(exitcode.OK, "ctl", "errors", "web")
	if !strings.Contains(failures, "replace them with ctl edit") {
		t.Errorf("the failures are %q, want the remedy", failures)
	}
	masked := fmt.Sprintf("urllist:%s?header.secret:X-Pass=***&auth_host=%s", site.list, site.host)
	if _, stderr := n.Run(exitcode.Usage, "ctl", "edit", "web", "--set=source.url="+masked+",other"); !strings.Contains(stderr, "auth_host") {
		t.Errorf("an edit that adds a host is refused with %q, want the cause", stderr)
	}
	stdout, stderr := n.Run(exitcode.OK, "ctl", "edit", "web", "--set=source.url="+site.source(validToken))
	if stdout != "web updated: source.headers\n" || stderr != "" {
		t.Errorf("replacing the token printed %q and %q, want only that the headers changed", stdout, stderr)
	}
	if stdout, _ = n.Run(exitcode.OK, "ctl", "edit", "web", "--set=priority=2"); strings.Contains(stdout, "headers") {
		t.Errorf("an edit of another key printed %q, want the headers unchanged", stdout)
	}
	n.Run(exitcode.OK, "ctl", "retry", "web")
	n.Reaches("web", fsm.Succeeded)
	checkFiles(t, n.Dst, "f")
	n.Run(exitcode.Usage, "ctl", "add", masked, n.Dst+"2")
	checkNoToken(t, n.Dir, shown, failures)
}

func TestSecretHeaderIsReplacedWhileTheJobRuns(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.App.Stores[store.ListScheme] = job.Providers()[store.ListScheme]
	var expired atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch token := r.Header.Get("Cookie"); {
		case token == "":
			w.WriteHeader(http.StatusForbidden)
		case r.URL.Path == "/list":
			http.ServeContent(w, r, "", lastModified, strings.NewReader("http://"+r.Host+"/f\n"))
		case token != validToken:
			expired.Store(true)
			w.WriteHeader(http.StatusTooManyRequests) // This keeps the task running.
		}
	}))
	t.Cleanup(server.Close)
	source := func(token string) string {
		const format = "urllist:%s/list?header.Cookie=file:%s&auth_host=127.0.0.1"
		return fmt.Sprintf(format, server.URL, writeFile(t, n.Dir, "token", token))
	}
	n.Run(exitcode.OK, "ctl", "add", source(expiredToken), n.Dst, "--id=web")
	n.Eventually("the download has begun", expired.Load)
	n.Run(exitcode.OK, "ctl", "edit", "web", "--set=source.url="+source(validToken))
	n.Reaches("web", fsm.Succeeded)
	checkFiles(t, n.Dst, "f")
}
