//go:build integration

package localcmd_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
)

// awaitDeletable waits until n extra objects are old enough for a pass to select them.
func awaitDeletable(b *treetest.Bench, n int64) {
	b.T.Helper()
	for end := time.Now().Add(treetest.Patience); ; time.Sleep(50 * time.Millisecond) {
		d := dryRun(b, "--delete").Delete
		if d.Objects+d.Kept == n {
			return
		}
		if time.Now().After(end) {
			b.T.Fatalf("a dry run selects %d objects, want %d", d.Objects+d.Kept, n)
		}
	}
}

// swapped returns a bench whose source has had the directory x replaced by a file, and the file y
// by a directory, since it was copied.
func swapped(t *testing.T) *treetest.Bench {
	t.Helper()
	b := treetest.NewBench(t)
	disks := b.App.Stores["file"]
	disks.Open = file.Open
	b.App.Stores = store.Registry{"file": disks}
	for _, name := range []string{"x/1", "x/sub/2", "x.txt", "y"} {
		b.Write(name, "old")
	}
	b.Run(exitcode.OK, "import", b.Src, b.Dst)
	if err := errors.Join(os.RemoveAll(filepath.Join(b.Src, "x")), os.Remove(filepath.Join(b.Src, "y"))); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"x", "y/1", "y/sub/2"} {
		b.Write(name, "new")
	}
	awaitDeletable(b, 3)
	return b
}

func TestSwapsConvergeInOnePass(t *testing.T) {
	t.Parallel()
	b := swapped(t)
	flags := append([]string{"--trash", "trash", "--set", "on_error=stop"}, deleteAll...)
	if p := dryRun(b, flags...); p.Objects.Copy != 3 || p.Delete.Objects != 3 || p.Delete.Refused != "" {
		t.Errorf("dry run = %+v, want 3 copies and 3 deletions", p)
	}
	b.Run(exitcode.OK, append([]string{"import", b.Src, b.Dst}, flags...)...)
	wantFiles(b, "new", "x", "y/1", "y/sub/2")
	wantFiles(b, "old", "x.txt", "trash/*/x/1", "trash/*/x/sub/2", "trash/*/y")
}

func TestSwapsObeyTheSafetyRules(t *testing.T) {
	t.Parallel()
	b := swapped(t)
	for _, c := range []struct {
		flags  []string
		reason string
	}{
		{[]string{"--delete"}, "delete.max_share"},
		{[]string{"--delete=plan", "--set", "delete.max_share=100%"}, "selected for deletion"},
		{append([]string{"--exclude", "x/su?"}, deleteAll...), "in a directory excluded by x/su?"},
	} {
		if p := dryRun(b, c.flags...); p.Delete.Refused == "" {
			t.Errorf("dry run with %q = %+v, want a refusal", c.flags, p.Delete)
		}
		out, _ := b.Run(exitcode.Failed, append([]string{"import", b.Src, b.Dst}, c.flags...)...)
		output.Contains(t, "report", out, c.reason)
		wantFiles(b, "old", "x/1", "x/sub/2", "y")
	}
}

func TestFileReplacesEmptyDirectories(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Write("x", "new")
	if err := os.MkdirAll(filepath.Join(b.Dst, "x", "a", "b"), 0o755); err != nil {
		t.Fatal(err)
	}
	b.Run(exitcode.Failed, "import", b.Src, b.Dst)
	b.Run(exitcode.OK, "import", b.Src, b.Dst, "--delete")
	wantFiles(b, "new", "x")
}

// The dry run makes the checks that precede a removal, so it lists what the pass deletes.
func TestDryRunKeepsWhatIsBehindASourceLink(t *testing.T) {
	t.Parallel()
	b := swapped(t)
	x := filepath.Join(b.Src, "x")
	if err := errors.Join(os.Remove(x), os.Symlink(b.Dir, x)); err != nil {
		needs.Lacks(t, "cannot create a symbolic link: %v", err)
	}
	if d := dryRun(b, deleteAll...).Delete; d.Objects != 1 || d.First[0].Key != "y" || d.Kept != 2 {
		t.Errorf("dry run = %+v, want y deleted and 2 objects kept", d)
	}
	b.Run(exitcode.OK, append([]string{"import", b.Src, b.Dst}, deleteAll...)...)
	wantFiles(b, "old", "x/1", "x/sub/2")
	wantFiles(b, "new", "y/1")
}

func TestContradictoryDeleteOptionsChooseTheSafeOne(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Write("stale", "old")
	b.Run(exitcode.OK, "import", b.Src, b.Dst)
	if err := os.Remove(filepath.Join(b.Src, "stale")); err != nil {
		t.Fatal(err)
	}
	awaitDeletable(b, 1)
	for _, c := range []struct {
		flags   []string
		warning string
	}{
		{[]string{"--delete", "--set", "delete.mode=plan"}, "using plan"},
		{[]string{"--set", "delete.mode=off", "--delete"}, "using off"},
		{[]string{"--delete=plan", "--set", "delete.mode=apply"}, "using plan"},
		{[]string{"--delete=plan", "--delete"}, "using plan"},
		{[]string{"--set", "delete.mode=plan", "--set", "delete.mode=apply"}, "using plan"},
		{[]string{"--delete=plan", "--trash", "trash"}, "nothing will be moved to the trash"},
		{[]string{"--delete=off", "--update=false", "--set", "update=true"}, "using true"},
		{[]string{"--delete=off", "--update=1", "--update=false"}, "using true"},
	} {
		args := slices.Concat([]string{"import", b.Src, b.Dst, "--quiet", "--set", "delete.max_share=100%"}, c.flags)
		_, warnings := b.Run(exitcode.OK, args...)
		output.Contains(t, "stderr", warnings, c.warning)
		wantFiles(b, "old", "stale")
	}
	path := filepath.Join(b.Dir, "job.yaml")
	text := "source: {url: '" + b.Src + "'}\ndestination: {url: '" + b.Dst + "'}\ndelete: {mode: plan, max_share: 100%}\n"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	out, warnings := b.Run(exitcode.OK, "import", path, "--delete")
	output.Contains(t, "stderr", warnings, "--delete overrides plan in the job file")
	output.Contains(t, "report", out, "1 object was deleted")
}

// A relative --since copies more after an earlier run, and the dry run must still agree with the
// real run about deletions.
func TestDryRunWithSinceListsWhatTheRunDeletes(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Write("recent", "recent")
	b.Write("old", "old")
	old := time.Now().Add(-2 * time.Minute)
	if err := os.Chtimes(filepath.Join(b.Src, "old"), old, old); err != nil {
		t.Fatal(err)
	}
	b.Run(exitcode.OK, "import", b.Src, b.Dst, "--since", "1h")
	if err := errors.Join(os.Remove(filepath.Join(b.Src, "old")), os.Remove(filepath.Join(b.Src, "recent"))); err != nil {
		t.Fatal(err)
	}
	awaitDeletable(b, 2)
	flags := append([]string{"--since", "100s"}, deleteAll...)
	if d := dryRun(b, flags...).Delete; d.Objects != 1 || d.First[0].Key != "recent" || d.Refused != "" {
		t.Errorf("dry run = %+v, want that only recent is deleted", d)
	}
	out, _ := b.Run(exitcode.OK, append([]string{"import", b.Src, b.Dst}, flags...)...)
	output.Contains(t, "report", out, "1 object was deleted")
	wantFiles(b, "old", "old")
}
