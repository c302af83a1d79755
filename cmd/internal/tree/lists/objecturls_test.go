//go:build integration

package lists_test

import (
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/fakes/memory"
	fakes3 "github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/test/output"
)

func TestListsOfFullURLs(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	at, put := startBucket(t, n.Bench)
	const urls = "s3://pics/photos/\ns3://pics/photos/a b\ns3://pics/photos/dir/c\ndir/c\n"
	put("urls.txt", urls)
	file := writeFile(t, n.Dir, "urls.txt", urls)
	for name, flag := range map[string]string{
		"names":  "--files-from=" + file,
		"keys":   "--set=filter.keys_from=" + file,
		"remote": "--set=filter.keys_from=" + at("pics/urls.txt"),
		"table": "--set=filter.keys_from=" + writeFile(t, n.Dir, "urls.csv",
			"key,size\ns3://pics/photos/a b,10\ns3://pics/photos/dir/c,12\n"),
	} {
		dst := filepath.Join(n.Dir, "to", name)
		n.Run(exitcode.OK, "copy", at("pics/photos"), dst, flag)
		checkFiles(t, dst, "a b|dir/c")
		n.Run(exitcode.OK, "ctl", "add", at("pics/photos"), dst+"-cluster", flag, "--id", name)
		n.Reaches(name, fsm.Succeeded)
		checkFiles(t, dst+"-cluster", "a b|dir/c")
	}
}

func TestSizeBesideAFullURLIsChecked(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	at, _ := startBucket(t, b)
	list := writeFile(t, b.Dir, "urls.txt", "s3://pics/photos/a b\t10\ns3://pics/photos/dir/c\t99\n")
	b.Run(exitcode.Failed, "copy", at("pics/photos"), b.Dst, "--set=filter.keys_from="+list)
	checkFiles(t, b.Dst, "a b")
}

func TestURLsOutsideTheSourceAreNotResolved(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	at, _ := startBucket(t, b)
	const outside = "s3://pics/other\ns3://docs/photos/unlisted\ngs://pics/photos/unlisted\n"
	_, errs := b.Run(exitcode.Usage, "copy", at("pics/photos"), b.Dst,
		"--set=filter.keys_from="+writeFile(t, b.Dir, "outside.txt", outside))
	output.Contains(t, "copy", errs, "line 1: the list has only URLs that are not below the source")

	_, errs = b.Run(exitcode.Failed, "copy", at("pics/photos"), b.Dst,
		"--files-from="+writeFile(t, b.Dir, "mixed.txt", "s3://pics/photos/a b\n"+outside))
	output.Contains(t, "copy", errs, "not below the source are read as keys: 3 in all, first on line 2")
	checkFiles(t, b.Dst, "a b")
}

func TestKeyThatLooksLikeAURLStaysAKey(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		list, want string
		unlistable bool
	}{
		"found in the listing": {list: "s3://pics/a\ns3://pics/k\n", want: "a|s3://pics/k"},
		"listing is denied":    {list: "s3://pics/a\ns3://pics/k\n", want: "a|s3://pics/k", unlistable: true},
		"declared as keys":     {list: "# keys\ns3://pics/a\ns3://pics/k\n", want: "s3://pics/k"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := treetest.NewBench(t)
			server, source := startObjects(t, b, "a", "k", "s3://pics/k")
			server.OnRequest(func(w http.ResponseWriter, r *http.Request) bool {
				if !c.unlistable || !r.URL.Query().Has("list-type") {
					return false
				}
				http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
				return true
			})
			copies, destination := startObjects(t, b)
			b.Run(exitcode.OK, "copy", source, destination, "--set=filter.keys_from="+writeFile(t, b.Dir, "list", c.list))
			objects, _ := copies.List("", "", 10)
			var keys []string
			for _, o := range objects {
				keys = append(keys, o.Key)
			}
			if got := strings.Join(keys, "|"); got != c.want {
				t.Errorf("the destination has %q, want %q", got, c.want)
			}
		})
	}
}

