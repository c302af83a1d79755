//go:build integration

package localcmd_test

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	fakes3 "github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/transfer/request"
)

// wantOutput runs a command that must succeed, and checks everything that it prints.
func wantOutput(b *treetest.Bench, want string, args ...string) {
	b.T.Helper()
	if stdout, stderr := b.Run(exitcode.OK, args...); stdout+stderr != want {
		b.T.Errorf("brigade %q printed %q, want %q", args, stdout+stderr, want)
	}
}

// inBucket returns the location of a path in the bucket of startBucket.
func inBucket(bucket, path string) string { return strings.Replace(bucket, "/?", "/"+path+"?", 1) }

func TestIdleMoveIsQuiet(t *testing.T) {
	t.Parallel()
	b := sourceOf(t, "app.log", "app.log-1.gz")
	for range 2 {
		wantOutput(b, "", "move", b.Src, b.Dst, "--include", "*.gz", atOnce, "--quiet")
	}
	wantAtSource(b, "the moves", 1)
	stdout, _ := b.Run(exitcode.OK, "copy", b.Src, b.Dst, "--include", "*.gz", "--quiet")
	wantText(t, stdout, "nothing matched") // A copy does not use up its matches.
}

func TestEmptyListSelectsNothing(t *testing.T) {
	t.Parallel()
	b := sourceOf(t, "a", "b")
	b.App.In = strings.NewReader("a\n")
	wantOutput(b, "", "copy", b.Src, b.Dst, "--files-from", "-", "--quiet")
	b.Write("../dst/extra", "text")
	empty := filepath.Join(b.Dir, "empty")
	treetest.Rewrite(t, empty, "")
	for _, list := range []string{empty, "-"} {
		for _, line := range [][]string{
			{"copy", b.Src, b.Dst}, {"move", b.Src, b.Dst, atOnce}, {"rm", b.Src}, {"ls", b.Src},
			{"rm", "-r", b.Src, "--max-delete", "unlimited"}, {"sync", b.Src, b.Dst, "--patterns", "rclone"},
		} {
			b.App.In = strings.NewReader("\n# nothing\n")
			wantOutput(b, "", slices.Concat(line, []string{"--files-from", list, "--quiet"})...)
		}
	}
	stdout, _ := b.Run(exitcode.OK, "copy", b.Src, b.Dst, "--files-from", empty)
	wantText(t, stdout, "the list has no names")
	b.Document(exitcode.OK, "copy", b.Src, b.Dst, "--files-from", empty)
	b.Run(exitcode.OK, "copy", b.Src, b.Dst, "--files-from", empty, "--dry-run")
	b.Run(exitcode.NoTransfer, "copy", b.Src, b.Dst, "--files-from", empty, "--error-on-no-transfer")
	b.Run(exitcode.Fatal, "copy", b.Src+"-missing", b.Dst, "--files-from", empty)
	b.Run(exitcode.Fatal, "rm", filepath.Join(b.Src, "a"), "--files-from", empty)
	b.Run(exitcode.Usage, "sync", b.Src, b.Dst, "--files-from", empty) // as with any list
	b.Run(exitcode.Usage, "migrate", b.Src, b.Dst, "--files-from", empty, "--final", "--yes")
	b.Run(exitcode.Usage, "copy", b.Src, b.Dst, "--set", "filter.keys_from="+empty)
	checkKeys(b, b.Src, "a b")
	checkKeys(b, b.Dst, "a extra")
}

func TestEmptyListInACluster(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	wantOutput(n.Bench, "", "ctl", "add", n.Src, n.Dst, "-qy", "--id", "idle", "--files-from", "-")
	n.Reaches("idle", fsm.Succeeded)
	if got := filesIn(n.Dst); got != 0 {
		t.Errorf("the job copied %d files, want none", got)
	}
}

func TestWildcardWithoutAMatch(t *testing.T) {
	t.Parallel()
	b := sourceOf(t, "notes")
	bucket, _ := startBucket(t)
	wantOutput(b, "", "copy", b.Src, bucket, "--quiet")
	wantOutput(b, "", "copy", filepath.Join(b.Src, "n*"), b.Dst, "--quiet")
	b.Write("../dst/yesterday.gz", "text")
	pattern, inEmpty := filepath.Join(b.Src, "*.gz"), filepath.Join(t.TempDir(), "*")
	for source, shown := range map[string]string{pattern: pattern, inEmpty: inEmpty, inBucket(bucket, "*.gz"): "s3://bucket/*.gz"} {
		want := "nothing matches " + shown + "\n"
		wantOutput(b, want, "ls", source)
		if source == shown { // A local source.
			b.Run(exitcode.Fatal, "copy", source, b.Dst, "--quiet")
			b.Run(exitcode.Fatal, "copy", source, b.Dst, "--quiet", "--patterns", "rclone")
			continue
		}
		wantOutput(b, want, "copy", source, b.Dst, "--quiet")
		wantOutput(b, want, "copy", source, b.Dst, "--quiet", "--patterns", "rclone")
		stdout, _ := b.Run(exitcode.OK, "copy", source, b.Dst, "--json")
		wantText(t, stdout, `"succeeded"`)
	}
	stdout, _ := b.Run(exitcode.OK, "copy", filepath.Join(b.Src, "*"), b.Dst, "--include", "*.gz", "--quiet")
	wantText(t, stdout, "pattern matched no keys") // The wildcard has a match.
	_, stderr := b.Run(exitcode.Fatal, "copy", filepath.Join(b.Src, "missing", "*.gz"), b.Dst)
	if !strings.Contains(stderr, "does not exist") || strings.Contains(stderr, "not supported") {
		t.Errorf("copy from a missing directory printed %q, want only that it does not exist", stderr)
	}
}

