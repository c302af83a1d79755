//go:build integration

package localcmd_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

func TestMigrateKeepsOwnersModesAndLinks(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.App.Stores = job.Providers()
	src := func(name string) string { return filepath.Join(b.Src, name) }
	must := func(errs ...error) {
		t.Helper()
		for _, err := range errs {
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	giveAway := func(name string) error {
		if os.Geteuid() != 0 {
			return nil
		}
		return os.Lchown(src(name), 4321, 4322)
	}
	must(os.WriteFile(src("tool"), []byte("x"), 0o600), giveAway("tool"), os.Chmod(src("tool"), 0o750|fs.ModeSetuid),
		os.Link(src("d/1"), src("twin")), os.Symlink("d/1", src("link")), giveAway("link"), os.Mkdir(src("empty"), 0o710))
	b.Run(exitcode.OK, migration(b)...)
	must(os.Chmod(src("d/2"), 0o604), giveAway("d/3"), giveAway("d"))
	if result := finish(b, exitcode.OK); strings.Contains(string(result.Job), `"leftovers"`) {
		t.Errorf("the migration left something behind: %s", result.Job)
	}
	for _, name := range []string{"tool", "twin", "link", "empty", "d", "d/2", "d/3"} {
		want, wantErr := os.Lstat(src(name))
		got, gotErr := os.Lstat(filepath.Join(b.Dst, name))
		must(wantErr, gotErr)
		w, g := want.Sys().(*syscall.Stat_t), got.Sys().(*syscall.Stat_t)
		if g.Mode != w.Mode || g.Uid != w.Uid || g.Gid != w.Gid || g.Nlink != w.Nlink || !got.ModTime().Equal(want.ModTime()) {
			t.Errorf("the copy of %s is %+v, want the mode, owner, links and time of %+v", name, g, w)
		}
	}

	changed := filepath.Join(b.Dst, "d", "2")
	must(os.Chmod(changed, 0o640))
	b.Run(exitcode.OK, migration(b)...)
	if info, err := os.Stat(changed); err != nil || info.Mode() != 0o640 {
		t.Errorf("a pass after the switch left %v (%v), want the application's mode 0640", info, err)
	}
}

func TestMigrateGivesNoPrivilegesToAFileThatItDidNotWrite(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.App.Stores = job.Providers()
	b.Run(exitcode.OK, migration(b)...)
	if err := os.Chmod(filepath.Join(b.Src, "d", "1"), 0o755|fs.ModeSetuid); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(b.Dst, "d", "1")
	was, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	b.Run(exitcode.OK, migration(b)...)
	if info, err := os.Stat(path); err != nil || info.Mode() != 0o755|fs.ModeSetuid || os.SameFile(was, info) {
		t.Errorf("the copy is %v (%v), want a new file with the setuid bit", info, err)
	}
}

func TestMigrateDeletesLinksButNotTheirTargets(t *testing.T) {
	t.Parallel()
	for _, flags := range [][]string{nil, {"--set", "delete.trash=trash/"}} {
		b := treetest.NewBench(t)
		b.App.Stores = job.Providers()
		links := map[string]string{"to-file": "d/1", "to-directory": "d", "dangling": "missing"}
		for name, target := range links {
			mustSucceed(t, os.Symlink(target, filepath.Join(b.Src, name)))
		}
		line := append([]string{"migrate", b.Src, b.Dst, "--yes"}, flags...)
		b.Run(exitcode.OK, line...)
		for name := range links {
			_, err := os.Readlink(filepath.Join(b.Dst, name))
			mustSucceed(t, err)
			removeFromSource(b, name)
		}
		b.Run(exitcode.OK, append(line, "--final", "-o", filepath.Join(b.Dir, "report.html"))...)
		for name := range links {
			if _, err := os.Lstat(filepath.Join(b.Dst, name)); err == nil {
				t.Errorf("migrate --final %v left the link %s, want it deleted", flags, name)
			}
		}
		_, err := os.Stat(filepath.Join(b.Dst, "d/1"))
		mustSucceed(t, err)
	}
}

func TestMigrateKeepsTheLinksOfTheDestination(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"keep", "skip", "follow"} {
		b := treetest.NewBench(t)
		b.App.Stores = job.Providers()
		mustSucceed(t, os.MkdirAll(b.Dst, 0o700))
		links := map[string]string{"to-file": "d/1", "to-directory": "d", "a-dangling": "missing"}
		for name, target := range links {
			mustSucceed(t, os.Symlink(target, filepath.Join(b.Dst, name)))
		}
		line := []string{"migrate", b.Src, b.Dst, "--yes", "--links=" + mode}
		b.Run(exitcode.OK, line...)
		b.Run(exitcode.OK, line...)
		b.Run(exitcode.OK, append(line, "--final", "-o", filepath.Join(b.Dir, "report.html"))...)
		for name, want := range links {
			if got, err := os.Readlink(filepath.Join(b.Dst, name)); got != want {
				t.Errorf("with --links=%s, Readlink(%q) = %q, %v, want %q", mode, name, got, err, want)
			}
		}
	}
}

func TestMigrateDeletesTheEmptyDirectoriesThatItCopied(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.App.Stores = job.Providers()
	for _, name := range []string{"filled", "kept", "removed/inner", "z"} {
		mustSucceed(t, os.MkdirAll(filepath.Join(b.Src, name), 0o700))
	}
	b.Run(exitcode.OK, "migrate", b.Src, b.Dst, "--yes")
	b.Write("filled/file", "text")
	removeFromSource(b, "removed/inner", "removed", "z")
	mustSucceed(t, os.Mkdir(filepath.Join(b.Dst, "lost+found"), 0o700))
	b.Run(exitcode.OK, "migrate", b.Src, b.Dst, "--yes", "--final", "-o", filepath.Join(b.Dir, "report.html"))
	for name, want := range map[string]bool{"filled/file": true, "kept": true, "lost+found": true, "removed": false, "z": false} {
		if _, err := os.Stat(filepath.Join(b.Dst, name)); (err == nil) != want {
			t.Errorf("Stat(%q) at the destination returned %v, want it to exist: %t", name, err, want)
		}
	}
}
