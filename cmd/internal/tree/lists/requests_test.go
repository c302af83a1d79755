//go:build integration

package lists_test

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// website is a web server that records the Range header of each request, or "all" if it has none.
type website struct {
	*httptest.Server
	mu       sync.Mutex
	requests []string
}

// serveFunc responds to the nth request, counted from 1, for an object with the given content.
type serveFunc func(w http.ResponseWriter, r *http.Request, content []byte, n int)

func startWebsite(t *testing.T, b *treetest.Bench, content []byte, serve serveFunc) *website {
	t.Helper()
	b.App.Stores[store.ListScheme] = job.Providers()[store.ListScheme]
	site := &website{}
	site.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked := strings.TrimPrefix(r.Header.Get("Range"), "bytes=")
		if asked == "" {
			asked = "all"
		}
		site.mu.Lock()
		site.requests = append(site.requests, asked)
		n := len(site.requests)
		site.mu.Unlock()
		serve(w, r, content, n)
	}))
	t.Cleanup(site.Close)
	return site
}

// take returns the requests since the last call.
func (s *website) take() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	requests := strings.Join(s.requests, " ")
	s.requests = nil
	return requests
}

var lastModified = time.Date(2020, 1, 2, 3, 4, 5, 0, time.UTC)

func withRanges(w http.ResponseWriter, r *http.Request, content []byte, _ int) {
	w.Header().Set("ETag", `"v1"`)
	http.ServeContent(w, r, "", lastModified, bytes.NewReader(content))
}

func withoutRanges(w http.ResponseWriter, _ *http.Request, content []byte, _ int) {
	w.Header().Set("Last-Modified", lastModified.Format(http.TimeFormat))
	w.Header().Set("Content-Length", strconv.Itoa(len(content)))
	_, _ = w.Write(content)
}

func chunked(w http.ResponseWriter, _ *http.Request, content []byte, _ int) {
	w.Header().Set("Transfer-Encoding", "chunked")
	_, _ = w.Write(content)
}

// breaksOnce ends its first response after 10 bytes.
func breaksOnce(w http.ResponseWriter, r *http.Request, content []byte, n int) {
	if n > 1 {
		withRanges(w, r, content, n)
		return
	}
	w.Header().Set("ETag", `"v1"`)
	w.Header().Set("Accept-Ranges", "bytes")
	w.Header().Set("Content-Length", strconv.Itoa(len(content)))
	_, _ = w.Write(content[:10])
}

func TestRequestsForTheFirstCopyOfAURL(t *testing.T) {
	t.Parallel()
	const limited = "--set=limits.bandwidth=100MiB"
	for name, c := range map[string]struct {
		serve   serveFunc
		size    int
		columns string
		flags   []string
		want    string
	}{
		"ranges":             {serve: withRanges, size: 100, want: "all"},
		"no ranges, no ETag": {serve: withoutRanges, size: 100, want: "all"},
		"empty":              {serve: withRanges, want: "all"},
		"streamed":           {serve: withoutRanges, size: 5 << 20, want: "all"},
		"unknown length":     {serve: chunked, size: 100, want: "all"},
		"broken connection":  {serve: breaksOnce, size: 100, want: "all 10-99"},
		"bandwidth limit":    {serve: withoutRanges, size: 100, flags: []string{limited}, want: "0-0 all"},
		"limit and size":     {serve: withRanges, size: 100, columns: "\t\t100", flags: []string{limited}, want: "all"},
		"filter by size":     {serve: withRanges, size: 100, flags: []string{"--max-size=1K"}, want: "0-0 all"},
		"filter by time":     {serve: withRanges, size: 100, flags: []string{"--min-age=1h"}, want: "0-0 all"},
		"quota":              {serve: withRanges, size: 100, flags: []string{"--max-transfer=1M"}, want: "0-0 all"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := treetest.NewBench(t)
			content := bytes.Repeat([]byte("x"), c.size)
			site := startWebsite(t, b, content, c.serve)
			list := writeFile(t, b.Dir, "urls.txt", site.URL+"/f"+c.columns+"\n")
			b.Run(exitcode.OK, slices.Concat([]string{"copy", "urllist:" + list, b.Dst}, c.flags)...)
			if got := site.take(); got != c.want {
				t.Errorf("the copy requested %q, want %q", got, c.want)
			}
			if got, err := os.ReadFile(filepath.Join(b.Dst, "f")); err != nil || !bytes.Equal(got, content) {
				t.Errorf("the copy has %d bytes (%v), want the %d of its source", len(got), err, len(content))
			}
		})
	}
}

func TestURLIsNotDownloadedWithoutNeed(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	site := startWebsite(t, b, []byte("content"), withRanges)
	source := "urllist:" + writeFile(t, b.Dir, "urls.txt", site.URL+"/f\n")
	for _, step := range []struct {
		command string
		code    int
		want    string
	}{
		{"check", exitcode.Differs, "0-0"}, {"copy", exitcode.OK, "all"}, {"copy", exitcode.OK, "0-0"},
	} {
		b.Run(step.code, step.command, source, b.Dst)
		if got := site.take(); got != step.want {
			t.Errorf("%s requested %q, want %q", step.command, got, step.want)
		}
	}
}

