//go:build integration

package lists_test

import (
	"bytes"
	"compress/gzip"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// echoSite responds with the target of each request, exactly as it arrived, and records it.
type echoSite struct {
	*httptest.Server
	mu      sync.Mutex
	targets []string
}

func startEchoSite(t *testing.T, b *treetest.Bench) *echoSite {
	t.Helper()
	b.App.Stores[store.ListScheme] = job.Providers()[store.ListScheme]
	site := &echoSite{}
	site.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		site.mu.Lock()
		site.targets = append(site.targets, r.RequestURI)
		site.mu.Unlock()
		withoutRanges(w, r, []byte(r.RequestURI), 0)
	}))
	t.Cleanup(site.Close)
	return site
}

// take returns the sorted targets since the last call.
func (s *echoSite) take() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	targets := s.targets
	s.targets = nil
	slices.Sort(targets)
	return targets
}

// serveList serves a list without a length, an ETag or a modification time.
func serveList(t *testing.T, content string) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		chunked(w, r, []byte(content), 0)
	}))
	t.Cleanup(server.Close)
	return server.URL + "/list"
}

func gzipped(text string) string {
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, _ = z.Write([]byte(text)) // A buffer cannot fail.
	_ = z.Close()
	return packed.String()
}

func TestInvalidLinesFailAlone(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	site := startEchoSite(t, n.Bench)
	text := strings.ReplaceAll("id,url\n1,U/a?1\n2,U/a?2\n3,ftp://127.0.0.1/b\n4,U/c\n5,U/a?1\n", "U/", site.URL+"/")
	for name, list := range map[string]string{"local": writeFile(t, n.Dir, "list.csv", text), "remote": serveList(t, gzipped(text))} {
		source, dst := "urllist:"+list, filepath.Join(n.Dst, name)
		out, errs := n.Run(exitcode.OK, "copy", source, dst, "--dry-run")
		output.Contains(t, "the dry run", out+errs, "2 objects, 6 B would be copied", "line 4", "the URL must start with http://")
		site.take()

		out, errs = n.Run(exitcode.Failed, "copy", source, dst)
		output.Contains(t, "copy", out+errs, "line 3: line 2 already has the same key", "key_style=unique", "line 4: the URL must")
		checkFiles(t, dst, "a|c")

		n.Run(exitcode.OK, "ctl", "add", source, dst+"-cluster", "--id", name)
		n.Reaches(name, fsm.Failed)
		before := n.Status(name)
		n.Run(exitcode.OK, "ctl", "retry", name)
		n.Reaches(name, fsm.Failed)
		after := n.Status(name)
		if after.Objects != before.Objects || after.Objects.Failed != 2 || after.FailedBy["invalid-line"] != 2 {
			t.Errorf("%s: a retry changed %+v to %+v, %v; want 2 invalid lines", name, before.Objects, after.Objects, after.FailedBy)
		}
		checkFiles(t, dst+"-cluster", "a|c")
		if got, want := site.take(), []string{"/a?1", "/a?1", "/c", "/c"}; !slices.Equal(got, want) {
			t.Errorf("%s: the requests were %q, want %q", name, got, want)
		}

		if d := n.Document(exitcode.Failed, "copy", source+"?key_style=unique", dst); d.Objects.Copied != 3 || d.Objects.Failed != 1 {
			t.Errorf("%s: with unique keys, the objects are %+v, want 3 copied and 1 failed", name, d.Objects)
		}
		if d := n.Document(exitcode.Failed, "copy", source, dst+"-filtered", "--exclude", "a"); d.Objects.Failed != 1 {
			t.Errorf("%s: without the contested key, the objects are %+v, want 1 failed", name, d.Objects)
		}
	}
}

