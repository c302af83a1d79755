//go:build integration

package lists_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// All responses have one size and one time, as do the files of a release that were published together.
func TestEqualTimesDoNotHideAnotherDownload(t *testing.T) {
	t.Parallel()
	type version struct{ target, etag, content string }
	for name, c := range map[string]struct {
		first, second version
		wantCopied    int64
	}{
		"another path":         {version{"/v1", "", "one"}, version{"/v2", "", "two"}, 1},
		"another path, ETags":  {version{"/v1", `"e"`, "one"}, version{"/v2", `"e"`, "two"}, 1},
		"another query":        {version{"/get?id=1", `"e"`, "one"}, version{"/get?id=2", `"e"`, "two"}, 1},
		"another token":        {version{"/get?token=1", "", "one"}, version{"/get?token=2", "", "two"}, 1},
		"another signed path":  {version{"/v1?token=1", `"e"`, "one"}, version{"/v2?token=1", `"e"`, "two"}, 1},
		"another ETag":         {version{"/v", `"e"`, "one"}, version{"/v", `"f"`, "two"}, 1},
		"a mirror":             {version{"/v1", `"e"`, "one"}, version{"/v2", `"f"`, "one"}, 0},
		"the same URL":         {version{"/v", "", "one"}, version{"/v", "", "two"}, 0},
		"only a new signature": {version{"/v?token=1", `"e"`, "one"}, version{"/v?token=2", `"e"`, "two"}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := treetest.NewBench(t)
			b.App.Stores[store.ListScheme] = job.Providers()[store.ListScheme]
			var served atomic.Pointer[version]
			web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				v := served.Load()
				if v.etag != "" {
					w.Header().Set("ETag", v.etag)
				}
				http.ServeContent(w, r, "", time.Unix(1600000000, 0), strings.NewReader(v.content))
			}))
			t.Cleanup(web.Close)
			_, bucket := startObjects(t, b)
			for _, dst := range []string{b.Dst, bucket} {
				download := func(v version) int64 {
					served.Store(&v)
					list := writeFile(t, b.Dir, "list.txt", web.URL+v.target+"\n out=m.bin\n")
					return b.Document(exitcode.OK, "copy", "urllist:"+list, dst).Objects.Copied
				}
				download(c.first)
				if got := download(c.second); got != c.wantCopied {
					t.Errorf("%s: the second run copied %d objects, want %d", dst, got, c.wantCopied)
				}
				if got := download(c.second); got != 0 {
					t.Errorf("%s: the third run copied %d objects, want 0", dst, got)
				}
			}
			want := []string{c.first.content, c.second.content}[c.wantCopied]
			if got, err := os.ReadFile(filepath.Join(b.Dst, "m.bin")); string(got) != want {
				t.Errorf("the file has %q, %v, want %q", got, err, want)
			}
		})
	}
}

func TestURLBelowAnotherURLHasARemedy(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	site := startEchoSite(t, b)
	source := "urllist:" + writeFile(t, b.Dir, "list.txt", site.URL+"/a\n"+site.URL+"/a/b\n")
	out, errs := b.Run(exitcode.Failed, "copy", source, b.Dst)
	output.Contains(t, "copy", out+errs, "urllist:FILE?key_style=unique")

	// A directory that is named like the list is no sign that the user wants to rename an object.
	out, errs = b.Run(exitcode.OK, "copy", source+"?key_style=unique", filepath.Join(b.Dir, "out.txt"))
	if strings.Contains(out+errs, "copyto") {
		t.Errorf("the output suggests copyto:\n%s%s", out, errs)
	}
}