func TestLargeURLIsReadInPartsOnlyIfItsServerHasRanges(t *testing.T) {
	t.Parallel()
	const size = 6 << 20
	claimsRanges := func(w http.ResponseWriter, r *http.Request, content []byte, n int) {
		w.Header().Set("Accept-Ranges", "bytes")
		w.Header().Set("ETag", `"v1"`)
		withoutRanges(w, r, content, n)
	}
	for name, c := range map[string]struct {
		serve   serveFunc
		columns string
		want    string // the first requests
	}{
		"ranges":      {withRanges, "", "all 0-0 "},
		"listed size": {withRanges, fmt.Sprintf("\t\t%d", size), "0-0 "},
		"false claim": {claimsRanges, "", "all 0-0 all"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := treetest.NewBench(t)
			site := startWebsite(t, b, make([]byte, size), c.serve)
			_, destination := startObjects(t, b)
			list := writeFile(t, b.Dir, "urls.txt", site.URL+"/f"+c.columns+"\n")
			b.Run(exitcode.OK, "copy", "urllist:"+list, destination, "--set=multipart.threshold=5MiB", "--set=multipart.part_size=5MiB")
			if got := site.take(); !strings.HasPrefix(got, c.want) {
				t.Errorf("the copy requested %q, want %q first", got, c.want)
			}
		})
	}
}

func TestSingleResponseIsVerified(t *testing.T) {
	t.Parallel()
	other := md5.Sum([]byte("other"))
	wrongHeader := func(w http.ResponseWriter, r *http.Request, content []byte, n int) {
		w.Header().Set("Content-MD5", base64.StdEncoding.EncodeToString(other[:]))
		withoutRanges(w, r, content, n)
	}
	for name, c := range map[string]struct {
		serve   serveFunc
		columns string
	}{
		"Content-MD5": {wrongHeader, ""},
		"listed MD5":  {withoutRanges, fmt.Sprintf("\t\t\t%x", other)},
		"listed size": {withoutRanges, "\t\t8"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := treetest.NewBench(t)
			site := startWebsite(t, b, []byte("content"), c.serve)
			b.Run(exitcode.Failed, "copy", "urllist:"+writeFile(t, b.Dir, "urls.txt", site.URL+"/f"+c.columns+"\n"), b.Dst)
			if _, err := os.Stat(filepath.Join(b.Dst, "f")); !os.IsNotExist(err) {
				t.Errorf("stat of the copy = %v, want that it does not exist", err)
			}
		})
	}
}

func TestURLIsRecheckedBeforeItReplacesACopy(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	site := startWebsite(t, b, []byte("content"), withoutRanges)
	writeFile(t, b.Dst, "f", "older")
	b.Run(exitcode.OK, "copy", "urllist:"+writeFile(t, b.Dir, "urls.txt", site.URL+"/f\n"), b.Dst)
	if got, want := site.take(), "0-0 all 0-0"; got != want {
		t.Errorf("the copy requested %q, want %q", got, want)
	}
}

func TestRangesOfAServerAreNotProbed(t *testing.T) {
	t.Parallel()
	for name, serve := range map[string]serveFunc{"ranges": withRanges, "no ranges": withoutRanges} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := treetest.NewBench(t)
			site := startWebsite(t, b, make([]byte, 6<<20), serve)
			_, destination := startObjects(t, b)
			list := writeFile(t, b.Dir, "urls.txt", fmt.Sprintf("%[1]s/1\n%[1]s/2\n%[1]s/3\n", site.URL))
			b.Run(exitcode.OK, "copy", "urllist:"+list, destination, "--concurrency=1",
				"--set=multipart.threshold=5MiB", "--set=multipart.part_size=5MiB")
			got := site.take()
			inParts := strings.Count(got, "0-5242879") == 3
			probes := strings.Count(got, "0-0")
			if inParts {
				probes -= 3 // Each upload in parts first reads its object's metadata.
			}
			if probes != 0 || inParts != (name == "ranges") {
				t.Errorf("the copy requested %q, want no probe, and parts only from a server with ranges", got)
			}
		})
	}
}

func TestClusterJobWithAWildcardThatMatchesLater(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	in, out := filepath.Dir(writeFile(t, n.Dir, "in/other.txt", "text")), filepath.Join(n.Dir, "out")
	n.Run(exitcode.Fatal, "ctl", "add", in+"/*.csv", out, "--id", "once")
	n.Run(exitcode.OK, "ctl", "add", in+"/*.csv", out, "--id", "nightly", "--set", "schedule.every=24h")
	n.Reaches("nightly", fsm.Failed) // The pass has found no match, but the job keeps its schedule.
	writeFile(t, in, "a.csv", "text")
	n.Run(exitcode.OK, "ctl", "run", "nightly")
	n.Eventually("the second pass has ended", func() bool {
		j := n.Status("nightly")
		return j.Pass == 2 && j.State == fsm.Waiting
	})
	checkFiles(t, out, "a.csv")
}
