//go:build linux || darwin

package file

import (
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// No copy would create such a directory.
func TestDirectoryWithOnlySkippedEntriesCountsAsEmpty(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "link/", "mixed/f", "mixed/.zfs/f", "nested/sub/", "pipe/", "snapshots/.snapshot/daily/f")
	must(t, os.Symlink("..", filepath.Join(dir, "link", "up")))
	must(t, syscall.Mkfifo(filepath.Join(dir, "pipe", "p"), 0o600))
	for name, c := range map[string]struct {
		option string
		pruner store.Pruner
		moves  bool
		want   []string
	}{
		"empty directories": {"links=skip", allSnapshots{}, false, []string{"link/", "nested/sub/", "pipe/", "snapshots/"}},
		"all is copied":     {"links=keep", nil, false, []string{"nested/sub/", "pipe/"}},
		"a move":            {"links=skip", allSnapshots{}, true, []string{"nested/sub/"}},
		"without":           {"empty_dirs=false", allSnapshots{}, false, nil},
	} {
		src := open(t, dir, store.RoleSource, "empty_dirs=true", c.option)
		src.recovers.Store(c.moves)
		listed, _ := listAll(t, src, store.ListOptions{Pruner: c.pruner})
		markers := keysOf(slices.DeleteFunc(listed, func(o store.Object) bool { return o.Kind != store.KindDir }))
		if !slices.Equal(markers, c.want) {
			t.Errorf("%s: the listing has the directories %q, want %q", name, markers, c.want)
		}
		for _, key := range c.want {
			if _, err := src.Stat(t.Context(), key); err != nil {
				t.Errorf("%s: Stat(%q) = %v, want nil", name, key, err)
			}
		}
		if _, err := src.Stat(t.Context(), "mixed/"); store.ClassOf(err) != store.Permanent {
			t.Errorf("%s: Stat() of a directory with a file = %v, want a permanent error", name, err)
		}
	}
}
