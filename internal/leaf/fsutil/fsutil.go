// Package fsutil provides durable writes, file locks and free-space queries.
package fsutil

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// ErrLockHeld is returned by LockFile if another process holds the lock.
var ErrLockHeld = errors.New("the lock is held")

// TempPrefix is the name prefix of files that are still being written.
const TempPrefix = ".tmp-"

// WriteFile atomically creates or replaces a file with mode 0600. After a crash, the new content is
// either complete or absent.
func WriteFile(path string, data []byte) (err error) {
	dir := filepath.Dir(path)
	f, err := os.CreateTemp(dir, TempPrefix+"*")
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	defer func() {
		if err != nil {
			err = fmt.Errorf("write %s: %w", path, errors.Join(err, os.Remove(f.Name())))
		}
	}()
	_, err = f.Write(data)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err = os.Rename(f.Name(), path); err != nil {
		return err
	}
	// The rename succeeded, so the file must not be removed from here on.
	if syncErr := SyncDir(dir); syncErr != nil {
		return fmt.Errorf("write %s: %w", path, syncErr)
	}
	return nil
}

// MakeDir creates a directory and its parents with mode 0700, and syncs the new directory entry.
func MakeDir(path string) error {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return nil
	}
	if err := os.MkdirAll(path, 0o700); err != nil {
		return fmt.Errorf("create directory: %w", err)
	}
	if err := SyncDir(filepath.Dir(path)); err != nil {
		return fmt.Errorf("create directory %s: %w", path, err)
	}
	return nil
}

// RemoveUnfinished removes the files below dir that match the fs.Glob patterns, to clean up partial
// writes after a crash. The caller must hold the data directory's lock.
func RemoveUnfinished(dir string, patterns ...string) error {
	for _, pattern := range patterns {
		names, err := fs.Glob(os.DirFS(dir), pattern)
		for _, name := range names {
			err = errors.Join(err, RemoveAll(filepath.Join(dir, name)))
		}
		if err != nil {
			return fmt.Errorf("remove unfinished files: %w", err)
		}
	}
	return nil
}

// ReadSmall returns the first 4 KiB of a file.
func ReadSmall(path string) ([]byte, error) {
	f, err := OpenInput(path)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.LimitReader(f, 4<<10))
	return data, errors.Join(err, f.Close())
}
