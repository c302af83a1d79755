//go:build integration

package permissions_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/s3op"
)

const anyShare = "delete.max_share=100%"

// result is the part of a job's status that these tests check.
type result struct {
	copied, skipped int64
	denied          client.Denied
}

// expect copies the source directory to the prefix, and checks the result and the content.
func (b *bench) expect(want result, flags ...string) {
	b.T.Helper()
	b.expectOf(want, slices.Concat([]string{"copy", b.Src, b.url("p/")}, inParts, flags)...)
	b.checkSame(b.stored())
}

func (b *bench) expectOf(want result, args ...string) client.Job {
	b.T.Helper()
	out, _ := b.Run(exitcode.OK, append(args, "--json")...)
	var d client.Job
	if err := json.Unmarshal([]byte(out), &d); err != nil {
		b.T.Fatalf("brigade %q printed no JSON document: %v\n%s", args, err, out)
	}
	if got := (result{d.Objects.Copied, d.Objects.Skipped, d.Denied}); got != want {
		b.T.Fatalf("brigade %q = %+v, want %+v", args, got, want)
	}
	return d
}

// forget switches to an empty state directory, so that no evidence replaces the next comparison.
func (b *bench) forget() { b.Env["XDG_STATE_HOME"] = b.T.TempDir() }

func (b *bench) keyList(keys ...string) string {
	b.T.Helper()
	name := filepath.Join(b.Dir, "keys.txt")
	if err := os.WriteFile(name, []byte(strings.Join(keys, "\n")+"\n"), 0o600); err != nil {
		b.T.Fatal(err)
	}
	return name
}

