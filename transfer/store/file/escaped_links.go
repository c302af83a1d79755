package file

import (
	"context"
	"io/fs"
	"os"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Status implements store.FileSystem.
func (e escaped) Status(key string) (store.FileStatus, error) {
	status, err := e.disk.Status(e.PathOf(key))
	return status, keyError(err)
}

// LinkTargets implements store.LinkResolver.
func (e escaped) LinkTargets(key string) []store.FileID { return e.disk.LinkTargets(e.PathOf(key)) }

// Link implements store.FileSystem.
func (e escaped) Link(ctx context.Context, from string, want store.FileStatus, key string, opts store.PutOptions) (store.Object, error) {
	path, err := e.resolve("link", key)
	if err != nil {
		return store.Object{}, err
	}
	return keyObject(e.disk.Link(ctx, e.PathOf(from), want, path, opts))
}

// PrepareRename implements store.FileMover.
func (e escaped) PrepareRename(ctx context.Context, from store.Source, key string) bool {
	path, err := e.resolve("rename", key)
	return err == nil && e.prepareRename(ctx, from, key, path)
}

// RenameFrom implements store.FileMover.
func (e escaped) RenameFrom(ctx context.Context, from store.Source, was *store.Object) (store.Object, error) {
	path, err := e.resolve("rename", was.Key)
	if err != nil {
		return store.Object{}, err
	}
	return keyObject(e.renameFrom(ctx, from, was, path))
}

// OpenDir implements store.FileSystem.
func (e escaped) OpenDir(key string) (*os.File, error) {
	dir, err := e.disk.OpenDir(e.PathOf(key))
	return dir, keyError(err)
}

// SetDirTime implements store.FileSystem.
func (e escaped) SetDirTime(key string, mtime time.Time) error {
	return keyError(e.disk.SetDirTime(e.PathOf(key), mtime))
}

// SetDirTimes implements store.DirTimesWriter.
func (e escaped) SetDirTimes(key string, like fs.FileInfo) error {
	return keyError(e.disk.SetDirTimes(e.PathOf(key), like))
}
