//go:build integration

package file

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// caseless mounts a file system that takes names for one that differ in case, and shows them in small letters. It needs root,
// ntfs-3g and FUSE.
func caseless(t *testing.T) string {
	t.Helper()
	needs.Root(t, "mounting a file system needs root")
	needs.Tool(t, "losetup", "mount")
	for _, tool := range []string{"mkntfs", "lowntfs-3g"} {
		needs.Tool(t, tool, "ntfs-3g")
	}
	dir := t.TempDir()
	image, point := filepath.Join(dir, "image"), filepath.Join(dir, "point")
	must(t, os.WriteFile(image, nil, 0o600))
	must(t, os.Truncate(image, 32<<20))
	must(t, os.Mkdir(point, 0o755))
	run := func(args ...string) string {
		out, err := exec.Command(args[0], args[1:]...).CombinedOutput()
		if err != nil {
			t.Fatalf("command %q failed: %v\n%s", args, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	run("mkntfs", "-q", "-F", "-f", image)
	device := run("losetup", "-f", "--show", image)
	t.Cleanup(func() { run("losetup", "-d", device) })
	run("lowntfs-3g", "-o", "ignore_case", device, point)
	t.Cleanup(func() { run("umount", point) })
	return point
}

// TestCaselessDestination: of two objects whose names the destination takes for one the second fails, in one run and in the next, and
// the first keeps its content. It is the same for folders.
func TestCaselessDestination(t *testing.T) {
	point := caseless(t)
	dst := open(t, point, store.RoleDestination)
	put := func(dst *disk, key string, absent bool) error {
		_, err := dst.Put(t.Context(), key, body(key), store.PutOptions{Condition: store.Condition{Absent: absent}})
		return err
	}
	must(t, put(dst, "Photo.JPG", true))
	must(t, put(dst, "Docs/a", true))
	for _, key := range []string{"photo.jpg", "PHOTO.jpg", "docs/b", "Docs/A"} {
		err := put(dst, key, true)
		wantClass(t, key, err, store.Permanent)
		if err != nil && !strings.Contains(err.Error(), "differs only in case from") {
			t.Errorf("%s: error = %v, want \"differs only in case from\"", key, err)
		}
		wantClass(t, key, put(dst, key, false), store.Permanent)
		_, err = dst.Stat(t.Context(), key)
		wantClass(t, "stat "+key, err, store.NotFound)
	}
	for _, key := range []string{"Photo.JPG", "Docs/a"} {
		_, err := dst.Stat(t.Context(), key)
		must(t, err)
		got, err := os.ReadFile(filepath.Join(point, key))
		must(t, err)
		if string(got) != key {
			t.Errorf("content of %s = %q, want its own key", key, got)
		}
	}
	must(t, dst.Close())
	// The next run knows the names only as they are shown.
	again := open(t, point, store.RoleDestination)
	must(t, put(again, "Photo.JPG", false))
	wantClass(t, "photo.jpg", put(again, "photo.jpg", false), store.Permanent)
	must(t, again.Close())
}
