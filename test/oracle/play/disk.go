package play

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/bucketbrigade/brigade/test/oracle"
)

// disk is a folder. Files come to be in another one beside it, so that nobody sees half of one.
type disk struct{ root, staging string }

func newDisk(root string) (*disk, error) {
	d := &disk{root: root, staging: root + ".staging"}
	for _, dir := range []string{d.root, d.staging} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return nil, fmt.Errorf("make a folder of the sequence: %w", err)
		}
	}
	return d, nil
}

func (d *disk) location() string { return d.root }
func (d *disk) sums() []string   { return nil }

func (d *disk) path(key string) string { return filepath.Join(d.root, filepath.FromSlash(key)) }

func (d *disk) put(key string, data []byte, modified time.Time, _ string) (oracle.Object, error) {
	staging := filepath.Join(d.staging, "file")
	if err := os.WriteFile(staging, data, 0o644); err != nil {
		return oracle.Object{}, fmt.Errorf("write %q: %w", key, err)
	}
	if err := os.Chtimes(staging, modified, modified); err != nil {
		return oracle.Object{}, fmt.Errorf("date %q: %w", key, err)
	}
	if err := os.MkdirAll(filepath.Dir(d.path(key)), 0o755); err != nil {
		return oracle.Object{}, fmt.Errorf("make the folder of %q: %w", key, err)
	}
	if err := os.Rename(staging, d.path(key)); err != nil {
		return oracle.Object{}, fmt.Errorf("place %q: %w", key, err)
	}
	return oracle.Object{Data: data, Modified: modified}, nil
}

func (d *disk) remove(key string) error {
	if err := os.Remove(d.path(key)); err != nil {
		return fmt.Errorf("remove %q: %w", key, err)
	}
	return nil
}

// grow appends to a file, as a program that logs does.
func (d *disk) grow(key string, more []byte) error {
	f, err := os.OpenFile(d.path(key), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return fmt.Errorf("open %q: %w", key, err)
	}
	defer f.Close()
	if _, err := f.Write(more); err != nil {
		return fmt.Errorf("append to %q: %w", key, err)
	}
	return nil
}

// changed is when a file came to its place, or was changed there.
func changed(info fs.FileInfo) time.Time {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return time.Unix(s.Ctim.Unix())
	}
	return time.Now()
}

func (d *disk) all() (oracle.Shelf, error) {
	s := oracle.Shelf{Objects: map[string]oracle.Object{}}
	err := filepath.WalkDir(d.root, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		key, err := filepath.Rel(d.root, path)
		s.Objects[filepath.ToSlash(key)] = oracle.Object{Data: data, Modified: info.ModTime(), Arrived: changed(info)}
		return err
	})
	if err != nil {
		return s, fmt.Errorf("look at %s: %w", d.root, err)
	}
	return s, nil
}
