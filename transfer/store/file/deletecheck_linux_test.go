package file

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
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