func TestFullPoliciesNeedNoWeakerChecks(t *testing.T) {
	t.Parallel()
	b := newBench(t, fullDestination)
	b.addLarge("a")
	b.expect(result{copied: 11})
	b.Write("d/0", "changed 0")
	b.expect(result{copied: 1, skipped: 10})
	b.Run(exitcode.OK, "check", b.Src, b.url("p/"))
	if err := os.Remove(filepath.Join(b.Src, "d/1")); err != nil {
		t.Fatal(err)
	}
	if err := os.Chtimes(filepath.Join(b.stored(), "d/1"), time.Time{}, time.Now().Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	if d := b.expectOf(result{skipped: 10}, "sync", b.Src, b.url("p/"), "--yes", "--set", anyShare); d.Objects.Deleted != 1 {
		t.Errorf("sync deleted %d objects, want 1", d.Objects.Deleted)
	}
	b.server.Attach(t, b.user, b.bucket, b.fill(fullSource.block(t, "json")))
	b.expectOf(result{copied: 10}, "copy", b.url("p/"), b.Dst)
	b.checkSame(b.Dst)
}

func TestExamplesInTheGuide(t *testing.T) {
	t.Parallel()
	for _, s := range []section{listAndWrite, writeOnly, readOnly} {
		t.Run(s.heading, func(t *testing.T) {
			t.Parallel()
			b := newBench(t, s)
			b.Write("report.pdf", "report")
			if s == readOnly {
				b.upload()
			}
			local := strings.NewReplacer("./data/", b.Src, "./", b.Dir+"/", "keys.txt", b.keyList("d/1"))
			for line := range strings.Lines(s.block(t, "sh")) {
				args := strings.Fields(local.Replace(b.fill(line)))[1:]
				args[slices.IndexFunc(args, func(a string) bool { return strings.HasPrefix(a, "s3://") })] += b.options()
				b.Run(exitcode.OK, args...)
			}
			if s != readOnly {
				b.checkSame(b.stored())
			}
		})
	}
}

func TestListAndWriteComparesByListing(t *testing.T) {
	t.Parallel()
	b := newBench(t, listAndWrite)
	b.addLarge("a")
	b.expect(result{copied: 11})
	b.expect(result{skipped: 11})
	b.shiftUploads(0) // Only now, because a later upload time voids the record of a copy.
	b.forget()
	b.expect(result{skipped: 11, denied: client.Denied{ListedChecksum: 11}})

	// Changes that keep the size, made as the upload ended.
	b.Write("d/0", "changed 0")
	b.addLarge("b")
	b.forget()
	b.expect(result{copied: 2, skipped: 9, denied: client.Denied{ListedChecksum: 9}})

	b.shiftUploads(time.Hour)
	b.forget()
	b.expect(result{skipped: 11, denied: client.Denied{ListedChecksum: 11}})
	b.expect(result{skipped: 11, denied: client.Denied{ListedTime: 11}}, "--compare", "mtime")
	out, errs := b.Run(exitcode.OK, "import", b.Src, b.url("p/"), "--yes", "--compare", "mtime")
	output.Contains(t, "the report", out+errs, "weaker checks", "size and time", "11 objects", "s3:GetObject", "--set compare=checksum")
	out, _ = b.Run(exitcode.OK, "copy", b.Src, b.url("p/"), "--dry-run")
	if strings.Contains(out, "comparison failed") {
		t.Errorf("the dry run printed %q, want no failed comparison", out)
	}

	// The times hide these changes, as they do after a slow upload, so only the content shows them.
	b.Write("d/1", "changed 1")
	b.addLarge("c")
	b.forget()
	out, errs = b.Run(exitcode.OK, "copy", b.Src, b.url("p/"), "--dry-run")
	output.Contains(t, "the dry run", out+errs, "the content differs")
	b.expect(result{copied: 2, skipped: 9, denied: client.Denied{ListedChecksum: 9}})
}

// No common part size gives this object's ETag, so the comparison has to try the job's own.
func TestListAndWriteWithAnUnusualPartSize(t *testing.T) {
	t.Parallel()
	b := newBench(t, listAndWrite)
	b.addLarge("a")
	args := []string{"copy", b.Src, b.url("p/"), "--set", "multipart.threshold=5MiB", "--set", "multipart.part_size=5632KiB"}
	b.expectOf(result{copied: 11}, args...)
	b.forget()
	b.expectOf(result{skipped: 11, denied: client.Denied{ListedChecksum: 11}}, args...)
}

func TestListAndWriteWithNamedKeys(t *testing.T) {
	t.Parallel()
	b := newBench(t, listAndWrite)
	skipped := func(n int64) result { return result{skipped: n, denied: client.Denied{ListedChecksum: n}} }
	one := []string{"copy", filepath.Join(b.Src, "d/0"), b.url("p/")}
	b.expectOf(result{copied: 1}, one...)
	b.expectOf(result{copied: 2}, "copy", b.Src, b.url("p/"), "--files-from", b.keyList("d/1", "d/2"))
	b.expectOf(skipped(1), append(one, "--compare", "checksum")...)
	b.expectOf(skipped(2), "copy", b.Src, b.url("p/"), "--files-from", b.keyList("d/1", "d/2"), "--compare", "checksum")
}

func TestTemporaryDenialWeakensOnlyItsObject(t *testing.T) {
	t.Parallel()
	b := newBench(t, fullDestination)
	b.expect(result{copied: 10})
	b.shiftUploads(time.Hour)
	once := deny(s3op.HeadObject)
	once.Times = 1
	b.proxy.Add(once)
	b.expect(result{skipped: 10, denied: client.Denied{ListedChecksum: 1}})
}

func TestUnreadableObjectsAreNeitherOverwrittenNorDeleted(t *testing.T) {
	t.Parallel()
	b := newBench(t, fullDestination)
	b.expect(result{copied: 10})
	b.shiftUploads(-time.Hour)
	b.proxy.Add(deny(s3op.HeadObject, s3op.GetObject))
	b.Write("d/0", "a longer text")
	b.expectOf(result{skipped: 1}, "copy", b.Src, b.url("p/"), "--compare", "missing", "--files-from", b.keyList("d/0"))
	for _, flags := range [][]string{{"--update"}, {"--backup-dir", "old"}} {
		out, errs := b.Run(exitcode.Fatal, append([]string{"copy", b.Src, b.url("p/")}, flags...)...)
		output.Contains(t, flags[0], out+errs, "stat needs s3:GetObject")
	}
	if err := os.Remove(filepath.Join(b.Src, "d/0")); err != nil {
		t.Fatal(err)
	}
	b.shiftUploads(time.Hour)
	out, errs := b.Run(exitcode.Failed, "sync", b.Src, b.url("p/"), "--yes", "--set", anyShare)
	output.Contains(t, "sync", out+errs, "stat needs s3:GetObject")
	if got, err := os.ReadFile(filepath.Join(b.stored(), "d/0")); string(got) != "content 0" {
		t.Errorf("the unreadable object holds %q (error: %v), want its first content", got, err)
	}
}

// We believe that Amazon S3 requires s3:GetObject for a write with If-Match; versitygw does not.
func TestOverwriteWhereIfMatchNeedsReading(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"d/0", "large"} {
		b := newBench(t, listAndWrite)
		b.addLarge("a")
		b.expect(result{copied: 11})
		behind, err := url.Parse(b.proxy.URL)
		if err != nil {
			t.Fatal(err)
		}
		forward := httputil.NewSingleHostReverseProxy(behind)
		strict := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("If-Match") != "" {
				http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
				return
			}
			forward.ServeHTTP(w, r)
		}))
		t.Cleanup(strict.Close)
		b.proxy.URL = strict.URL
		b.Write(name, strings.Repeat("b", map[string]int{"d/0": 3, "large": 7 << 20}[name]))
		b.expect(result{copied: 1, skipped: 10}, "--compare", "size")
		if n := b.proxy.Count(s3op.CreateMultipartUpload); n > 2 {
			t.Errorf("%d uploads were started, want at most one for each version", n)
		}
	}
}

