//go:build integration

package localcmd_test

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job/plan"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// writeOld creates source files that were last modified a year ago.
func writeOld(t *testing.T, b *treetest.Bench, keys ...string) {
	t.Helper()
	old := time.Now().AddDate(-1, 0, 0)
	for _, key := range keys {
		b.Write(key, "old")
		mustSucceed(t, os.Chtimes(filepath.Join(b.Src, key), old, old))
	}
}

// copiesAsPlanned runs an import, first dry, and checks that both copy exactly the wanted keys.
func copiesAsPlanned(t *testing.T, b *treetest.Bench, flags string, want ...string) {
	t.Helper()
	copiesWithWarning(t, b, flags, "", want...)
}

// copiesWithWarning is copiesAsPlanned for a run that prints the given warning, or none if it is "".
func copiesWithWarning(t *testing.T, b *treetest.Bench, flags, warning string, want ...string) {
	t.Helper()
	args := append([]string{"import", b.Src, b.Dst}, strings.Fields(flags)...)
	out, errs := b.Run(exitcode.OK, append(args, "--dry-run", "--json")...)
	var dryRun plan.DryRun
	mustSucceed(t, json.Unmarshal([]byte(out), &dryRun))
	var planned []string
	for _, k := range dryRun.First {
		planned = append(planned, k.Key)
	}
	if !slices.Equal(planned, want) {
		t.Errorf("%s --dry-run would copy %q, want %q\n%s", flags, planned, want, errs)
	}
	out, errs = b.Run(exitcode.OK, append(args, "--json")...)
	if !strings.Contains(errs, warning) || warning == "" && errs != "" {
		t.Errorf("%s: stderr = %q, want %q", flags, errs, warning)
	}
	var d struct{ Objects struct{ Copied int64 } }
	mustSucceed(t, json.Unmarshal([]byte(out), &d))
	if d.Objects.Copied != int64(len(want)) {
		t.Errorf("%s copied %d objects, want %q", flags, d.Objects.Copied, want)
	}
}

func TestSinceCatchesUpAfterFullRun(t *testing.T) {
	t.Parallel()
	for _, between := range []string{"", "--include d/0", "--since 1s --include d/0", "--stop-after objects=1 --include d/* --compare always"} {
		t.Run(between, func(t *testing.T) {
			t.Parallel()
			b := treetest.NewBench(t)
			writeOld(t, b, "album/a", "../outside/file", "../outside/dir/deep/b")
			b.Run(exitcode.OK, "import", b.Src, b.Dst)
			b.Write("new", "new")
			mustSucceed(t,
				os.Rename(filepath.Join(b.Dir, "outside/file"), filepath.Join(b.Src, "file")),
				os.Rename(filepath.Join(b.Dir, "outside/dir"), filepath.Join(b.Src, "dir")),
				os.Rename(filepath.Join(b.Src, "album"), filepath.Join(b.Src, "renamed")))
			b.Write("renamed/added", "hides the rename in the directory's times")
			aged(t)
			warning := ""
			if between != "" {
				code := exitcode.OK
				if strings.Contains(between, "stop-after") {
					code, warning = exitcode.Fatal, "repeat the earlier run"
				}
				b.Run(code, append([]string{"import", b.Src, b.Dst}, strings.Fields(between)...)...)
			}
			copiesWithWarning(t, b, "--since 1ms", warning, "dir/deep/b", "file", "new", "renamed/a", "renamed/added")
		})
	}
}

func TestSinceLeavesOldFilesOut(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Src = filepath.Join(b.Dir, "archive")
	writeOld(t, b, "top", "busy/old", "album/old")
	copiesAsPlanned(t, b, "--since 24h")
	b.Write("new", "new")
	b.Write("busy/new", "new")
	copiesAsPlanned(t, b, "--since 24h", "busy/new", "new")

	mustSucceed(t, os.Rename(filepath.Join(b.Src, "album"), filepath.Join(b.Src, "renamed")))
	b.Write("renamed/new", "new")
	writeOld(t, b, "unpacked")
	copiesAsPlanned(t, b, "--since "+time.Now().AddDate(0, 0, -2).Format(time.DateOnly), "renamed/new")
	copiesAsPlanned(t, b, "--since 24h", "renamed/old", "unpacked")
	copiesAsPlanned(t, b, "--since 24h --restart")
}

func TestSinceTellsChmodFromArrival(t *testing.T) {
	t.Parallel()
	for _, upgraded := range []bool{false, true} {
		b := treetest.NewBench(t)
		b.Src = filepath.Join(b.Dir, "archive")
		writeOld(t, b, "top", "album/old", "album/replaced", "../outside")
		copiesAsPlanned(t, b, "--since 24h")
		chmodAll := func() {
			mustSucceed(t, filepath.WalkDir(b.Src, func(path string, _ fs.DirEntry, err error) error {
				return errors.Join(err, os.Chmod(path, 0o750))
			}))
		}
		if upgraded {
			removeSinceState(t, b)
		}
		chmodAll()
		b.Write("album/new", "new")
		copiesAsPlanned(t, b, "--since 24h", "album/new")

		mustSucceed(t, os.Rename(filepath.Join(b.Dir, "outside"), filepath.Join(b.Src, "album/moved")))
		writeOld(t, b, "album/replaced")
		chmodAll()
		copiesAsPlanned(t, b, "--since 24h", "album/moved", "album/replaced")
	}
}

// removeSinceState removes the files that release 0.5.0 did not keep in a job's state directory.
func removeSinceState(t *testing.T, b *treetest.Bench) {
	t.Helper()
	names, removed := []string{"baseline", "directories", "history.json"}, 0
	mustSucceed(t, filepath.WalkDir(b.Dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !slices.Contains(names, d.Name()) {
			return err
		}
		removed++
		return os.Remove(path)
	}))
	if removed != len(names) {
		t.Fatalf("removed %d files, want %q", removed, names)
	}
}

// Catching up widens what is copied, but not what is deleted.
func TestSinceDeletesOnlyWithinTheGivenTime(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Run(exitcode.OK, "import", b.Src, b.Dst)
	mustSucceed(t, os.Remove(filepath.Join(b.Src, "d/1")))
	aged(t)
	d := b.Document(exitcode.OK, "import", b.Src, b.Dst, "--since", "1ms", "--delete", "--set", "delete.max_share=100%")
	if d.Objects.Deleted != 0 {
		t.Errorf("deleted %d objects older than --since, want 0", d.Objects.Deleted)
	}
}

func TestSinceResumesInterruptedPass(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Run(exitcode.Fatal, "import", b.Src, b.Dst, "--since", "1m", "--stop-after", "objects=4")
	if d := b.Document(exitcode.OK, "import", b.Src, b.Dst, "--since", "30s"); d.Pass != 1 || d.Objects.Copied != 10 {
		t.Errorf("pass %d copied %d objects, want pass 1 to copy 10", d.Pass, d.Objects.Copied)
	}
}
