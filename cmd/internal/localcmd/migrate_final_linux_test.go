//go:build integration

package localcmd_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

// A treeChange changes the tree that fillShare has made. It affects only its own directory, which
// is the argument.
type treeChange func(dir string) error

// onFile returns a change of the file f.
func onFile(change func(path string) error) treeChange {
	return func(dir string) error { return change(filepath.Join(dir, "f")) }
}

func setLabel(path string) error { return unix.Setxattr(path, "user.label", []byte("new"), 0) }

// addACL lets another user read a file with the mode 0644, and keeps that mode.
func addACL(path string) error {
	acl := binary.LittleEndian.AppendUint32(nil, 2)
	for _, e := range [][3]uint32{{0x01, 6}, {0x02, 4, uint32(os.Getuid())}, {0x04, 4}, {0x10, 4}, {0x20, 4}} {
		acl = binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(acl, e[0]|e[1]<<16), e[2])
	}
	return unix.Setxattr(path, xattr.AccessACL, acl, 0)
}

var shareTime = time.Unix(1_700_000_000, 0)

func writeShared(path, text string) error {
	return errors.Join(os.WriteFile(path, []byte(text), 0o644), os.Chtimes(path, shareTime, shareTime))
}

// contentChanges are the changes that every comparison of a migration looks for.
var contentChanges = map[string]treeChange{
	"content with the same size and time": onFile(func(path string) error { return writeShared(path, "TEXT") }),
	"content of another size":             onFile(func(path string) error { return writeShared(path, "more text") }),
	"replaced file": func(dir string) error {
		return errors.Join(writeShared(dir+"/new", "TEXT"), os.Rename(dir+"/new", dir+"/f"))
	},
	"changed attribute":          onFile(setLabel),
	"removed attribute":          onFile(func(path string) error { return unix.Removexattr(path, "user.label") }),
	"attribute of an empty file": func(dir string) error { return setLabel(dir + "/empty") },
	"attribute of a hard link":   func(dir string) error { return setLabel(dir + "/twin1") },
	"ACL":                        onFile(addACL),
	"link target": func(dir string) error {
		return errors.Join(os.Remove(dir+"/link"), os.Symlink("g", dir+"/link"))
	},
	"deleted file": onFile(os.Remove),
	"new file":     func(dir string) error { return writeShared(dir+"/new", "text") },
}

// inodeChanges are the other changes of files.
var inodeChanges = map[string]treeChange{
	"mode": onFile(func(path string) error { return os.Chmod(path, 0o600) }),
	"owner": onFile(func(path string) error {
		if os.Geteuid() != 0 {
			return os.Chmod(path, 0o640)
		}
		return os.Chown(path, 4321, 4322)
	}),
	"equal files become one": func(dir string) error {
		return errors.Join(os.Remove(dir+"/g"), os.Link(dir+"/f", dir+"/g"))
	},
}

// passChanges are the changes that only a pass looks for.
var passChanges = map[string]treeChange{
	"time":          onFile(func(path string) error { return os.Chtimes(path, shareTime, shareTime.Add(time.Hour)) }),
	"setuid bit":    onFile(func(path string) error { return os.Chmod(path, 0o644|fs.ModeSetuid) }),
	"new hard link": func(dir string) error { return os.Link(dir+"/f", dir+"/new") },
	"hard link becomes a file": func(dir string) error {
		return errors.Join(os.Remove(dir+"/twin2"), writeShared(dir+"/twin2", "twin"))
	},
	"mode of a directory":            func(dir string) error { return os.Chmod(dir, 0o750) },
	"mode of an empty directory":     func(dir string) error { return os.Chmod(dir+"/void", 0o750) },
	"mode of a directory in between": func(dir string) error { return os.Chmod(dir+"/a", 0o750) },
	"attribute of a directory":       setLabel,
	"time of a directory":            func(dir string) error { return os.Chtimes(dir, shareTime, shareTime) },
}

func allChanges() map[string]treeChange {
	all := maps.Clone(contentChanges)
	maps.Copy(all, inodeChanges)
	maps.Copy(all, passChanges)
	return all
}

// fillShare gives each change a directory of its own below root.
func fillShare(t *testing.T, root string, changes map[string]treeChange) {
	t.Helper()
	for name := range changes {
		dir := filepath.Join(root, name)
		mustSucceed(t, errors.Join(
			os.MkdirAll(dir+"/void", 0o755), os.MkdirAll(dir+"/a/b", 0o755), writeShared(dir+"/a/b/deep", "deep"),
			writeShared(dir+"/f", "text"), writeShared(dir+"/g", "text"), writeShared(dir+"/empty", ""),
			writeShared(dir+"/twin1", "twin"), os.Link(dir+"/twin1", dir+"/twin2"), os.Symlink("f", dir+"/link"),
		))
		for _, file := range []string{"/f", "/g"} {
			if err := unix.Setxattr(dir+file, "user.label", []byte("old"), 0); err != nil {
				needs.Lacks(t, "extended attributes in TMPDIR")
			}
		}
	}
}

func applyChanges(root string, changes map[string]treeChange) (err error) {
	for name, change := range changes {
		err = errors.Join(err, change(filepath.Join(root, name)))
	}
	return err
}