func TestWriteOnly(t *testing.T) {
	t.Parallel()
	b := newBench(t, writeOnly)
	b.addLarge("a")
	_, errs := b.Run(exitcode.Fatal, "copy", b.Src, b.url("p/"))
	output.Contains(t, "the error", errs, "list needs s3:ListBucket", "compare=always")
	_, errs = b.Run(exitcode.Fatal, "sync", b.Src, b.url("p/"), "--compare", "always", "--yes")
	output.Contains(t, "the error of sync", errs, "list needs s3:ListBucket", "a job that deletes")
	b.Run(exitcode.Fatal, "check", b.Src, b.url("p/"))
	b.Run(exitcode.OK, "copy", b.Src, b.url("p/"), "--compare", "always", "--dry-run")
	if n := b.proxy.Count(s3op.PutObject); n != 0 {
		t.Fatalf("%d objects were written before the first real copy, want 0", n)
	}

	all := result{copied: 11, denied: client.Denied{Unlisted: 11}}
	b.expect(all, "--compare", "always")
	b.Write("d/0", "changed 0")
	b.expect(all, "--compare", "always")
	if puts, heads := b.proxy.Count(s3op.PutObject), b.proxy.Count(s3op.HeadObject); puts != 20 || heads != 0 {
		t.Errorf("two passes sent %d PUT and %d HEAD requests, want 20 and 0", puts, heads)
	}
	one := result{copied: 1, denied: client.Denied{Unlisted: 1}}
	b.expectOf(one, "copy", filepath.Join(b.Src, "d/0"), b.url("p/"), "--compare", "always")
	b.expectOf(one, "copy", b.Src, b.url("p/"), "--compare", "always", "--files-from", b.keyList("d/1"))

	out, errs := b.Run(exitcode.OK, "import", b.Src, b.url("p/"), "--compare", "always", "--yes")
	output.Contains(t, "the report", out+errs, "upload verified  11 of 11", "not applicable: the destination denied listing", "response only")
}

func TestKilledUploadStartsOver(t *testing.T) {
	t.Parallel()
	for s, compare := range map[section]string{writeOnly: "always", listAndWrite: "default"} {
		b := newBench(t, s)
		b.addLarge("a")
		release := make(chan struct{})
		b.proxy.Add(faults.Rule{Ops: []s3op.Operation{s3op.UploadPart}, Fault: faults.Fault{Until: release}})
		args := slices.Concat([]string{"import", b.Src, b.url("p/"), "--compare", compare, "--yes"}, inParts)
		b.killDuring(s3op.UploadPart, args...)
		close(release)
		b.Run(exitcode.OK, args...)
		b.checkSame(b.stored())
		if b.proxy.Count(s3op.ListParts) == 0 {
			t.Errorf("%s: the second run did not try to resume the upload", s.heading)
		}
	}
}

