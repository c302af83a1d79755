//go:build linux || darwin

package dirfd

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func openPath(t *testing.T, path string) *Dir {
	t.Helper()
	root, err := os.OpenRoot(path)
	must(t, err)
	d, err := FromRoot(root)
	must(t, errors.Join(err, root.Close()))
	t.Cleanup(func() { _ = d.Close() })
	return d
}

// newTree returns a directory that has one entry of each common kind.
func newTree(t *testing.T) (d *Dir, path string) {
	t.Helper()
	path = t.TempDir()
	at := func(name string) string { return filepath.Join(path, name) }
	must(t, errors.Join(
		os.Mkdir(at("dir"), 0o700), os.Chmod(at("dir"), 0o750|fs.ModeSticky|fs.ModeSetgid),
		os.WriteFile(at("dir/inner"), nil, 0o600),
		os.WriteFile(at("file"), []byte("content"), 0o600), os.Chmod(at("file"), 0o700|fs.ModeSetuid),
		os.Symlink("file", at("to-file")), os.Symlink("dir", at("to-dir")), unix.Mkfifo(at("pipe"), 0o600),
	))
	return openPath(t, path), path
}

func TestLstatAgreesWithPackageOS(t *testing.T) {
	d, path := newTree(t)
	compare := func(d *Dir, path, name string) {
		got, err := d.Lstat(name)
		must(t, err)
		want, err := os.Lstat(filepath.Join(path, name))
		must(t, err)
		describe := func(i fs.FileInfo) []any { return []any{i.Name(), i.Size(), i.Mode(), i.IsDir(), i.ModTime()} }
		if !reflect.DeepEqual(describe(got), describe(want)) {
			t.Errorf("Lstat(%q) = %v, want %v", name, describe(got), describe(want))
		}
		if name != "null" && !reflect.DeepEqual(got.Sys(), want.Sys()) { // Other programs use the device.
			t.Errorf("Lstat(%q).Sys() = %+v, want %+v", name, got.Sys(), want.Sys())
		}
	}
	for _, name := range []string{"dir", "file", "to-file", "to-dir", "pipe"} {
		compare(d, path, name)
	}
	compare(openPath(t, "/dev"), "/dev", "null")
}

func TestOpenDirNamesTheKindOfAnotherEntry(t *testing.T) {
	d, _ := newTree(t)
	for name, want := range map[string]error{
		"dir": nil, "file": ErrNotDir, "pipe": ErrNotDir, "to-dir": ErrLink, "to-file": ErrLink, "none": fs.ErrNotExist,
	} {
		child, info, err := d.OpenDir(name)
		if !errors.Is(err, want) {
			t.Errorf("OpenDir(%q) error = %v, want %v", name, err, want)
		}
		if err != nil {
			continue
		}
		if _, err := child.Lstat("inner"); err != nil || !info.IsDir() {
			t.Errorf("OpenDir(%q) = %v, in which Lstat failed with %v; want the directory", name, info.Mode(), err)
		}
		must(t, child.Close())
	}
}

func TestNoCallFollowsALink(t *testing.T) {
	d, path := newTree(t)
	before, err := os.Stat(filepath.Join(path, "file"))
	must(t, err)
	if _, err := d.OpenFile("to-file", os.O_WRONLY|os.O_TRUNC, 0); !errors.Is(err, unix.ELOOP) {
		t.Errorf("OpenFile() error = %v for a link, want ELOOP", err)
	}
	if err := d.Chmod("to-file", 0o666); err == nil {
		t.Error("Chmod() succeeded for a link, want an error")
	}
	must(t, d.Chtimes("to-file", time.Unix(1, 0), time.Unix(1, 0)))
	must(t, d.Remove("to-file"))
	after, err := os.Stat(filepath.Join(path, "file"))
	must(t, err)
	if !reflect.DeepEqual(before.Sys(), after.Sys()) {
		t.Errorf("the link's target changed from %+v to %+v", before.Sys(), after.Sys())
	}
	for path, want := range map[string]error{"..": errNotName, "dir/../file": errNotName, "to-dir/inner": ErrLink, "dir/inner": nil} {
		if _, err := d.Lstat(path); !errors.Is(err, want) {
			t.Errorf("Lstat(%q) error = %v, want %v", path, err, want)
		}
		if err := d.Rename("file", path); !errors.Is(err, errNotName) {
			t.Errorf("Rename() to %q returned %v, want %v", path, err, errNotName)
		}
	}
}

func TestRemoveReportsTheErrorOfTheEntrysKind(t *testing.T) {
	d, _ := newTree(t)
	must(t, d.Mkdir("empty", 0o700))
	for name, want := range map[string]error{"file": nil, "empty": nil, "dir": unix.ENOTEMPTY, "none": fs.ErrNotExist} {
		if err := d.Remove(name); !errors.Is(err, want) {
			t.Errorf("Remove(%q) = %v, want %v", name, err, want)
		}
	}
}

func TestReadlinkReturnsALongTarget(t *testing.T) {
	d, _ := newTree(t)
	want := strings.Repeat("long/", 150)
	must(t, d.Symlink(want, "link"))
	if got, err := d.Readlink("link"); got != want || err != nil {
		t.Errorf("Readlink() = %q, %v, want %q", got, err, want)
	}
}

func TestCloseKeepsTheDescriptorForACallInFlight(t *testing.T) {
	d, _ := newTree(t)
	must(t, d.Control(func(fd int) error {
		must(t, errors.Join(d.Close(), d.Close()))
		if _, err := d.Lstat("file"); !errors.Is(err, fs.ErrClosed) {
			t.Errorf("Lstat() error = %v after Close, want %v", err, fs.ErrClosed)
		}
		return unix.Fstatat(fd, "file", new(unix.Stat_t), 0)
	}))
	if err := unix.Fstatat(d.fd, "file", new(unix.Stat_t), 0); err == nil {
		t.Error("the descriptor is still open after the last call, want it closed")
	}
}
