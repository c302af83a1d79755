package file

import (
	"context"
	"errors"
	"io/fs"

	"github.com/bucketbrigade/brigade/transfer/store"
)

var _ store.FileSystem = (*disk)(nil)

// Status implements store.FileSystem.
func (d *disk) Status(key string) (store.FileStatus, error) {
	const op = "stat"
	dir, name, err := d.find(op, key)
	if err != nil {
		return store.FileStatus{}, err
	}
	defer dir.close()
	o, info, err := d.statEntry(dir.Dir, key, name)
	if isAbsent(err) || errors.Is(err, errIsDir) || err == nil && o.Kind == store.KindSkipped {
		return store.FileStatus{}, notFound(op, key)
	}
	if err == nil && d.role == store.RoleDestination {
		err = d.ownName(op, key, dir, name)
	}
	if err != nil {
		return store.FileStatus{}, classify(op, key, err)
	}
	return statusOf(info), nil
}

func statusOf(info fs.FileInfo) store.FileStatus {
	s := store.FileStatus{Mode: info.Mode(), Size: info.Size(), ModTime: info.ModTime().UTC(), Changed: changeTime(info)}
	s.ID, s.Links = linksOf(info)
	s.Owner, _ = ownerOf(info)
	return s
}

// Link implements store.FileSystem.
func (d *disk) Link(ctx context.Context, from string, want store.FileStatus, key string, opts store.PutOptions) (store.Object, error) {
	const op = "link"
	if err := d.writable(ctx, op, key, false); err != nil {
		return store.Object{}, err
	}
	if now, err := d.Status(from); err != nil || !now.SameVersion(want) {
		return store.Object{}, linkedFileChanged(key)
	}
	root, err := d.pathRoot()
	if err != nil {
		return store.Object{}, classify(op, key, err)
	}
	prefix, _ := splitKey(key)
	t, err := d.newTemp(op, key, opts.Task, func(_ folder, name string) (*rawFile, error) {
		return nil, root.Link(from, prefix+name)
	})
	if err != nil {
		return store.Object{}, err
	}
	return t.publishLink(ctx, want, opts)
}

func linkedFileChanged(key string) error {
	return newError(store.Changed, "link", key, "the file to link to has changed")
}

// publishLink renames a temporary hard link to its target if it turns out to be the file that the
// caller wants, and otherwise discards it.
func (t *tempFile) publishLink(ctx context.Context, want store.FileStatus, opts store.PutOptions) (store.Object, error) {
	defer t.discard()
	op, key, temp := t.op, t.key, t.name
	info, err := t.dir.Lstat(temp)
	if err != nil {
		return store.Object{}, classify(op, key, err)
	}
	if !statusOf(info).SameVersion(want) {
		return store.Object{}, linkedFileChanged(key)
	}
	if err := t.publish(ctx, opts); err != nil {
		return store.Object{}, err
	}
	// A rename leaves both names in place if they already belong to the same file.
	if err := t.dir.Remove(temp); err != nil && !isMissing(err) {
		return store.Object{}, classify(op, key, err)
	}
	return store.Object{Key: key, Size: info.Size(), ModTime: info.ModTime().UTC(), Written: t.publishedAt(info)}, nil
}
