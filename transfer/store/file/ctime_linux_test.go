package file

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"testing/fstest"
)

func TestAttributeOptions(t *testing.T) {
	got := attributeOptions("ro,vers=4.1,rsize=65536,noacl,hard,sec=sys,clientaddr=127.0.0.2,nouser_xattr,uid=7")
	if want := []string{"vers=4.1", "noacl", "sec=sys", "nouser_xattr", "uid=7"}; !slices.Equal(got, want) {
		t.Errorf("attributeOptions() = %q, want %q", got, want)
	}
}

func TestUpdatesCtime(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "f"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for name, c := range map[string]struct {
		change func(int) error
		want   bool
	}{
		"chmod":   {func(int) error { return f.Chmod(0o600) }, true},
		"nothing": {func(int) error { return nil }, false},
		"refused": {func(int) error { return errors.Join(f.Chmod(0o600), errors.ErrUnsupported) }, false},
	} {
		if got := updatesCtime(f, c.change); got != c.want {
			t.Errorf("%s: updatesCtime() = %t, want %t", name, got, c.want)
		}
	}
}

func TestTracksOnlyPreciseCtimesOnTheDeviceOfTheRoot(t *testing.T) {
	file := func(sys syscall.Stat_t) fs.FileInfo {
		info, err := fstest.MapFS{"file": {Sys: &sys}}.Stat("file")
		must(t, err)
		return info
	}
	precise := syscall.Timespec{Sec: 1, Nsec: 1}
	root := &heldDir{dirID: dirID{info: file(syscall.Stat_t{Dev: 1})}}
	for name, c := range map[string]struct {
		sys  syscall.Stat_t
		want bool
	}{
		"precise":       {syscall.Stat_t{Dev: 1, Ctim: precise}, true},
		"whole seconds": {syscall.Stat_t{Dev: 1, Ctim: syscall.Timespec{Sec: 1}}, false},
		"another mount": {syscall.Stat_t{Dev: 2, Ctim: precise}, false},
	} {
		if got := root.tracks(file(c.sys)); got != c.want {
			t.Errorf("%s: tracks() = %t, want %t", name, got, c.want)
		}
	}
}
