package file

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// A folder that is kept open must not stand in for what has taken its place, however soon.
func TestKeptFoldersFollowTheirPaths(t *testing.T) {
	for _, replaced := range []string{"a", "a/b"} {
		synctest.Test(t, func(t *testing.T) { // no time passes, so nothing expires
			dir := t.TempDir()
			write(t, dir, "a/b/old")
			src := open(t, dir, store.RoleSource)
			_, err := src.Stat(t.Context(), "a/b/old")
			must(t, err)

			must(t, os.Rename(filepath.Join(dir, replaced), filepath.Join(dir, "moved")))
			write(t, dir, "a/b/new")
			_, err = src.Stat(t.Context(), "a/b/old")
			wantClass(t, "a file of the folder that moved away", err, store.NotFound)
			_, err = src.Stat(t.Context(), "a/b/new")
			must(t, err)

			must(t, os.RemoveAll(filepath.Join(dir, replaced)))
			must(t, os.Symlink(filepath.Join(dir, "moved"), filepath.Join(dir, replaced)))
			_, err = src.Stat(t.Context(), "a/b/old")
			wantClass(t, "a file behind a link", err, store.NotFound)
		})
	}
}

func TestKeptFoldersAreFewAndExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		src := open(t, dir, store.RoleSource)
		var seen []folder
		for i := range 3*maxRecent + 1 {
			prefix := fmt.Sprintf("d%d/", i)
			write(t, dir, prefix+"file")
			f, err := src.openRecent(prefix)
			must(t, err)
			f.close()
			seen = append(seen, f)
		}
		stillOpen := func() (n int) {
			for _, f := range seen {
				if _, err := f.Lstat("file"); err == nil {
					n++
				}
			}
			return n
		}
		if n := stillOpen(); n == 0 || n > maxRecent {
			t.Errorf("%d folders are open, want 1 to %d", n, maxRecent)
		}
		if _, err := seen[len(seen)-2].Lstat("file"); err != nil {
			t.Errorf("Lstat() error = %v in a recently used folder, want the older ones to be closed first", err)
		}
		<-time.After(2 * recentTTL)
		if n := stillOpen(); n > 0 {
			t.Errorf("%d folders of an idle store are open", n)
		}
	})
}
