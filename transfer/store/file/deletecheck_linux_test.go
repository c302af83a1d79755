package file

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mountinfo"
)

// TestDoubtOfMovedFolder: the files in a folder that was moved keep their times.
func TestDoubtOfMovedFolder(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "stays/a", "moves/sub/a")
	old := time.Now().Add(-48 * time.Hour)
	from, to := filepath.Join(dir, "moves"), filepath.Join(dir, "moved")
	must(t, os.Chtimes(from, old, old))
	since := time.Now().Add(-time.Minute)
	must(t, os.Rename(from, to))
	d := open(t, dir, store.RoleDestination)
	for key, want := range map[string]string{"moved/sub/a": "was moved into place", "stays/a": "", "gone/a": ""} {
		if why, err := d.Doubt(t.Context(), key, store.DeleteQuery{Since: since}); err != nil || want == "" != (why == "") || !strings.Contains(why, want) {
			t.Errorf("%s: %q, %v; want %q", key, why, err, want)
		}
	}
	if why, err := d.Doubt(t.Context(), "moved/sub/a", store.DeleteQuery{Since: time.Now().Add(time.Hour)}); err != nil || why != "" {
		t.Errorf("moved before: %q, %v", why, err)
	}
}

// TestRegionsOfNetworkDisks: an export that is mounted twice counts as two devices.
func TestRegionsOfNetworkDisks(t *testing.T) {
	all := []mountinfo.Mount{
		{ID: 1, Device: "0:50", Root: "/", Point: "/mnt/all", Type: "nfs4", Source: "srv:/export"},
		{ID: 2, Device: "0:51", Root: "/", Point: "/mnt/part", Type: "nfs4", Source: "srv:/export/part"},
		{ID: 3, Device: "0:52", Root: "/", Point: "/mnt/other", Type: "nfs4", Source: "srv:/exports"},
	}
	whole, part, other := regionsOf(all, 1, "/mnt/all")[0], regionsOf(all, 2, "/mnt/part/in")[0], regionsOf(all, 3, "/mnt/other")[0]
	if !whole.holds(part) || part.holds(whole) || whole.holds(other) {
		t.Errorf("regions whole, part, other = %v, %v, %v; want whole to hold part but not other, and part not to hold whole", whole, part, other)
	}
}