func TestFullURLsCostNoRequestEach(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	server, source := startObjects(t, b, "a", "s2", "t")
	var literal atomic.Int64
	server.OnRequest(func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.Contains(r.URL.Path, "s3:") {
			literal.Add(1)
		}
		return false
	})
	b.Run(exitcode.OK, "copy", source, b.Dst, "--files-from="+writeFile(t, b.Dir, "list", "s3://pics/a\ns3://pics/t\n"))
	checkFiles(t, b.Dst, "a|t")
	if n := literal.Load(); n != 0 {
		t.Errorf("%d URLs were looked up as keys, want 0", n)
	}
}

// startObjects starts an S3 server with objects, and returns it with the URL of the bucket "pics".
func startObjects(t *testing.T, b *treetest.Bench, keys ...string) (*fakes3.Server, string) {
	t.Helper()
	server, endpoint := fakes3.Start(t, fakes3.Habits{})
	for _, key := range keys {
		o := &memory.Object{Key: key, Data: []byte(key), ETag: server.ETag([]byte(key)), Header: http.Header{}, Modified: time.Now()}
		if err := server.Put(o, nil); err != nil {
			t.Fatal(err)
		}
	}
	for _, side := range []string{"SRC", "DST"} {
		b.Env["BRIGADE_"+side+"_ACCESS_KEY"], b.Env["BRIGADE_"+side+"_SECRET_KEY"] = "key", "secret"
	}
	return server, "s3://pics/?region=r&endpoint=" + url.QueryEscape(endpoint)
}

// qshellList returns rows like those in https://github.com/qiniu/qshell/blob/master/docs/listbucket2.md.
func qshellList(end string, keys ...string) string {
	var list strings.Builder
	for _, key := range keys {
		fmt.Fprintf(&list, "%s\t92308\tFk8Uf2SHbQ4S2-cXHINuRc_rooNA\t15003760414606314\timage/jpeg%s\n", key, end)
	}
	return list.String()
}

func TestOutputOfQshell(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	at, put := startBucket(t, n.Bench)
	put("photos/#1", "a key that resembles a comment")
	const header = "Key\tFileSize\tHash\tPutTime\tMimeType\tFileType\tEndUser\n"
	keys := []string{"photos/#1", "other", "photos/a b"}
	put("qshell.txt", qshellList("\t0\t", keys...))
	for name, list := range map[string]string{
		"old":      writeFile(t, n.Dir, "old.txt", qshellList("\t", keys...)),
		"header":   writeFile(t, n.Dir, "header.txt", header+qshellList("\t0\t", keys...)),
		"readable": writeFile(t, n.Dir, "readable.txt", strings.ReplaceAll(qshellList("\t1\tu", keys...), "92308", "90.14KB")),
		"remote":   at("pics/qshell.txt"),
	} {
		dst, set := filepath.Join(n.Dir, "to", name), "--set=filter.keys_from="+list
		_, errs := n.Run(exitcode.OK, "copy", at("pics/photos"), dst, set)
		output.Contains(t, name, errs, `skipped 1 row outside the prefix "photos/"`)
		checkFiles(t, dst, "#1|a b")
		n.Run(exitcode.OK, "ctl", "add", at("pics/photos"), dst+"-cluster", set, "--id", name)
		n.Reaches(name, fsm.Succeeded)
		checkFiles(t, dst+"-cluster", "#1|a b")
	}

	// With a header, the list is also an ordinary table, whose keys are relative to the source.
	table := strings.ReplaceAll(header+qshellList("\t0\t", "a b"), "92308", "10")
	dst := filepath.Join(n.Dir, "to", "table")
	n.Run(exitcode.OK, "copy", at("pics/photos"), dst, "--set=filter.keys_from="+writeFile(t, n.Dir, "table.txt", table))
	checkFiles(t, dst, "a b")

	cut := writeFile(t, n.Dir, "cut.txt", qshellList("\t0\t", keys...)+"photos/dir/c\t12\tFk8U")
	_, errs := n.Run(exitcode.Usage, "copy", at("pics/photos"), dst, "--set=filter.keys_from="+cut)
	output.Contains(t, "copy", errs, "line 4: the list starts like the output of qshell listbucket")
}
