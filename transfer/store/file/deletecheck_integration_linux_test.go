//go:build integration

package file

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestMountsShareFolders: bind mounts hide that two folders overlap, and a disk may be mounted below one.
func TestMountsShareFolders(t *testing.T) {
	needs.WithMounts(t, func(t *testing.T) {
		dir := store.ResolvePath(t.TempDir())
		path := func(name string) string { return filepath.Join(dir, name) }
		write(t, dir, "d/sub/f", "d/other/o", "al/x", "apart/y", "e/m/z", "vol/precious")
		for point, of := range map[string]string{"al": "d/sub", "e/m": "vol"} {
			must(t, unix.Mount(path(of), path(point), "", unix.MS_BIND, ""))
			t.Cleanup(func() { must(t, unix.Unmount(path(point), unix.MNT_DETACH)) })
		}
		for pair, want := range map[[2]string]bool{
			{"al", "d"}: true, {"al", "d/sub"}: true, {"al", "d/other"}: false, {"apart", "d"}: false, {"e", "vol"}: true, {"e", "d"}: false,
		} {
			a, b := open(t, path(pair[0]), store.RoleSource), open(t, path(pair[1]), store.RoleDestination)
			for _, side := range [][2]*disk{{a, b}, {b, a}} {
				if shared, err := side[0].Shares(side[1]); err != nil || (shared != "") != want {
					t.Errorf("%v: Shares() = %q, %v, want shared = %v and no error", pair, shared, err, want)
				}
			}
		}
		d := open(t, path("e"), store.RoleDestination)
		if why, err := d.Doubt(t.Context(), "m/precious", store.DeleteQuery{Since: time.Now().Add(time.Hour)}); err != nil || !strings.Contains(why, "mounted below") {
			t.Errorf("below a mount: %q, %v", why, err)
		}
	})
}