// awaitOldCtimes waits until a change would give any file a ctime that is clearly later than its
// present one.
func awaitOldCtimes(t *testing.T) {
	t.Helper()
	for began, tick := time.Now(), time.Tick(10*time.Millisecond); time.Since(began) < 50*time.Millisecond; {
		<-tick
	}
}

// migrateTwice copies the source, and runs the pass that finds the copies unchanged.
func migrateTwice(b *treetest.Bench, flags ...string) {
	b.T.Helper()
	b.App.Stores = job.Providers()
	b.Run(exitcode.OK, append(migration(b, flags...), "--yes")...)
	awaitOldCtimes(b.T)
	b.Run(exitcode.OK, append(migration(b, flags...), "--yes")...)
}

// describeTree returns everything that a migration preserves, for each entry below root.
func describeTree(t *testing.T, root string) map[string]string {
	t.Helper()
	entries, firstNames := map[string]string{}, map[uint64]string{}
	mustSucceed(t, filepath.Walk(root, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		name, sys := strings.TrimPrefix(path, root), info.Sys().(*syscall.Stat_t)
		if firstNames[sys.Ino] == "" {
			firstNames[sys.Ino] = name
		}
		if info.Mode()&fs.ModeSymlink != 0 {
			entries[name], err = os.Readlink(path)
			return err
		}
		var content []byte
		if !info.IsDir() {
			content, err = os.ReadFile(path)
		}
		attrs, attrsErr := xattr.OfLink(path).Read()
		entries[name] = fmt.Sprintf("%q %v %d:%d %v %q, same as %s",
			content, info.Mode(), sys.Uid, sys.Gid, info.ModTime(), attrs, firstNames[sys.Ino])
		return errors.Join(err, attrsErr)
	}))
	return entries
}

func checkEqualTrees(t *testing.T, src, dst string) {
	t.Helper()
	want, got := describeTree(t, src), describeTree(t, dst)
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if got[name] != want[name] {
			t.Errorf("the copy of %s is %s, want %s", name, got[name], want[name])
		}
	}
	if len(got) != len(want) {
		t.Errorf("the destination has %d entries, want %d", len(got), len(want))
	}
}

func TestLastPassCopiesEveryKindOfChange(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	fillShare(t, b.Src, allChanges())
	migrateTwice(b)
	mustSucceed(t, applyChanges(b.Src, allChanges()))
	finish(b, exitcode.OK)
	checkEqualTrees(t, b.Src, b.Dst)
}

func TestLastPassUndoesEveryKindOfChangeAtTheDestination(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	const overwrite = "--set=migration.keep_newer=false"
	fillShare(t, b.Src, allChanges())
	migrateTwice(b, overwrite)
	mustSucceed(t, applyChanges(b.Dst, allChanges()))
	finish(b, exitcode.OK, overwrite)
	checkEqualTrees(t, b.Src, b.Dst)
}

// beforeCheck is a standard error that calls a function when the check is announced.
type beforeCheck struct {
	io.Writer
	call func()
}

func (w beforeCheck) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte("checking the destination")) {
		w.call()
	}
	return w.Writer.Write(p)
}

// checkFindsChanges applies changes below root at the end of the last pass, and expects the check's
// report to name each of them.
func checkFindsChanges(b *treetest.Bench, root string, changes map[string]treeChange) {
	b.T.Helper()
	var err error
	b.App.Err = beforeCheck{b.App.Err, sync.OnceFunc(func() { err = applyChanges(root, changes) })}
	path := filepath.Join(b.Dir, "report.csv")
	b.Run(exitcode.Differs, append(migration(b), "--final", "--yes", "-o", path)...)
	report, readErr := os.ReadFile(path)
	mustSucceed(b.T, errors.Join(err, readErr))
	for name := range changes {
		isFinding := func(line string) bool {
			return strings.Contains(line, ","+name+"/") && !strings.Contains(line, ",skipped,")
		}
		if !slices.ContainsFunc(strings.Split(string(report), "\n"), isFinding) {
			b.T.Errorf("the check's report has no difference in %s/, want one", name)
		}
	}
}

func TestCheckFindsChangesDuringTheLastPass(t *testing.T) {
	t.Parallel()
	for kind, changes := range map[string]map[string]treeChange{"content": contentChanges, "inodes": inodeChanges} {
		for _, side := range []string{"src", "dst"} {
			t.Run(kind+" at "+side, func(t *testing.T) {
				t.Parallel()
				b := treetest.NewBench(t)
				fillShare(t, b.Src, changes)
				migrateTwice(b)
				checkFindsChanges(b, filepath.Join(b.Dir, side), changes)
			})
		}
	}
}

func TestLastPassAddsPropertiesThatEarlierPassesLeftOut(t *testing.T) {
	t.Parallel()
	for _, property := range []string{"xattrs", "owner", "hard_links"} {
		t.Run(property, func(t *testing.T) {
			t.Parallel()
			b := treetest.NewBench(t)
			fillShare(t, b.Src, inodeChanges)
			mustSucceed(t, applyChanges(b.Src, inodeChanges))
			migrateTwice(b, "--set", "preserve."+property+"=false")
			finish(b, exitcode.OK, "--set", "preserve."+property+"=true")
			checkEqualTrees(t, b.Src, b.Dst)
		})
	}
}
