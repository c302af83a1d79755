//go:build integration

// These tests run the commands with lists that vendors and other tools write.
package lists_test

import (
	"crypto/md5"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
	fakes3 "github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestMain(m *testing.M) { treetest.Main(m) }

const manifestKey = "inv/pics/daily/2025-03-01T01-00Z/manifest.json"

// inventory returns the files of an S3 Inventory whose current objects under "photos/" are "a b",
// "dir/" and "dir/c".
func inventory() map[string]string {
	files := map[string]string{
		"inv/pics/daily/data/1.csv": `"pics","other","","true","false"` + "\n" + `"pics","photos/a+b","v2","true","false"` + "\n",
		"inv/pics/daily/data/2.csv": `"pics","photos/a+b","v1","false","false"` + "\n" + `"pics","photos/gone","v3","true","true"` + "\n" +
			`"pics","photos/dir/","","true","false"` + "\n" + `"pics","photos/dir/c","","true","false"` + "\n",
	}
	var entries []string
	for _, key := range []string{"inv/pics/daily/data/1.csv", "inv/pics/daily/data/2.csv"} {
		entries = append(entries, fmt.Sprintf(`{"key": %q, "MD5checksum": "%x"}`, key, md5.Sum([]byte(files[key]))))
	}
	files[manifestKey] = `{"sourceBucket": "pics", "destinationBucket": "arn:aws:s3:::elsewhere", "fileFormat": "CSV",
		"fileSchema": "Bucket, Key, VersionId, IsLatest, IsDeleteMarker", "files": [` + strings.Join(entries, ",") + "]}"
	return files
}

// startBucket starts an S3 server with the objects, their inventory and a Batch manifest. It returns
// a function that makes URLs, and one that stores objects.
func startBucket(t *testing.T, b *treetest.Bench) (at func(path string) string, put func(key, data string)) {
	t.Helper()
	server, endpoint := fakes3.Start(t, fakes3.Habits{})
	server.OnRequest(func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.HasPrefix(r.URL.Path, "/elsewhere") {
			t.Errorf("%s was requested, but only the manifest names that bucket", r.URL.Path)
		}
		return false
	})
	put = func(key, data string) {
		o := &memory.Object{Key: key, Data: []byte(data), ETag: server.ETag([]byte(data)), Header: http.Header{}, Modified: time.Now()}
		if err := server.Put(o, nil); err != nil {
			t.Fatal(err)
		}
	}
	for key, data := range inventory() {
		put(key, data)
	}
	for _, key := range []string{"other", "photos/a b", "photos/dir/c", "photos/unlisted"} {
		put(key, key)
	}
	put("photos/dir/", "")
	put("batch.csv", "pics,photos/a%20b\ndocs,photos/unlisted\npics,photos/dir/c\npics,photos/a%20b\n")
	b.Env["BRIGADE_SRC_ACCESS_KEY"], b.Env["BRIGADE_SRC_SECRET_KEY"] = "key", "secret"
	return func(path string) string { return "s3://" + path + "?region=r&endpoint=" + url.QueryEscape(endpoint) }, put
}

func writeFile(t *testing.T, dir, name, content string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// downloadInventory writes the inventory to dir, and returns the path of its manifest.
func downloadInventory(t *testing.T, dir string) string {
	t.Helper()
	for key, data := range inventory() {
		writeFile(t, dir, strings.TrimPrefix(key, "inv/pics/"), data)
	}
	return filepath.Join(dir, strings.TrimPrefix(manifestKey, "inv/pics/"))
}

func checkFiles(t *testing.T, dir, want string) {
	t.Helper()
	var names []string
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			names = append(names, name)
		}
		return err
	})
	if got := strings.Join(names, "|"); err != nil || got != want {
		t.Errorf("%s contains %q (%v), want %q", dir, got, err, want)
	}
}

func TestInventoriesAndBatchManifests(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	at, _ := startBucket(t, n.Bench)
	local := downloadInventory(t, n.Dir)
	for name, list := range map[string]string{
		"local": local, "file": "file://" + local, "bucket": at("reports/" + manifestKey), "batch": at("reports/batch.csv"),
	} {
		source, set := at("pics/photos"), "--set=filter.keys_from="+list
		dst := filepath.Join(n.Dir, "to", name)
		_, errs := n.Run(exitcode.OK, "plan", source, dst, set)
		output.Contains(t, "plan with "+name, errs, "skipped ")
		for range 2 { // The second pass reads the list again.
			n.Run(exitcode.OK, "import", source, dst, set, "--yes")
		}
		checkFiles(t, dst, "a b|dir/c")
		n.Run(exitcode.OK, "check", source, dst, set)

		n.Run(exitcode.OK, "ctl", "add", source, dst+"-cluster", set, "--id", name)
		n.Reaches(name, fsm.Succeeded)
		checkFiles(t, dst+"-cluster", "a b|dir/c")
	}
}