func TestListedChecksumsAreVerified(t *testing.T) {
	t.Parallel()
	withMD5 := func(w http.ResponseWriter, r *http.Request, content []byte, n int) {
		sum := md5.Sum(content)
		w.Header().Set("Content-Md5", base64.StdEncoding.EncodeToString(sum[:]))
		withoutRanges(w, r, content, n)
	}
	for name, c := range map[string]struct {
		serve serveFunc
		size  int
	}{
		"small": {withRanges, 100}, "server's MD5": {withMD5, 100}, "no length": {chunked, 100}, "parts": {withRanges, 11 << 20},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := treetest.NewBench(t)
			content := bytes.Repeat([]byte("x"), c.size)
			site := startWebsite(t, b, content, c.serve)
			var text strings.Builder
			for key, data := range map[string][]byte{"right": content, "wrong": nil} {
				fmt.Fprintf(&text, "%s/%s1\n checksum=md5=%x\n", site.URL, key, md5.Sum(data))
				fmt.Fprintf(&text, "%s/%s2\n checksum=sha-1=%x\n", site.URL, key, sha1.Sum(data))
				fmt.Fprintf(&text, "%s/%s3\n checksum=sha-256=%x\n", site.URL, key, sha256.Sum256(data))
			}
			list := writeFile(t, b.Dir, "aria2.txt", text.String())
			b.Run(exitcode.Failed, "copy", "urllist:"+list, b.Dst, "--set=multipart.threshold=5MiB", "--set=multipart.part_size=5MiB")
			checkFiles(t, b.Dst, "right1|right2|right3")
		})
	}
}

func TestEndlessListIsRefused(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	site := startWebsite(t, b, nil, func(w http.ResponseWriter, r *http.Request, _ []byte, _ int) {
		for r.Context().Err() == nil {
			fmt.Fprintf(w, "http://%s/a\n", r.Host)
		}
	})
	_, errs := b.Run(exitcode.Fatal, "copy", "urllist:"+site.URL+"/list?max_size=100000", b.Dst)
	output.Contains(t, "copy", errs, "100000", "max_size")
}

func TestFilesFromTakesTheFormsOfAKeyList(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.App.Stores[store.ListScheme] = job.Providers()[store.ListScheme]
	src := filepath.Join(b.Dir, "photos")
	for _, name := range []string{"a b", "照片", "unlisted"} {
		writeFile(t, src, name, "abc")
	}
	const gbk = "a b\n\xd5\xd5\xc6\xac\n"
	file := func(name, text string) string { return writeFile(t, b.Dir, name, text) }
	for name, list := range map[string]string{
		"gzip":       file("gzip", gzipped("a b\n照片\n")),
		"table":      file("table", "Key,Size\r\n\"a b\",3\r\n照片,3\r\n"),
		"quoted":     file("quoted", "\"a b\"\n\"照片\"\n"),
		"sizes":      file("sizes", "a b\t3\n照片\n"),
		"cut":        file("cut", "/data/a b\n/data/照片\n") + "?cut=/data/",
		"GBK":        file("gbk", gbk) + "?list_encoding=gbk",
		"Batch":      file("batch", "pics,a+b\npics,%E7%85%A7%E7%89%87\n"),
		"URL":        "file://" + file("url", "a b\n照片\n"),
		"GBK at URL": serveList(t, gbk) + "?list_encoding=gbk",
	} {
		for i, flag := range []string{"--files-from=", "--set=filter.keys_from="} {
			dst := filepath.Join(b.Dst, fmt.Sprint(name, i))
			b.Run(exitcode.OK, "copy", src, dst, flag+list)
			checkFiles(t, dst, "a b|照片")
		}
	}
	for flag, code := range map[string]int{"--files-from=": exitcode.Failed, "--set=filter.keys_from=": exitcode.Usage} {
		_, errs := b.Run(code, "copy", src, filepath.Join(b.Dst, "unnamed"), flag+filepath.Join(b.Dir, "gbk"))
		output.Contains(t, flag, errs, "?list_encoding=gbk")
	}
	if err := os.Remove(filepath.Join(src, "a b")); err != nil {
		t.Fatal(err)
	}
	b.Run(exitcode.Failed, "copy", src, filepath.Join(b.Dst, "missing"), "--files-from=file://"+filepath.Join(b.Dir, "url"))
}