func TestWriteOnlyInACluster(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	// The node reads its own environment concurrently, so the user gets another one.
	user := treetest.NewBench(t)
	user.Env["BRIGADE_DATA"] = n.Data
	b := restrict(t, user, writeOnly)
	b.proxy.Add(faults.Rule{Key: "p/d/3", Fault: faults.Fault{Status: http.StatusBadRequest, Code: "InvalidRequest"}})
	add := []string{"ctl", "add", b.Src, b.url("p/"), "--id", "drop", "--set", "compare=always"}
	_, errs := b.Run(exitcode.Fatal, add...)
	output.Contains(t, "ctl add", errs, "denies listing", "--yes")
	b.Run(exitcode.OK, append(add, "--yes")...)
	n.Reaches("drop", fsm.Failed)
	b.proxy.Clear()
	b.Run(exitcode.OK, "ctl", "retry", "drop")
	n.Reaches("drop", fsm.Succeeded)
	b.checkSame(b.stored())
	out, _ := b.Run(exitcode.OK, "ctl", "report", "drop")
	output.Contains(t, "ctl report", out, "response only", "10 objects")
	for _, name := range []string{"report.jsonl", "report.html"} {
		file := filepath.Join(b.Dir, name)
		b.Run(exitcode.OK, "ctl", "report", "drop", "-o", file)
		out, _ = b.Run(exitcode.OK, "verify-report", file)
		output.Contains(t, "verify-report "+name, out, "weaker checks", "response only")
	}
	page, err := os.ReadFile(filepath.Join(b.Dir, "report.html"))
	if err != nil {
		t.Fatal(err)
	}
	output.Contains(t, "the HTML report", string(page), "Weaker checks", "listing was denied")
}

func TestReadOnlySource(t *testing.T) {
	t.Parallel()
	b := newBench(t, readOnly)
	b.Write("empty", "")
	b.upload()
	_, errs := b.Run(exitcode.Fatal, "copy", b.url("p/"), b.Dst)
	output.Contains(t, "the error", errs, "list needs s3:ListBucket", "--files-from")
	for _, key := range []string{"d/0", "empty"} {
		b.expectOf(result{copied: 1}, "copy", b.url("p/"+key), filepath.Join(b.Dir, "single")+"/")
	}
	keys := []string{"empty"}
	for _, digit := range "0123456789" {
		keys = append(keys, "d/"+string(digit))
	}
	list := b.keyList(keys...)
	b.Run(exitcode.OK, "copy", b.url("p/"), b.Dst, "--files-from", list, "--dry-run")
	b.expectOf(result{copied: 11}, "copy", b.url("p/"), b.Dst, "--files-from", list)
	b.expectOf(result{skipped: 11}, "import", b.url("p"), b.Dst, "--set", "filter.keys_from="+list, "--yes")
	b.checkSame(b.Dst)

	b.proxy.Add(faults.Rule{Key: "p/d/4", Fault: deny().Fault})
	out, errs := b.Run(exitcode.Failed, "copy", b.url("p/"), b.Dst, "--files-from", list)
	output.Contains(t, "a denied key", out+errs, "stat needs s3:GetObject")
}

func TestPrefixWithoutTrailingSlash(t *testing.T) {
	t.Parallel()
	b := newBench(t, fullSource)
	_, errs := b.Run(exitcode.Fatal, "copy", b.url("p"), b.Dst)
	output.Contains(t, "an empty prefix", errs, `end it with "/"`)
	b.upload()
	_, errs = b.Run(exitcode.Fatal, "sync", b.url("p"), b.Dst, "--yes")
	output.Contains(t, "sync", errs, `end it with "/"`)
	b.expectOf(result{copied: 10}, "copy", b.url("p"), b.Dst)
	b.checkSame(b.Dst)
}

func TestDeniedWriteNamesThePermissionForTags(t *testing.T) {
	t.Parallel()
	from, to := newBench(t, fullSource), newBench(t, fullDestination)
	from.upload()
	from.server.Tag(t, from.bucket, "p/d/0", "team", "a")
	to.Env["BRIGADE_SRC_ACCESS_KEY"], to.Env["BRIGADE_SRC_SECRET_KEY"] = from.server.AccessKey, from.server.SecretKey
	out, errs := to.Run(exitcode.Fatal, "copy", from.url("p/d/0"), to.url("p/"), "--set", "preserve.tags=true")
	output.Contains(t, "the error", out+errs, "put needs s3:PutObject, and s3:PutObjectTagging to set tags")
}

func TestDeniedWriteNamesThePermissionsForURLOptions(t *testing.T) {
	t.Parallel()
	b := newBench(t, fullDestination)
	b.proxy.Add(deny(s3op.PutObject))
	out, errs := b.Run(exitcode.Fatal, "copy", b.Src, b.url("p/")+"&acl=private&sse=aws:kms")
	output.Contains(t, "the error", out+errs, "s3:PutObjectAcl to set the ACL", "kms:GenerateDataKey")
}
