package file

import (
	"context"
	"errors"

	"github.com/bucketbrigade/brigade/transfer/store"
)

var _ store.FileMover = (*disk)(nil)

// PrepareRename implements store.FileMover.
func (d *disk) PrepareRename(ctx context.Context, from store.Source, key string) bool {
	return d.prepareRename(ctx, from, key, key)
}

func (d *disk) prepareRename(ctx context.Context, from store.Source, key, path string) (possible bool) {
	_ = d.withBothFolders(ctx, from, key, path, func(_ *disk, dir folder, _ string, to folder) error {
		a, errA := dir.Lstat(".")
		b, errB := to.Lstat(".")
		if errA == nil && errB == nil && statusOf(a).ID.Device == statusOf(b).ID.Device {
			// Linux rejects a rename between two mounts of one file system before it looks up the name.
			unused := d.tempName(0)
			possible = isMissing(dir.renameInto(unused, to, unused))
		}
		return nil
	}) // Any error will recur in the copy.
	return possible
}

// RenameFrom implements store.FileMover.
func (d *disk) RenameFrom(ctx context.Context, from store.Source, was *store.Object) (store.Object, error) {
	return d.renameFrom(ctx, from, was, was.Key)
}

// renameFrom moves the source's file to path. A write just after the last check moves with the file.
func (d *disk) renameFrom(ctx context.Context, from store.Source, was *store.Object, path string) (store.Object, error) {
	moved := store.Object{Key: path, Size: was.Size, ModTime: was.ModTime}
	err := d.withBothFolders(ctx, from, was.Key, path, func(source *disk, dir folder, name string, to folder) error {
		if err := source.checkIdle(dir, name, was, was.Features&store.FeatureHardLink == 0); err != nil {
			return err
		}
		_, base := splitKey(path)
		if err := dir.renameInto(name, to, base); err != nil {
			return classify("rename", path, err)
		}
		if info, err := to.Lstat(base); err == nil {
			moved.Written = d.changeTimeAt(to.Dir, base, info)
		}
		return nil
	})
	return moved, err
}

// withBothFolders calls use with the directory and name of the source's file at key, and with the
// directory for path, which it creates.
func (d *disk) withBothFolders(
	ctx context.Context, from store.Source, key, path string,
	use func(source *disk, dir folder, name string, to folder) error,
) error {
	const op = "rename"
	source, ok := asDisk(from)
	if !ok {
		return classify(op, key, errors.ErrUnsupported)
	}
	if e, ok := from.(escaped); ok {
		key = e.PathOf(key)
	}
	dir, name, err := source.findRemovable(ctx, key)
	if err != nil {
		return err
	}
	defer dir.close()
	if err := d.writable(ctx, op, path, false); err != nil {
		return err
	}
	prefix, _ := splitKey(path)
	to, err := d.makeFolder(op, path, prefix)
	if err != nil {
		return err
	}
	defer to.close()
	return use(source, dir, name, to)
}
