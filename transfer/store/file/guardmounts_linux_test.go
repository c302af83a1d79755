//go:build integration

package file

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestProtectedFilesUnderOtherMounts: a folder in a protected one, a protected file and what holds both are mounted elsewhere as well.
func TestProtectedFilesUnderOtherMounts(t *testing.T) {
	needs.WithMounts(t, func(t *testing.T) {
		dir := store.ResolvePath(t.TempDir())
		open := func(path string, role store.Role, guard *store.Guard) (store.Destination, error) {
			return Open(t.Context(), store.Config{Location: store.Location{Scheme: "file", Path: filepath.Join(dir, path)}, Role: role, Guard: guard})
		}
		for _, name := range []string{"home/own/raft/snapshots/1/state", "home/own/token", "home/photo", "jobs/other"} {
			path := filepath.Join(dir, name)
			must(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(name), 0o600)))
		}
		must(t, errors.Join(
			os.Link(filepath.Join(dir, "home/own/raft/snapshots/1/state"), filepath.Join(dir, "jobs/hard")),
			os.Mkdir(filepath.Join(dir, "jobs/deep"), 0o755), os.Mkdir(filepath.Join(dir, "jobs/all"), 0o755), os.WriteFile(filepath.Join(dir, "jobs/one"), nil, 0o600),
		))
		for point, of := range map[string]string{"jobs/deep": "home/own/raft/snapshots", "jobs/all": "home", "jobs/one": "home/own/token"} {
			at := filepath.Join(dir, point)
			must(t, unix.Mount(filepath.Join(dir, of), at, "", unix.MS_BIND, ""))
			t.Cleanup(func() { must(t, unix.Unmount(at, unix.MNT_DETACH)) })
		}

		guard := &store.Guard{}
		guard.Protect(filepath.Join(dir, "home/own"))
		for _, path := range []string{
			"jobs/deep", "jobs/deep/1", "jobs/deep/1/state", "jobs/deep/new", "jobs/one", "jobs/all/own", "jobs/all/own/raft", "../../../../../../proc/self/root" + dir + "/jobs/deep",
		} {
			for _, role := range []store.Role{store.RoleSource, store.RoleDestination} {
				if _, err := open(path, role, guard); !errors.Is(err, store.ErrOwnState) {
					t.Errorf("open(%s) as %s: error = %v, want ErrOwnState", path, role, err)
				}
			}
		}
		d, err := open("jobs", store.RoleDestination, guard)
		must(t, err)
		for key, allowed := range map[string]bool{
			"other": true, "all/photo": true, "deep/1/state": false, "one": false, "hard": false, "all/own/token": false, "all/own/raft/snapshots/1/state": false,
		} {
			body, _, err := d.Open(t.Context(), key, store.OpenOptions{Length: -1})
			if err == nil {
				_ = body.Close()
			}
			if allowed != (err == nil) {
				t.Errorf("read of %s: %v", key, err)
			}
			if allowed || key == "hard" { // a write replaces that name, and leaves the protected file
				continue
			}
			if _, err := d.Put(t.Context(), key, store.Body{Bytes: []byte("x"), Size: 1}, store.PutOptions{}); !errors.Is(err, store.ErrOwnState) {
				t.Errorf("write of %s: %v", key, err)
			}
		}
	})
}

// TestProtectedFoldersWithoutMounts: where nothing tells what is mounted, a protected folder is still known by what it is, however deep a
// job goes in.
func TestProtectedFoldersWithoutMounts(t *testing.T) {
	needs.WithMounts(t, func(t *testing.T) {
		dir := store.ResolvePath(t.TempDir())
		must(t, errors.Join(os.MkdirAll(filepath.Join(dir, "home/own/raft/deep"), 0o755), os.Mkdir(filepath.Join(dir, "again"), 0o755)))
		at := filepath.Join(dir, "again")
		must(t, unix.Mount(filepath.Join(dir, "home"), at, "", unix.MS_BIND, ""))
		t.Cleanup(func() { must(t, unix.Unmount(at, unix.MNT_DETACH)) })
		must(t, unix.Mount("none", "/proc", "tmpfs", 0, "")) // as in a root without it
		guard := &store.Guard{}
		guard.Protect(filepath.Join(dir, "home/own"))
		for path, own := range map[string]bool{"again": false, "again/own": true, "again/own/raft/deep": true, "again/own/new": true} {
			err := guard.Refuse(filepath.Join(dir, path))
			if own != errors.Is(err, store.ErrOwnState) {
				t.Errorf("Refuse(%s) = %v, want ErrOwnState = %v", path, err, own)
			}
		}
	})
}
