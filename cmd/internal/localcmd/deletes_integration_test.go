//go:build integration

package localcmd_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
)

// TestDelete takes a tree from the plan over a refusal to the deletion.
func TestDelete(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	for i := range 40 {
		b.Write(fmt.Sprintf("many/%d", i), "text")
	}
	b.Run(exitcode.OK, "import", b.Src, b.Dst)
	if err := os.Remove(filepath.Join(b.Src, "many", "7")); err != nil {
		t.Fatal(err)
	}
	stands := func(want bool) {
		t.Helper()
		if _, err := os.Lstat(filepath.Join(b.Dst, "many", "7")); (err == nil) != want {
			t.Errorf("it stands at the destination: %v, want %v", err == nil, want)
		}
	}
	output.Contains(t, "plan", planned(b), "delete.max_share", "many/7")
	stands(true)
	b.CheckReason(b.Document(exitcode.Failed, "import", b.Src, b.Dst, "--delete"), reasoncode.DeleteLimit)
	stands(true)
	out, _ := b.Run(exitcode.OK, "import", b.Src, b.Dst, "--delete", "--set", "delete.max_share=50%")
	output.Contains(t, "deletion", out, "1 object was deleted at the destination", "many/7")
	stands(false)
	b.CheckCopied()
}

// TestReportSaysWhyAnObjectWasKept: the failure of a removal is in no list of failed objects.
func TestReportSaysWhyAnObjectWasKept(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Write("file", "no folder")
	b.Run(exitcode.OK, "import", b.Src, b.Dst)
	if err := os.Remove(filepath.Join(b.Src, "d", "7")); err != nil {
		t.Fatal(err)
	}
	planned(b)
	out, _ := b.Run(exitcode.Failed, "import", b.Src, b.Dst, "--delete", "--set", "delete.max_share=50%", "--trash", "file")
	output.Contains(t, "report", out, "reasons for keeping them:\n  1  not deleted: save: left in place because it cannot be backed up to file/")
}

// TestDeleteFromEmptySource: a folder that is empty may be one where nothing is mounted.
func TestDeleteFromEmptySource(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Run(exitcode.OK, "import", b.Src, b.Dst)
	left, err := os.ReadDir(b.Dst)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range left {
		if err := os.RemoveAll(filepath.Join(b.Src, name.Name())); err != nil {
			t.Fatal(err)
		}
	}
	planned(b)
	out, _ := b.Run(exitcode.Failed, "import", b.Src, b.Dst, "--delete", "--set", "delete.max_share=100%")
	output.Contains(t, "report", out, "delete.allow_empty")
	if now, err := os.ReadDir(b.Dst); err != nil || len(now) != len(left) {
		t.Errorf("%d of %d names are left at the destination: %v", len(now), len(left), err)
	}
}

// TestDeleteIsRefused where a job does not look at all that the source has.
func TestDeleteIsRefused(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	for name, args := range map[string][]string{
		"a list":     {"--set", "filter.keys_from=" + filepath.Join(b.Dir, "keys")},
		"comparing":  {"--type", "verify"},
		"other mode": {"--delete=all"},
	} {
		t.Run(name, func(t *testing.T) {
			_, errs := b.Run(exitcode.Usage, append([]string{"import", b.Src, b.Dst, "--delete"}, args...)...)
			output.Contains(t, "refusal", errs, "delete")
		})
	}
}