func TestTheSourceDecidesAnAmbiguousList(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	at, put := startBucket(t, b)
	set := "--set=filter.keys_from=" + writeFile(t, b.Dir, "list.csv", "Bucket,Key\npics,photos/a%20b\n")
	b.Run(exitcode.OK, "copy", at("pics/"), filepath.Join(b.Dst, "decoded"), set)
	put("photos/a%20b", "literal")
	_, errs := b.Run(exitcode.OK, "copy", at("pics/"), filepath.Join(b.Dst, "literal"), set)
	output.Contains(t, "copy", errs, "# format: manifest")
	checkFiles(t, b.Dst, "decoded/photos/a b|literal/photos/a%20b")
}

func TestInventoryInARemote(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	at, put := startBucket(t, b)
	location, err := store.Parse(at("pics/"))
	if err != nil {
		t.Fatal(err)
	}
	delete(b.Env, "BRIGADE_SRC_ACCESS_KEY")
	delete(b.Env, "BRIGADE_SRC_SECRET_KEY")
	b.App.In = strings.NewReader("secret\n")
	b.Run(exitcode.OK, "remote", "add", "nas", "--endpoint", location.Options.Get("endpoint"), "--region", "r", "--access-key", "key", "--secret-key", "-")
	set := "--set=filter.keys_from=nas:reports/" + manifestKey
	b.Run(exitcode.OK, "copy", "nas:pics/photos/", b.Dst, set)
	checkFiles(t, b.Dst, "a b|dir/c")

	put("gbk.txt", "# \xd5\xd5\na b\n")
	named := filepath.Join(b.Dir, "named")
	b.Run(exitcode.OK, "copy", "nas:pics/photos/", named, "--files-from=nas:reports/gbk.txt?list_encoding=gbk")
	checkFiles(t, named, "a b")

	put("inv/pics/daily/data/2.csv", `"pics","photos/unlisted","","true","false"`)
	_, errs := b.Run(exitcode.Fatal, "copy", "nas:pics/photos/", b.Dst, set)
	output.Contains(t, "copy", errs, `data file "inv/pics/daily/data/2.csv": its MD5 is`)
	checkFiles(t, b.Dst, "a b|dir/c")
}

func TestURLListsWithRepeatsOrOnlyAURLColumn(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.App.Stores[store.ListScheme] = job.Providers()[store.ListScheme]
	server := httptest.NewServer(http.FileServer(http.Dir(b.Src)))
	defer server.Close()
	repeats := fmt.Sprintf("%[1]s/d/1\n%[1]s/d/2\n%[1]s/d/1\n", server.URL)
	for name, list := range map[string]string{
		"local": writeFile(t, b.Src, "urls.txt", repeats), "remote": server.URL + "/urls.txt",
		"table": writeFile(t, b.Dir, "urls.csv", "URL\n"+repeats),
	} {
		dst := filepath.Join(b.Dst, name)
		b.Run(exitcode.OK, "import", "urllist:"+list, dst, "--dry-run")
		_, errs := b.Run(exitcode.OK, "import", "urllist:"+list, dst, "--yes")
		output.Contains(t, name, errs, "ignored 1 line that repeats an earlier line")
		checkFiles(t, dst, "d/1|d/2")
	}
	conflict := writeFile(t, b.Dir, "conflict.txt", repeats+server.URL+"/d/3\td/2\n")
	_, errs := b.Run(exitcode.Failed, "import", "urllist:"+conflict, b.Dst, "--yes")
	output.Contains(t, "conflict", errs, "line 4: line 2 already has the same key")
}

func TestChineseJobName(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	file := writeFile(t, b.Dir, "job.cfg", fmt.Sprintf("jobName=照片迁移\nsrcType=local\nsrcPrefix=%s/\ndestType=nas\ndestMountDir=%s/\n", b.Src, b.Dst))
	out, _ := b.Run(exitcode.OK, "import", file, "--yes", "--json")
	output.Contains(t, "import", out, conf.IDFromName("照片迁移"))
	b.CheckCopied()

	// console.sh must derive the same ID, so that scripts can keep using the name.
	fake := writeFile(t, b.Dir, "brigade", "#!/bin/sh\nif [ $2 = status ]; then echo JobName:$ID; else echo \"$@\"; fi\n")
	if err := os.Chmod(fake, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"照片迁移", "2019 年照片.v2", "-照片-a-", "photos"} {
		console := exec.Command("sh", "../../../../deploy/oldtools/console.sh", "clean", name)
		console.Env = []string{"BRIGADE=" + fake, "ID=" + conf.IDFromName(name), "PATH=" + os.Getenv("PATH")}
		got, err := console.Output()
		if want := "ctl clean " + conf.IDFromName(name) + "\n"; err != nil || !strings.HasPrefix(string(got), want) {
			t.Errorf("console.sh clean %s ran %q (%v), want %q", name, got, err, want)
		}
	}
}
