//go:build integration

package localcmd_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// checkKeys checks the keys that ls prints for a directory, which are separated by spaces in want.
func checkKeys(b *treetest.Bench, dir, want string) {
	b.T.Helper()
	if stdout, _ := b.Run(exitcode.OK, "ls", dir); strings.Join(strings.Fields(stdout), " ") != want {
		b.T.Errorf("%s holds %q, want %s", dir, strings.Fields(stdout), want)
	}
}

func TestCopyToRenamesOneObject(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.App.Stores = job.Providers() // The bench's destination would hide the permissions.
	src, dst := filepath.Join(b.Src, "d", "1"), filepath.Join(b.Dst, "new", "name")
	first := b.Document(exitcode.OK, "copyto", src, dst)
	if again := b.Document(exitcode.OK, "copyto", src, dst); first.Objects.Copied != 1 || again.Objects.Skipped != 1 {
		t.Errorf("copyto counted %+v and then %+v, want one copied and then one skipped", first.Objects, again.Objects)
	}
	if info, err := os.Stat(dst); err != nil || info.Mode().Perm() != 0o600 && runtime.GOOS != "windows" {
		t.Errorf("the copy is %v, %v, want the source's mode 0600", info, err)
	}
	b.Run(exitcode.OK, "copyto", dst, dst+".bak") // within one directory
	b.Write("d/2", "another size")                // The two files may have the same time.
	b.Run(exitcode.OK, "copyto", filepath.Join(b.Src, "d", "2"), dst)
	for file, want := range map[string]string{dst: "another size", dst + ".bak": "content 1"} {
		if stdout, _ := b.Run(exitcode.OK, "cat", file); stdout != want {
			t.Errorf("cat %s printed %q, want %q", file, stdout, want)
		}
	}

	b.Run(exitcode.Usage, "copyto", dst, dst)
	b.Run(exitcode.Usage, "copyto", src, b.Dst+"/")
	b.Run(exitcode.Fatal, "copyto", filepath.Dir(src), dst+".dir")
	b.Run(exitcode.Fatal, "cat", b.Src)
	checkKeys(b, b.Dst, "new/name new/name.bak")
}

// smallTree returns a bench and a directory of four objects.
func smallTree(t *testing.T) (*treetest.Bench, string) {
	b := treetest.NewBench(t)
	for _, key := range []string{"a.log", "b.txt", "tmp/c", "x/tmp/d"} {
		b.Write("t/"+key, key)
	}
	return b, filepath.Join(b.Src, "t")
}

func TestRemoveKeepsItsLimits(t *testing.T) {
	t.Parallel()
	b, dir := smallTree(t)
	b.Run(exitcode.Fatal, "rm", dir)
	b.Run(exitcode.Failed, "rm", "-r", dir, "--yes")
	b.Run(exitcode.Usage, "rm", dir, "--min-age", "90d", "--min-age=0s", "--max-delete", "9")
	b.Run(exitcode.Usage, "rm", "-r", dir, "--set", "delete.trash=.trash", "--max-delete", "9")
	b.Run(exitcode.Failed, "rm", "-r", dir, "--max-delete", "3")
	stdout, _ := b.Run(exitcode.OK, "rm", dir, "--include", "*.log", "-n", "--max-delete", "9")
	output.Contains(t, "the dry run", stdout, "would delete a.log\n1 object")
	checkKeys(b, dir, "a.log b.txt tmp/c x/tmp/d")

	b.Run(exitcode.OK, "rm", filepath.Join(dir, "b.txt"))
	_, stderr := b.Run(exitcode.Failed, "rm", dir, "--include", "*.log")
	command, _, _ := strings.Cut(stderr, "\nbrigade: ")
	b.Run(exitcode.OK, printedCommand(t, command)...)
	checkKeys(b, dir, "tmp/c x/tmp/d")

	// rclone's pattern also protects x/tmp/d.
	_, stderr = b.Run(exitcode.OK, "rm", dir, "--exclude", "tmp/**", "--max-delete", "9")
	output.Contains(t, "the warning", stderr, "--patterns")
	checkKeys(b, dir, "tmp/c x/tmp/d")
}

func TestRemoveDeletesOnlyWhatTheUserHasSeen(t *testing.T) {
	t.Parallel()
	b, dir := smallTree(t)
	onTerminal(b, strings.NewReader("n\n"))
	b.Run(exitcode.OK, "rm", "-r", dir)
	onTerminal(b, strings.NewReader("y\n"))
	b.Run(exitcode.Failed, "rm", "-r", dir, "--max-delete", "3") // A chosen limit is final.
	checkKeys(b, dir, "a.log b.txt tmp/c x/tmp/d")

	answer := strings.NewReader("y\n")
	onTerminal(b, readerFunc(func(p []byte) (int, error) {
		b.Write("t/late", "")
		b.Write("t/b.txt", "rewritten")
		return answer.Read(p)
	}))
	_, stderr := b.Run(exitcode.Failed, "rm", "-r", dir)
	output.Contains(t, "the question", stderr, "  x/tmp/d\nthis exceeds the default limits")
	checkKeys(b, dir, "b.txt late")
}

func TestSyncAsksAboutAListThatExceedsTheDefaultLimits(t *testing.T) {
	t.Parallel()
	b, _ := stale(t)
	for _, test := range []struct {
		answer, flags string
		code          int
		asks          bool
	}{
		{"n", "", exitcode.Failed, true},
		{"y", "--yes", exitcode.Failed, false},
		{"y", "--max-delete=1", exitcode.Failed, false},
		{"y", "", exitcode.OK, true},
	} {
		onTerminal(b, strings.NewReader(test.answer+"\n"))
		_, stderr := b.Run(test.code, append(strings.Fields("sync "+test.flags), b.Src, b.Dst)...)
		_, err := os.Stat(filepath.Join(b.Dst, "old", "x"))
		if asked := strings.Count(stderr, "[y/N]") == 1; asked != test.asks || (err != nil) != (test.code == exitcode.OK) {
			t.Errorf("%+v left old/x with %v, and printed:\n%s", test, err, stderr)
		}
	}
}

func TestCheckOneWayIgnoresOnlyExtraObjects(t *testing.T) {
	t.Parallel()
	b, _ := stale(t)
	b.Run(exitcode.Differs, "check", b.Src, b.Dst)
	b.Run(exitcode.OK, "check", b.Src, b.Dst, "--one-way")
	b.Write("missing", "x")
	b.Run(exitcode.Differs, "check", b.Src, b.Dst, "--one-way")
	b.Run(exitcode.OK, "check", b.Src, b.Dst, "--one-way", "--repair")
}
