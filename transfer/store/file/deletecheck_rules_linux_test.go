package file

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestDoubtOfOwnFilesAndFoldedNames(t *testing.T) {
	opened, dir := marked(t, store.RoleDestination, "skip", func() {})
	d, _ := asDisk(opened)
	d.guard = &store.Guard{Kept: d.guard}
	// A hard link behaves like the second spelling of a name on a file system that drops trailing dots.
	must(t, os.Link(filepath.Join(dir, "part/photo"), filepath.Join(dir, "part/photo.")))
	for _, c := range []struct {
		key          string
		partly, kept bool
	}{
		{"node/raft/db", false, true}, {"sub/secret", true, true}, {"part/log", false, true},
		{"sub/same size", false, false}, {"sub/longer", true, false}, {"theirs/log", false, false},
		{"sub/missing", true, false}, {"node/raft/", true, false},
		{"part/photo", false, false}, {"part/photo", true, true}, {"part/photo.", true, true},
	} {
		why, err := d.Doubt(t.Context(), c.key, store.DeleteQuery{Since: time.Now().Add(time.Hour), Partly: c.partly})
		if err != nil || (why != "") != c.kept {
			t.Errorf("Doubt(%s, %t) = %q, %v; want a reason: %t", c.key, c.partly, why, err, c.kept)
		}
	}
	d.guard = &store.Guard{}
	if why, err := d.Doubt(t.Context(), "sub/secret", store.DeleteQuery{Since: time.Now().Add(time.Hour)}); why != "" || err != nil {
		t.Errorf("Doubt() without a guard = %q, %v; want no reason", why, err)
	}
}

func TestEmptySinceExaminesTheNearestDirectory(t *testing.T) {
	dir, old := t.TempDir(), time.Unix(1e9, 0)
	write(t, dir, "full/a")
	must(t, os.Mkdir(filepath.Join(dir, "mount"), 0o755))
	must(t, os.Chtimes(filepath.Join(dir, "mount"), old, old))
	d := open(t, dir, store.RoleSource)
	for key, want := range map[string]bool{"mount/a": true, "mount/gone/a": true, "full/b": false, "gone/a": false} {
		if since, empty, err := d.EmptySince(t.Context(), key); err != nil || empty != want || since.Equal(old) != want {
			t.Errorf("EmptySince(%s) = %v, %t, %v; want %t", key, since, empty, err, want)
		}
	}
}

// Only root can mount a file system, so the test changes the mount ID that the store has recorded.
func TestDoubtOfAnotherMount(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "sub/f")
	d := open(t, dir, store.RoleDestination)
	for _, want := range []bool{false, true} {
		why, err := d.Doubt(t.Context(), "sub/f", store.DeleteQuery{Since: time.Now().Add(time.Hour)})
		if err != nil || (why != "") != want {
			t.Errorf("Doubt() = %q, %v; want a reason: %t", why, err, want)
		}
		d.root.dirID.mount++
	}
}
