//go:build integration

package file

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

func TestVolumeAndPathOfAnIdentity(t *testing.T) {
	needs.WithMounts(t, func(t *testing.T) {
		s, other := newStage(t), newStage(t)
		write(t, s.point, "real/a")
		must(t, os.Symlink("real", filepath.Join(s.point, "link")))
		of := func(path ...string) mount.Identity {
			return identity(t, open(t, filepath.Join(path...), store.RoleDestination))
		}
		dir := of(s.point, "real")
		for name, id := range map[string]mount.Identity{"link": of(s.point, "link"), "second mount": of(s.window, "real")} {
			if dir.Volume == "" || dir.Path == "" || id.Volume != dir.Volume || id.Path != dir.Path {
				t.Errorf("Identity through a %s = %+v, want the volume and path of %+v", name, id, dir)
			}
		}
		if id := of(other.point); id.Volume == dir.Volume {
			t.Errorf("two file systems have the volume %q, want different ones", id.Volume)
		}
		if id := of(s.point, "real", "x", "y"); id.Missing != 2 || id.Path == dir.Path || id.Volume != dir.Volume {
			t.Errorf("Identity of a new destination = %+v, want 2 missing directories and another path on the same volume", id)
		}
	})
}