// TestWrongSourceStaysRefused: what a wrong source has brought makes the share of the rest no smaller, however the next pass begins.
func TestWrongSourceStaysRefused(t *testing.T) {
	for name, between := range map[string][]string{"again": nil, "after a plan": {"--delete=plan"}, "after a pass without": {}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := treetest.NewBench(t)
			for i := range 300 {
				b.Write(fmt.Sprintf("wrong/%d", i), "text")
			}
			precious := filepath.Join(b.Dst, "precious")
			if err := errors.Join(os.MkdirAll(b.Dst, 0o755), os.WriteFile(precious, []byte("text"), 0o600)); err != nil {
				t.Fatal(err)
			}
			aged(t)
			b.Run(exitcode.OK, "import", b.Src, b.Dst, "--delete=plan")
			if between != nil {
				b.Run(exitcode.OK, append([]string{"import", b.Src, b.Dst}, between...)...)
			}
			out, _ := b.Run(exitcode.OK, "import", b.Src, b.Dst, "--delete", "--dry-run")
			output.Contains(t, "dry run", out, "the pass would delete nothing (1 object would be", "310 other objects would stay")
			b.Run(exitcode.OK, "import", b.Src, b.Dst, "--delete", "--exclude", "precious")
			for _, more := range [][]string{nil, nil, {"--set", "delete.max_share=2%"}, {"--restart"}} {
				out, _ := b.Run(exitcode.Failed, append([]string{"import", b.Src, b.Dst, "--delete", "--yes"}, more...)...)
				output.Contains(t, fmt.Sprintf("pass with %q", more), out, "nothing was deleted: 1 object would be deleted", " of 1 counted object;",
					"nothing was deleted: 1 object")
			}
			b.Run(exitcode.OK, "import", b.Src, b.Dst, "--delete", "--set", "delete.max_share=100%")
			if _, err := os.Lstat(precious); !os.IsNotExist(err) {
				t.Errorf("it stands there still, though all may go: %v", err)
			}
		})
	}
}

// TestCopiesMadeWithoutDelete: objects that plain passes copied count as held by the destination.
func TestCopiesMadeWithoutDelete(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	stray := filepath.Join(b.Dst, "stray")
	if err := errors.Join(os.MkdirAll(b.Dst, 0o755), os.WriteFile(stray, []byte("text"), 0o600)); err != nil {
		t.Fatal(err)
	}
	b.Run(exitcode.OK, "import", b.Src, b.Dst)
	awaitDeletable(b, 1)
	out, _ := b.Run(exitcode.Failed, "import", b.Src, b.Dst, "--delete")
	output.Contains(t, "pass", out, "nothing was deleted: 1 of 11 objects at the destination would be deleted")
	b.Run(exitcode.OK, "import", b.Src, b.Dst, "--delete", "--set", "delete.max_share=10%")
	if _, err := os.Lstat(stray); !os.IsNotExist(err) {
		t.Errorf("Lstat(stray) = %v, want that it does not exist", err)
	}
}

// TestDeleteSparesWhatADiskMayHold: a folder on which nothing is mounted is empty, and has not changed since files were copied from there.
func TestDeleteSparesWhatADiskMayHold(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	disks := b.App.Stores["file"]
	disks.Open = file.Open // with all that a disk can tell
	b.App.Stores = store.Registry{"file": disks}
	b.Write("vol/sub/1", "text")
	b.Run(exitcode.OK, "import", b.Src, b.Dst)
	aged(t)
	point, copied := filepath.Join(b.Src, "vol"), filepath.Join(b.Dst, "vol", "sub", "1")
	old := time.Now().Add(-24 * time.Hour)
	if err := errors.Join(os.RemoveAll(point), os.Mkdir(point, 0o755), os.Chtimes(point, old, old)); err != nil {
		t.Fatal(err)
	}
	b.Run(exitcode.OK, "import", b.Src, b.Dst, "--delete", "--set", "delete.max_share=100%")
	if _, err := os.Lstat(copied); err != nil {
		t.Fatal(err)
	}
	now := time.Now().Add(time.Second)
	if err := os.Chtimes(point, now, now); err != nil { // as if the files had been removed there
		t.Fatal(err)
	}
	b.Run(exitcode.OK, "import", b.Src, b.Dst, "--delete", "--set", "delete.max_share=100%")
	if _, err := os.Lstat(copied); !os.IsNotExist(err) {
		t.Errorf("it stands there still: %v", err)
	}
}
