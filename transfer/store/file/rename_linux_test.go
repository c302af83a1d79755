package file

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestWhenAFileCanBeRenamed(t *testing.T) {
	from, _, _ := removable(t, "f")
	for name, c := range map[string]struct {
		from store.Source
		want bool
	}{
		"one file system":       {from, true},
		"another kind of store": {struct{ store.Source }{from}, false},
	} {
		if got := open(t, t.TempDir(), store.RoleDestination).PrepareRename(t.Context(), c.from, "f"); got != c.want {
			t.Errorf("%s: PrepareRename() = %t, want %t", name, got, c.want)
		}
	}
}

func TestWhenARenameTakesItsFile(t *testing.T) {
	otherCtime := func(o *store.Object) { o.Written = o.Written.Add(-1e9) }
	for name, c := range map[string]struct {
		existing string // at the destination
		change   func(*store.Object)
		moved    bool
	}{
		"a free name":          {"other", func(*store.Object) {}, true},
		"the name is taken":    {"f", func(*store.Object) {}, false},
		"changed":              {"other", otherCtime, false},
		"another name changed": {"other", func(o *store.Object) { otherCtime(o); o.Features = store.FeatureHardLink }, true},
	} {
		from, path, was := removable(t, "f")
		dir := t.TempDir()
		write(t, dir, c.existing)
		c.change(was)
		o, err := open(t, dir, store.RoleDestination).RenameFrom(t.Context(), from, was)
		atSource := slices.Contains(paths(t, filepath.Dir(path)), "f")
		if (err == nil) != c.moved || atSource == c.moved || o.Written.IsZero() == c.moved {
			t.Errorf("%s: RenameFrom() = %+v, %v, and the source has the file: %t, want it moved: %t", name, o, err, atSource, c.moved)
		}
		if text, err := os.ReadFile(filepath.Join(dir, c.existing)); string(text) != c.existing {
			t.Errorf("%s: the existing file holds %q (%v), want %q", name, text, err, c.existing)
		}
	}
}
