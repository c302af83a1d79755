//go:build integration

package e2e_test

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/fakes/sites"
)

// awaitRequests waits until a site has had n requests.
func awaitRequests(t *testing.T, s *sites.Site, n int) {
	t.Helper()
	for deadline := time.Now().Add(3 * time.Minute); s.Requests() < n; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("the site has had %d requests, want %d", s.Requests(), n)
		}
	}
}

// wantDownloads checks that dir has the n objects of the sites, and that each took one request.
func wantDownloads(t *testing.T, dir string, n int, all ...*sites.Site) {
	t.Helper()
	requests := 0
	for _, s := range all {
		requests += s.Requests()
	}
	if files := len(holdings(t, dir)); files != n || requests != n {
		t.Errorf("the destination has %d files after %d requests, want %d of each", files, requests, n)
	}
	for i := range n {
		key := fmt.Sprintf("%06d", i)
		if got, err := os.ReadFile(filepath.Join(dir, key)); string(got) != "/"+key {
			t.Fatalf("the copy of %s is %q, %v, want its path", key, got, err)
		}
	}
}

// The slow host has many more tasks than the command has slots.
func TestSlowHostDoesNotHoldUpTheOthers(t *testing.T) {
	busy.Parallel(t)
	const slowURLs, fastURLs = 1200, 300
	for name, c := range map[string]struct {
		isFast func(line int) bool
		flag   string
	}{
		"sorted":  {func(i int) bool { return i >= slowURLs }, "--concurrency=4"},
		"mixed":   {func(i int) bool { return i%5 == 0 }, "--concurrency=4"},
		"limited": {func(i int) bool { return i >= slowURLs }, "--set=limits.host_connections=4"},
	} {
		t.Run(name, func(t *testing.T) {
			busy.Parallel(t)
			slow, fast := sites.Start(t, 400*time.Millisecond), sites.Start(t, 0)
			var lines []string
			for i := range slowURLs + fastURLs {
				lines = append(lines, map[bool]*sites.Site{true: fast, false: slow}[c.isFast(i)].Line(i))
			}
			to := filepath.Join(t.TempDir(), "to")
			p := new(command).start(t, "copy", "urllist:"+writeLines(t, lines...), to, "--json", "--set=task.objects=75", c.flag)
			awaitRequests(t, fast, fastURLs)
			if got := slow.Requests(); got > slowURLs/2 {
				t.Errorf("the fast host was finished after %d requests to the slow one, want at most %d", got, slowURLs/2)
			}
			slow.SetDelay(0)
			if d := p.wait().want(t, 0).document(t); d.Objects["copied"] != slowURLs+fastURLs {
				t.Errorf("object counts = %v, want %d copied", d.Objects, slowURLs+fastURLs)
			}
			wantDownloads(t, to, slowURLs+fastURLs, slow, fast)
		})
	}
}

func TestInterruptionKeepsTheURLsBehindASlowHost(t *testing.T) {
	busy.Parallel(t)
	slow, fast := sites.Start(t, 100*time.Millisecond), sites.Start(t, 0)
	var lines []string
	for i := range 300 {
		lines = append(lines, slow.Line(2*i), fast.Line(2*i+1))
	}
	c, to := command{state: t.TempDir()}, filepath.Join(t.TempDir(), "to")
	args := []string{"copy", "urllist:" + writeLines(t, lines...), to}
	p := c.start(t, append(args, "--set=limits.host_requests="+slow.Host+"=2")...)
	awaitRequests(t, fast, 300)
	p.signal(t, os.Interrupt)
	p.wait().want(t, 130)
	slow.SetDelay(5 * time.Millisecond)
	c.run(t, append(args, "--set=limits.host_connections=3")...).want(t, 0)
	if got := fast.Downloads(); got != 300 {
		t.Errorf("both runs downloaded %d objects from the fast host, want 300", got)
	}
	if got := slow.MaxInFlight(); got > 3 {
		t.Errorf("the slow host had %d requests in flight, want at most 3", got)
	}
	if got := len(holdings(t, to)); got != 600 {
		t.Errorf("the destination has %d files, want 600", got)
	}
}

func TestHostLimitsHoldForEveryKindOfRun(t *testing.T) {
	busy.Parallel(t)
	site, to := sites.Start(t, 20*time.Millisecond), filepath.Join(t.TempDir(), "to")
	redirects := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, site.URL+r.URL.Path, http.StatusFound)
	}))
	defer redirects.Close()
	var lines []string
	for i := range 15 {
		lines = append(lines, site.Line(2*i), strings.Replace(site.Line(2*i+1), site.URL, redirects.URL, 1))
	}
	list, limit := "urllist:"+writeLines(t, lines...), "--set=limits.host_connections="+site.Host+"=2"
	for _, args := range [][]string{
		{"copy", "--dry-run"}, {"copy", "--stop-after=objects=1000"}, {"copy", "--compare=always"}, {"check"},
	} {
		before := site.Requests()
		new(command).run(t, append(args, list, to, limit)...).want(t, 0)
		if got, requests := site.MaxInFlight(), site.Requests()-before; got > 2 || requests < len(lines) {
			t.Fatalf("%v had %d of %d requests in flight, want at most 2 of at least %d", args, got, requests, len(lines))
		}
	}
}

func TestPartsOfALargeURLShareOneConnection(t *testing.T) {
	busy.Parallel(t)
	content := bytes.Repeat([]byte("0123456789abcdef"), 2<<20)
	var waiting, overlaps atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		overlaps.Add(waiting.Add(1) - 1)
		time.Sleep(50 * time.Millisecond)
		waiting.Add(-1)
		w.Header().Set("ETag", `"1"`)
		http.ServeContent(w, r, "", time.Unix(1e9, 0), bytes.NewReader(content))
	}))
	defer server.Close()
	to := t.TempDir()
	new(command).run(t, "copy", "urllist:"+writeLines(t, server.URL+"/big"), to, "--set=limits.host_connections=1",
		"--set=multipart.threshold=8M", "--set=multipart.part_size=8M").want(t, 0)
	if got, err := os.ReadFile(filepath.Join(to, "big")); !bytes.Equal(got, content) || overlaps.Load() > 0 {
		t.Errorf("the copy has %d bytes (%v) after %d overlapping requests, want %d after none", len(got), err, overlaps.Load(), len(content))
	}
}

func TestListWithMoreHostsThanOpenFiles(t *testing.T) {
	busy.Parallel(t)
	var lines []string
	var all []*sites.Site
	for i := range 300 {
		all = append(all, sites.Start(t, 0))
		lines = append(lines, all[i].Line(i))
	}
	c, to := command{wrap: []string{"prlimit", "--nofile=200"}}, filepath.Join(t.TempDir(), "to")
	c.run(t, "copy", "urllist:"+writeLines(t, lines...), to).want(t, 0)
	wantDownloads(t, to, len(lines), all...)
}
