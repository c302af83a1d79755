package file

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// regularFiles returns the permissions and content of the regular files below dir, by path.
func regularFiles(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	must(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil || !info.Mode().IsRegular() {
			return err
		}
		content, err := os.ReadFile(path)
		files[strings.TrimPrefix(path, dir)] = info.Mode().String() + " " + string(content)
		return err
	}))
	return files
}

func bundleOf(keys ...string) []store.BundledFile {
	files := make([]store.BundledFile, len(keys))
	for i, key := range keys {
		opts := store.PutOptions{Condition: store.Condition{Absent: true}, ModTime: time.Unix(1e9, 0)}
		files[i] = store.BundledFile{Key: key, Content: []byte("content of " + key), Options: opts}
	}
	return files
}

func TestPutBundleHasTheEffectOfPuts(t *testing.T) {
	for name, wrap := range map[string]func(*disk) store.Destination{
		"plain":   func(d *disk) store.Destination { return d },
		"escaped": func(d *disk) store.Destination { return escaped{d} },
	} {
		t.Run(name, func(t *testing.T) {
			prepare := func() (store.Destination, string) {
				dir := t.TempDir()
				must(t, os.MkdirAll(filepath.Join(dir, "d/dir"), 0o755))
				must(t, os.WriteFile(filepath.Join(dir, "d/exists"), []byte("old"), 0o644))
				must(t, os.WriteFile(filepath.Join(dir, "d/replaced"), []byte("old"), 0o600))
				must(t, os.Symlink("d", filepath.Join(dir, "link")))
				return wrap(open(t, dir, store.RoleDestination)), dir
			}
			files := bundleOf("d/replaced", "d/fenced", "a", "b", "d/../c", "d/a", "d/dir", "d/exists", "d/exists/below",
				"d/"+strings.Repeat("n", 300), "d/z", "link/f", "link/g", "new/deep/f", "new/deep/g", "new/h")
			files[0].Options.Condition.Absent = false
			files[1].Options.BeforeCommit = func() error { return errors.New("the lease has expired") }

			bundled, bundledDir := prepare()
			bundled.(store.BundleWriter).PutBundle(t.Context(), files)
			single, singleDir := prepare()
			for _, f := range files {
				want, err := single.Put(t.Context(), f.Key, store.Body{Bytes: f.Content, Size: int64(len(f.Content))}, f.Options)
				got := f.Stored
				if store.ClassOf(f.Err) != store.ClassOf(err) || got.Key != want.Key || got.Size != want.Size || !got.ModTime.Equal(want.ModTime) {
					t.Errorf("PutBundle stored %q as %+v, %v; want %+v, %v", f.Key, got, f.Err, want, err)
				}
				if now, _ := bundled.Stat(t.Context(), f.Key); f.Err == nil && !now.Written.Equal(got.Written) {
					t.Errorf("PutBundle returned the ctime %v for %q, want %v", got.Written, f.Key, now.Written)
				}
			}
			if got, want := regularFiles(t, bundledDir), regularFiles(t, singleDir); !maps.Equal(got, want) {
				t.Errorf("PutBundle left the files %q, want %q", got, want)
			}
		})
	}
}

func TestCanceledBundleReleasesItsFilesAndDirectories(t *testing.T) {
	synctest.Test(t, testCanceledBundle) // in simulated time, no step is slow and the files stay in order
}

func testCanceledBundle(t *testing.T) {
	dir := t.TempDir()
	d, files := open(t, dir, store.RoleDestination), bundleOf("d/a", "d/b", "d/c")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	files[1].Options.BeforeCommit = func() error {
		cancel()
		return nil
	}
	d.PutBundle(ctx, files)
	if left := regularFiles(t, dir); len(left) != 1 || files[0].Err != nil || files[1].Err == nil || files[2].Err == nil {
		t.Errorf("PutBundle returned %+v and left %q, want only the first file to succeed", files, left)
	}
	d.recent.forget()
	descriptors, err := filepath.Glob("/proc/self/fd/*")
	must(t, err)
	for _, fd := range descriptors {
		if path, _ := os.Readlink(fd); strings.HasPrefix(path, dir+"/") {
			t.Errorf("%s is still open after PutBundle", path)
		}
	}
}

func TestDelaysInABundleDoNotAddUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, files := open(t, t.TempDir(), store.RoleDestination), bundleOf(strings.Fields("a b c d e f g")...)
		for i := range files {
			files[i].Options.BeforeCommit = func() error {
				time.Sleep(time.Second)
				return nil
			}
		}
		began := time.Now()
		d.PutBundle(t.Context(), files)
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("PutBundle took %v with a delay of 1s per file, want at most 2s", took)
		}
		for _, f := range files {
			if f.Err != nil || f.Stored.Key != f.Key {
				t.Errorf("PutBundle stored %q as %+v, %v; want success", f.Key, f.Stored, f.Err)
			}
		}
	})
}
