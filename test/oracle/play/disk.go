package play

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/bucketbrigade/brigade/test/oracle"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/escape"
)

// disk is a local directory. Files are written in a staging directory and then renamed, so that the
// program never sees a partial file.
type disk struct {
	root, staging string
	mount         string // the path at which the program sees root; "" if that is root itself
	escape        bool   // the location has names=escape
	reflink       bool   // the location has reflink=auto
}

func newDisk(root string) (*disk, error) {
	d := &disk{root: root, staging: root + ".staging"}
	for _, dir := range []string{d.root, d.staging} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return nil, fmt.Errorf("create a directory for the sequence: %w", err)
		}
	}
	return d, nil
}

func (d *disk) location() string {
	options := url.Values{}
	if d.escape {
		options.Set("names", "escape")
	}
	if d.reflink {
		options.Set("reflink", "auto")
	}
	if len(options) == 0 {
		return cmp.Or(d.mount, d.root)
	}
	return store.Location{Scheme: "file", Path: d.root + "/", Options: options}.String()
}

func (d *disk) sums() []string { return nil }

func (d *disk) path(key string) string {
	if d.escape {
		key = escape.Path(key)
	}
	return filepath.Join(d.root, filepath.FromSlash(key))
}

func (d *disk) put(key string, data []byte, modified time.Time, _ string) (oracle.Object, error) {
	staging := filepath.Join(d.staging, "file")
	if err := os.WriteFile(staging, data, 0o644); err != nil {
		return oracle.Object{}, fmt.Errorf("write %q: %w", key, err)
	}
	if err := os.Chtimes(staging, modified, modified); err != nil {
		return oracle.Object{}, fmt.Errorf("set the times of %q: %w", key, err)
	}
	if err := os.MkdirAll(filepath.Dir(d.path(key)), 0o755); err != nil {
		return oracle.Object{}, fmt.Errorf("create the directory of %q: %w", key, err)
	}
	if info, err := os.Lstat(d.path(key)); err == nil && info.IsDir() {
		if err := os.RemoveAll(d.path(key)); err != nil { // The caller has checked that it holds no files.
			return oracle.Object{}, fmt.Errorf("remove the directory %q: %w", key, err)
		}
	}
	if err := os.Rename(staging, d.path(key)); err != nil {
		return oracle.Object{}, fmt.Errorf("move %q into place: %w", key, err)
	}
	return oracle.Object{Data: data, Modified: modified, Arrived: time.Now()}, nil
}

func (d *disk) remove(key string) error {
	if err := os.Remove(d.path(key)); err != nil {
		return fmt.Errorf("remove %q: %w", key, err)
	}
	return nil
}

// rename moves a directory. Its files keep all their times.
func (d *disk) rename(from, to string) error {
	if err := os.MkdirAll(filepath.Dir(d.path(to)), 0o755); err != nil {
		return fmt.Errorf("create the parent of %q: %w", to, err)
	}
	return os.Rename(d.path(from), d.path(to))
}

// emptySince finds the nearest existing directory above a key. If that directory is empty, it
// returns the time of its last change.
func (d *disk) emptySince(key string) (since time.Time, empty bool) {
	for dir := filepath.Dir(d.path(key)); strings.HasPrefix(dir, d.root); dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); err == nil && info.IsDir() {
			entries, err := os.ReadDir(dir)
			return info.ModTime(), err == nil && len(entries) == 0
		}
	}
	return time.Time{}, false
}

// receiving reports whether the program has a temporary file in the directory of a key.
func (d *disk) receiving(key string) bool {
	entries, _ := os.ReadDir(filepath.Dir(d.path(key))) // The directory may not exist yet.
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return strings.HasPrefix(e.Name(), ".brigade-") })
}

// changed returns a file's change time (ctime).
func changed(info fs.FileInfo) time.Time {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return time.Unix(s.Ctim.Unix())
	}
	return time.Now()
}

// all reads the directory. It starts over if a job on a node renames or removes a file meanwhile.
func (d *disk) all() (s oracle.Shelf, err error) {
	for range 10 {
		if s, err = d.readAll(); !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	return s, err
}

func (d *disk) readAll() (oracle.Shelf, error) {
	s := oracle.Shelf{Objects: map[string]oracle.Object{}}
	err := filepath.WalkDir(d.root, func(path string, e fs.DirEntry, err error) error {
		if err != nil || path == d.root {
			return err
		}
		key := filepath.ToSlash(path[len(d.root)+1:])
		if e.IsDir() {
			key += "/"
		}
		if d.escape {
			key = escape.Key(key)
		}
		if e.IsDir() {
			if !d.escape || !escape.Continues(e.Name()) {
				s.Dirs = append(s.Dirs, key)
			}
			return nil
		}
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		s.Objects[key] = oracle.Object{Data: data, Modified: info.ModTime(), Arrived: changed(info)}
		return nil
	})
	if err != nil {
		return s, fmt.Errorf("read %s: %w", d.root, err)
	}
	return s, nil
}