func TestPurgeLiftsOnlyTheDefaultShare(t *testing.T) {
	t.Parallel()
	b := sourceOf(t, "day1/a", "day1/b", "day2/a")
	bucket, _ := startBucket(t)
	wantOutput(b, "", "copy", b.Src, bucket, "--quiet")
	_, stderr := b.Run(exitcode.Failed, "purge", bucket)
	wantText(t, stderr, "a bucket's root")
	for _, day := range []string{filepath.Join(b.Src, "day1"), inBucket(bucket, "day1")} {
		b.Run(exitcode.Failed, "rm", "-r", day)
		for _, limit := range []string{"--max-delete=1", "--max-delete=50%", "--set=delete.max=1", "--set=delete.max_share=1%"} {
			b.Run(exitcode.Failed, "purge", day, limit)
		}
		checkKeys(b, day, "a b")
		for range 2 {
			wantOutput(b, "", "purge", day, "--quiet")
		}
	}
	checkKeys(b, b.Src, "day2/a")
	checkKeys(b, bucket, "day2/a")
	wantOutput(b, "", "purge", inBucket(bucket, "day2"), "--set=delete.max=5", "--quiet")
	checkKeys(b, bucket, "")
}

// cutWriter passes on the first bytes of a response, and then drops the connection.
type cutWriter struct{ http.ResponseWriter }

func (w cutWriter) Write(p []byte) (int, error) {
	_, _ = w.ResponseWriter.Write(p[:2])
	_ = http.NewResponseController(w.ResponseWriter).Flush()
	panic(http.ErrAbortHandler)
}

func TestCatResumesAfterAnOutage(t *testing.T) {
	t.Parallel()
	b, server := sourceOf(t, "dump"), fakes3.New(fakes3.Habits{})
	var reads atomic.Int64
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && r.URL.Path == "/bucket/dump" {
			switch n := reads.Add(1); {
			case n == 1:
				w = cutWriter{w}
			case n <= request.MaxAttempts+1:
				w.WriteHeader(http.StatusBadGateway)
				return
			}
		}
		server.ServeHTTP(w, r)
	}))
	defer front.Close()
	bucket := "s3://bucket/?region=us-east-1&anonymous=true&endpoint=" + front.URL
	wantOutput(b, "", "copy", b.Src, bucket, "--quiet")
	reads.Store(0)
	wantOutput(b, "text", "cat", inBucket(bucket, "dump"), "--quiet")
	reads.Store(0)
	_, stderr := b.Run(exitcode.Fatal, "cat", inBucket(bucket, "dump"), "--patience", "1ms")
	wantText(t, stderr, "unavailable for 1ms")
	b.Run(exitcode.Usage, "cat", inBucket(bucket, "dump"), "--patience=-1s")
}

func TestNegativeStreamSize(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	for size, warns := range map[string]bool{"4": false, "-1": false, "-2": true} {
		b.App.In = strings.NewReader("text")
		_, stderr := b.Run(exitcode.OK, "rcat", filepath.Join(b.Dst, "dump"), "--size="+size, "--quiet")
		if strings.Contains(stderr, "not checked") != warns {
			t.Errorf("rcat --size=%s printed %q, want a warning: %v", size, stderr, warns)
		}
	}
}

func TestMoveReportsReplacedObjects(t *testing.T) {
	t.Parallel()
	b := sourceOf(t)
	night := func(dump string, flags ...string) string {
		b.Write("db.part", dump)
		line := []string{"moveto", filepath.Join(b.Src, "db.part"), filepath.Join(b.Src, "db.sql"), atOnce}
		stdout, stderr := b.Run(exitcode.OK, append(line, flags...)...)
		return stdout + stderr
	}
	if got := night("1", "--quiet") + night("22", "--quiet"); got != "" {
		t.Errorf("moveto --quiet printed %q, want nothing", got)
	}
	wantText(t, night("333"), ".brigade-replaced/ now keeps 2 objects (3 B)", "--overwrite")
	if got := night("4444", "--backup-dir", "old"); strings.Contains(got, "--overwrite") {
		t.Errorf("moveto --backup-dir advises --overwrite, which would not stop the backups:\n%s", got)
	}
}

func TestRemovalNamesAListWithoutAMatch(t *testing.T) {
	t.Parallel()
	b := sourceOf(t, "a", "b")
	b.Write("../list", "nas:bucket/a\n")
	args := []string{"rm", b.Src, "--files-from", filepath.Join(b.Dir, "list")}
	_, stderr := b.Run(exitcode.OK, args...)
	wantText(t, stderr, "no name in the list was found")
	wantOutput(b, "", append(args, "--quiet")...) // An earlier run may have deleted them.

	b.Write("../list", "a\nmissing\n")
	if _, stderr := b.Run(exitcode.OK, args...); strings.Contains(stderr, "no name") {
		t.Errorf("rm printed %q although it found a name, want no such note", stderr)
	}
}

func TestRepeatedWildcardWithoutAMatchFails(t *testing.T) {
	t.Parallel()
	b := sourceOf(t, "notes")
	pattern := filepath.Join(b.Src, "*.gz")
	for flag, want := range map[string]int{
		"--json": exitcode.Failed, "--set=require_match=false": exitcode.OK, "--max-age=1h": exitcode.OK,
	} {
		b.Run(want, "import", pattern, t.TempDir(), "--settle", flag)
	}
}
