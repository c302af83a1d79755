package file

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// removable returns a source with one file, its path, and the file as Stat describes it.
func removable(t *testing.T, name string) (d *disk, path string, was *store.Object) {
	t.Helper()
	dir := t.TempDir()
	path = filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte("first"), 0o600); err != nil {
		t.Fatal(err)
	}
	d = open(t, dir, store.RoleSource)
	o, err := d.Stat(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	return d, path, &o
}

func wantContents(t *testing.T, dir string, want ...string) {
	t.Helper()
	entries, _ := os.ReadDir(dir)
	var got []string
	for _, e := range entries {
		data, _ := os.ReadFile(filepath.Join(dir, e.Name()))
		got = append(got, e.Name()+"="+string(data))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the directory has %q, want %q", got, want)
	}
}

func TestRemoveFile(t *testing.T) {
	rewrite := func(path string) error { return os.WriteFile(path, []byte("second"), 0o600) }
	for name, c := range map[string]struct {
		before, during func(path string) error
		fails          bool
		want           []string
	}{
		"unchanged":          {},
		"changed":            {before: rewrite, fails: true, want: []string{"f=second"}},
		"name reused":        {during: rewrite, want: []string{"f=second"}},
		"confirmation fails": {during: func(string) error { return errors.New("no") }, fails: true, want: []string{"f=first"}},
		"changed while aside": {
			during: func(path string) error { return rewrite(filepath.Join(filepath.Dir(path), asidePrefix+"f")) },
			fails:  true, want: []string{"f=second"},
		},
		"name reused, and confirmation fails": {
			during: func(path string) error { return errors.Join(rewrite(path), errors.New("no")) },
			fails:  true, want: []string{asidePrefix + "f=first", "f=second"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			d, path, was := removable(t, "f")
			call := func(f func(string) error) error {
				if f == nil {
					return nil
				}
				return f(path)
			}
			if err := call(c.before); err != nil {
				t.Fatal(err)
			}
			if err := d.RemoveFile(t.Context(), was, func() error { return call(c.during) }); (err != nil) != c.fails {
				t.Errorf("RemoveFile() = %v, want failure = %v", err, c.fails)
			}
			wantContents(t, filepath.Dir(path), c.want...)
		})
	}
}

func TestRemoveFileKeepsAnOpenFile(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux reports the writers of a file")
	}
	d, path, was := removable(t, "f")
	writer, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	if err := d.RemoveFile(t.Context(), was, func() error { return nil }); store.ClassOf(err) != store.Changed {
		t.Errorf("RemoveFile() = %v, want class %s", err, store.Changed)
	}
	wantContents(t, filepath.Dir(path), "f=first")
}

// crashWhileRemoving leaves a file as a process does that is killed in RemoveFile.
func crashWhileRemoving(t *testing.T, d *disk, was *store.Object) {
	t.Helper()
	defer func() { _ = recover() }()
	err := d.RemoveFile(t.Context(), was, func() error { panic("killed") })
	t.Fatalf("RemoveFile() = %v, want it to call confirm", err)
}

func TestRecoverFile(t *testing.T) {
	for _, name := range []string{"f", strings.Repeat("n", 250)} {
		d, path, was := removable(t, name)
		crashWhileRemoving(t, d, was)
		if err := d.RecoverFile(t.Context(), name); err != nil {
			t.Errorf("RecoverFile() = %v, want nil", err)
		}
		wantContents(t, filepath.Dir(path), name+"=first")
	}
}

func TestRecoverWhileListing(t *testing.T) {
	t.Parallel() // The listing waits for asideTimeout.
	d, _, was := removable(t, "f")
	crashWhileRemoving(t, d, was)
	d.RecoverWhileListing()
	if got := listedKeys(t, d, store.ListOptions{}); !slices.Equal(got, []string{"f"}) {
		t.Errorf("List() = %q, want the file under its own name", got)
	}
}

func TestRemoveEmptyDirKeepsFiles(t *testing.T) {
	d, path, _ := removable(t, "f")
	if gone, _ := d.RemoveEmptyDir(t.Context(), ""); gone {
		t.Error(`RemoveEmptyDir("") = true, want the root kept`)
	}
	_, _ = d.RemoveEmptyDir(t.Context(), "f/")
	wantContents(t, filepath.Dir(path), "f=first")
}

func TestRenameFrom(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("a move copies files on Windows")
	}
	from, path, was := removable(t, "f")
	dir := t.TempDir()
	to, taken := open(t, dir, store.RoleDestination), filepath.Join(dir, "f")
	if !to.PrepareRename(t.Context(), from, "f") {
		t.Fatal("PrepareRename() = false, want true within one file system")
	}
	wantContents(t, dir)

	must(t, os.WriteFile(taken, []byte("other"), 0o600))
	if _, err := to.RenameFrom(t.Context(), from, was); store.ClassOf(err) != store.Precondition {
		t.Errorf("RenameFrom() = %v for a name that is taken, want class %s", err, store.Precondition)
	}
	wantContents(t, dir, "f=other")
	must(t, os.Remove(taken))

	must(t, os.WriteFile(path, []byte("second"), 0o600))
	if _, err := to.RenameFrom(t.Context(), from, was); store.ClassOf(err) != store.Changed {
		t.Errorf("RenameFrom() = %v for a changed file, want class %s", err, store.Changed)
	}
	now, err := from.Stat(t.Context(), "f")
	must(t, err)
	_, err = to.RenameFrom(t.Context(), from, &now)
	must(t, err)
	wantContents(t, dir, "f=second")
	wantContents(t, filepath.Dir(path))
}

func TestAssumeSingleRecoversItsFile(t *testing.T) {
	d, path, was := removable(t, "f")
	crashWhileRemoving(t, d, was)
	single := open(t, path, store.RoleSource)
	key := single.AssumeSingle()
	_, err := single.Check(t.Context())
	must(t, errors.Join(err, single.RecoverFile(t.Context(), key)))
	wantContents(t, filepath.Dir(path), "f=first")
}
