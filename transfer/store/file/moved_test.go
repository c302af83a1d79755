//go:build linux || darwin

package file

import (
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestFolderThatWasFilledAndMoved: a folder may have been filled since the pass before, and then moved into place.
func TestFolderThatWasFilledAndMoved(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "staged/a")
	since := time.Now().Add(-time.Minute)
	info, err := os.Stat(filepath.Join(dir, "staged"))
	must(t, err)
	from, to := filepath.Join(dir, "staged"), filepath.Join(dir, "live")
	for !changeTime(info).After(info.ModTime()) { // the clock of a file system moves by milliseconds
		must(t, os.Rename(from, to))
		info, err = os.Stat(to)
		must(t, err)
		from, to = to, from
	}
	d := open(t, dir, store.RoleSource)
	if at := (&lister{d: d, since: since}).moved(info); !at.Equal(changeTime(info)) {
		t.Errorf("it came to its place at %v, want %v", at, changeTime(info))
	}
}

// TestFolderThatWasMoved: files keep all their times when a folder above them comes to another place. A listing that asks for what came since
// then has the time of the folder for them, and for no others.
func TestFolderThatWasMoved(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "stays/sub/a", "moves/sub/a", "moves/b", "top")
	path := func(name string) string { return filepath.Join(dir, name) }
	recorded := func(name string) time.Time {
		info, err := os.Stat(path(name))
		must(t, err)
		return changeTime(info)
	}
	old := time.Now().Add(-48 * time.Hour)
	since := old
	for _, name := range []string{"stays", "moves/sub", "moves", "."} {
		must(t, os.Chtimes(path(name), old, old))
		since = recorded(name).Add(1) // the last of them is the latest
	}
	from := "moves"
	for recorded(from).Before(since) { // the clock of a file system moves by milliseconds
		to := map[string]string{"moves": "moved", "moved": "moves"}[from]
		must(t, os.Rename(path(from), path(to)))
		from = to
	}
	write(t, dir, "new") // in the folder that holds them all, which stays where it is
	for _, role := range []store.Role{store.RoleSource, store.RoleDestination} {
		found, _ := listAll(t, open(t, dir, role), store.ListOptions{Since: since})
		for _, o := range found {
			if o.Kind == store.KindDir {
				continue
			}
			want := recorded(o.Key)
			if filepath.Dir(o.Key) != "." && o.Key[:len(from)] == from {
				want = recorded(from)
			}
			if !o.Written.Equal(want) {
				t.Errorf("%s: %s is listed as of %v, want %v", role, o.Key, o.Written, want)
			}
		}
	}
}

// TestLinksMayLeadElsewhere: what is read through a link may be another file than it was, with times that are as old. The link's own times do
// not tell either: a link on the way to its target may be the one that was changed.
func TestLinksMayLeadElsewhere(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "releases/1/a", "tree/plain/b")
	for name, target := range map[string]string{"tree/folder": "../releases/1", "tree/file": "../releases/1/a"} {
		must(t, os.Symlink(target, filepath.Join(dir, name)))
	}
	since := time.Now()
	found, _ := listAll(t, open(t, filepath.Join(dir, "tree"), store.RoleSource, "links=follow"), store.ListOptions{Since: since})
	fresh := map[string]bool{}
	for _, o := range found {
		fresh[o.Key] = !o.Written.Before(since)
	}
	if want := map[string]bool{"folder/a": true, "file": true, "plain/b": false}; !maps.Equal(fresh, want) {
		t.Errorf("listed as of now: %v, want %v", fresh, want)
	}
}

func TestFilesHaveTheirOwnIdentity(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "a", "b")
	d := open(t, dir, store.RoleSource)
	a, err := d.Stat(t.Context(), "a")
	must(t, err)
	b, err := d.Stat(t.Context(), "b")
	must(t, err)
	if a.Identity == b.Identity {
		t.Errorf("both have identity %d", a.Identity)
	}
}
