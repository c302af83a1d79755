//go:build unix

package file

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestWhichEntriesHaveAStatus(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "file", "folder/")
	must(t, os.Symlink("file", filepath.Join(dir, "skipped")))
	d := open(t, dir, store.RoleSource, "links=skip")
	for _, key := range []string{"missing", "missing/file", "folder", "skipped"} {
		_, err := d.Status(key)
		wantClass(t, "Status of "+key, err, store.NotFound)
	}
	if got, err := d.Status("file"); err != nil || got.Size != 4 {
		t.Errorf(`Status("file") = %+v, %v, want a size of 4`, got, err)
	}
}

func TestWhenAFileIsLinked(t *testing.T) {
	modify := func(from, _ string) error { return os.WriteFile(from, []byte("modified"), 0o600) }
	remove := func(from, _ string) error { return os.Remove(from) }
	occupy := func(_, to string) error { return os.WriteFile(to, []byte("other"), 0o600) }
	linked := []string{"a=a", "b=a"}
	for name, c := range map[string]struct {
		change   func(from, to string) error // runs after the caller has examined the file; may be nil
		absent   bool
		want     store.Class
		contents []string
	}{
		"a new name":           {absent: true, contents: linked},
		"over another file":    {change: occupy, contents: linked},
		"already linked":       {change: os.Link, contents: linked},
		"no longer absent":     {change: occupy, absent: true, want: store.Precondition, contents: []string{"a=a", "b=other"}},
		"the file has changed": {change: modify, want: store.Changed, contents: []string{"a=modified"}},
		"the file is gone":     {change: remove, want: store.Changed},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			write(t, dir, "a")
			d := open(t, dir, store.RoleDestination)
			examined, err := d.Status("a")
			must(t, err)
			if c.change != nil {
				must(t, c.change(filepath.Join(dir, "a"), filepath.Join(dir, "b")))
			}
			opts := store.PutOptions{Condition: store.Condition{Absent: c.absent}}
			o, err := d.Link(t.Context(), "a", examined, "b", opts)
			wantClass(t, "Link", err, c.want)
			wantContents(t, dir, c.contents...)
			if err != nil {
				return
			}
			if got, err := d.Status(o.Key); err != nil || got.ID != examined.ID {
				t.Errorf("Status(%q) = %+v, %v, want the file %+v", o.Key, got, err, examined.ID)
			}
		})
	}
}

func TestRefusedLinkLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "a")
	src, dst := open(t, dir, store.RoleSource), open(t, dir, store.RoleDestination)
	examined, err := dst.Status("a")
	must(t, err)

	_, err = src.Link(t.Context(), "a", examined, "b", store.PutOptions{})
	wantClass(t, "Link in a source", err, store.Permanent)
	_, err = dst.Link(t.Context(), "a", examined, "a/b", store.PutOptions{})
	wantClass(t, "Link below a file", err, store.Permanent)
	_, err = dst.Link(t.Context(), "a", store.FileStatus{}, "folder/b", store.PutOptions{})
	wantClass(t, "Link to another version", err, store.Changed)

	// This file stands for one that has taken the name "a" between the check and the link.
	temp, err := dst.createTemp("b", &store.PutOptions{}, true)
	must(t, err)
	_, err = temp.publishLink(t.Context(), examined, store.PutOptions{})
	wantClass(t, "publishLink of another file", err, store.Changed)

	if got := paths(t, dir); !slices.Equal(got, []string{"a"}) {
		t.Errorf("the directory has %q, want only the original file", got)
	}
}

// A destination that ignores case resolves the key "photo" to the copy of another object, "Photo".
func TestStatusOfADifferentlySpelledFile(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "Photo")
	// A hard link and the record below make any directory look as if it ignored case.
	if err := os.Link(filepath.Join(dir, "Photo"), filepath.Join(dir, "photo")); !os.IsExist(err) {
		must(t, err)
	}
	for role, want := range map[store.Role]store.Class{store.RoleSource: "", store.RoleDestination: store.NotFound} {
		d := open(t, dir, role)
		d.folds.dirs = map[string]*foldingDir{"": {names: map[string]string{foldName("Photo"): "Photo"}}}
		_, err := d.Status("Photo")
		must(t, err)
		_, err = d.Status("photo")
		wantClass(t, "Status in another spelling", err, want)
	}
}
