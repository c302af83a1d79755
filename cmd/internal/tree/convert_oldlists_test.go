package tree_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestListsOfOldFiles: a list that an old job file names by a relative path is that of the tool's folder, whatever is where the command runs.
func TestListsOfOldFiles(t *testing.T) {
	b := treetest.NewBench(t)
	t.Chdir(t.TempDir())
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	file := oldFile(b, "job.cfg", map[string]string{
		"job-type": "transfer", "src-filetype": "diskfile", "src-absolutepath": b.Src, "src-file-list": "keys.txt",
		"des-endpoint": "https://s3.example.org", "des-bucketName": "archive",
	})
	tool := filepath.Dir(file)
	here, err := filepath.Abs("keys.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, list := range []string{here, filepath.Join(tool, "..", "keys.txt"), filepath.Join(tool, "keys.txt")} { // each is before the last
		write(list, b.Src+"/d/1\t9\n")
		out, _ := b.Run(exitcode.OK, "convert", file)
		output.Contains(t, "convert", out, "src-file-list: reading the list from "+filepath.Clean(list), `keys_from: "`+filepath.Clean(list)+"?cut=")
	}
	web := oldFile(b, "local_job.cfg", map[string]string{
		"srcType": "http", "httpListFilePath": "keys.txt", "destDomain": "http://oss-cn-hangzhou.aliyuncs.com", "destBucket": "archive"})
	out, _ := b.Run(exitcode.OK, "convert", web)
	output.Contains(t, "convert", out, "httpListFilePath: reading the list from "+filepath.Join(tool, "keys.txt"), "urllist:"+filepath.Join(tool, "keys.txt")+"?columns=1,2")
}

// TestNamesFromURLs: a name is made of a URL in one way, with what is cut off and without.
func TestNamesFromURLs(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.App.Stores["urllist"] = job.Providers()["urllist"]
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, filepath.Join(b.Src, "d", "1")) }))
	t.Cleanup(web.Close)
	list := filepath.Join(b.Dir, "urls")
	for name, c := range map[string]struct{ line, options string }{
		"plain":   {web.URL + "/2019/a%20b.jpg?Expires=1&Signature=xx", ""},
		"cut":     {web.URL + "/2019/a%20b.jpg?Expires=1&Signature=xx", "?cut=" + url.QueryEscape(web.URL+"/")},
		"columns": {web.URL + "/ 2019/a%20b.jpg?Expires=1&Signature=xx", "?columns=1,2"},
	} {
		if err := os.WriteFile(list, []byte(c.line+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		to := filepath.Join(b.Dir, name)
		b.Run(exitcode.OK, "import", "urllist:"+list+c.options, to)
		if got, err := os.ReadFile(filepath.Join(to, "2019", "a b.jpg")); err != nil || string(got) != "content 1" {
			t.Errorf(`%s: copied file = %q, %v; want "content 1"`, name, got, err)
		}
	}
}
