package file

import (
	"syscall"

	"github.com/bucketbrigade/brigade/transfer/store"
)

var _ store.SmallFileReader = (*disk)(nil)

// ReadSmall implements store.SmallFileReader. It leaves large files to Open, which flushes their mapped
// pages, and also the files whose content or resolved path the guard has to check.
func (d *disk) ReadSmall(key string, content []byte) (o store.Object, attrs store.FileAttrs, ok bool) {
	if len(content) > readAhead || d.role != store.RoleSource || d.options.links == linksFollow || d.single != nil {
		return o, attrs, false
	}
	dir, name, err := d.findCached(key)
	if err != nil {
		return o, attrs, false
	}
	defer dir.close()
	info, err := dir.Lstat(name)
	if err != nil || !info.Mode().IsRegular() || info.Size() != int64(len(content)) {
		return o, attrs, false
	}
	if d.guard.Find(info) != nil || d.guard.MayBeOwn(name, info.Size()) {
		return o, attrs, false
	}
	var fd int
	err = dir.Control(func(dirFD int) (err error) {
		const flags = syscall.O_RDONLY | syscall.O_NOFOLLOW | syscall.O_NONBLOCK | syscall.O_NOCTTY | syscall.O_CLOEXEC
		open := func(flag int) (int, error) { return syscall.Openat(dirFD, name, flags|flag, 0) }
		fd, err = openToRead(d, info, open, func(fd int) uintptr { return uintptr(fd) })
		return err
	})
	if err != nil {
		return o, attrs, false
	}
	defer func() { _ = syscall.Close(fd) }() // the file was only read
	o, _, _ = describeFile(key, info)        // never fails for a regular file
	o.Meta = &store.Metadata{}
	mayHaveACL, listed := listsXattrs(fd)
	o.Features |= store.FeatureXattrs.If(mayHaveACL)
	if !readUnchanged(fd, content, info.Sys().(*syscall.Stat_t)) {
		return o, attrs, false
	}
	attrs = store.FileAttrs{Known: true, Sparse: hasHoles(info), Rights: store.FileRights{Rights: o.Rights}}
	attrs.NoXattrs = listed && !mayHaveACL
	if mayHaveACL {
		attrs.Rights, _ = d.Permissions(key) // A key that could be read always has permissions.
	}
	if d.ShareDescriptor() != "" { // Its ACL takes further calls, which only a file system needs.
		attrs = store.FileAttrs{}
	}
	// Replacing a directory changes nothing in the files below it, so check the whole path too.
	root := d.held()
	return o, attrs, root != nil && leadsTo(root.dir, key, info)
}

// findCached is like find, but does not check that a cached directory is still at its path.
func (d *disk) findCached(key string) (folder, string, error) {
	if err := d.checkKey("open", key, false); err != nil {
		return folder{}, "", err
	}
	prefix, name := splitKey(key)
	if kept, ok := d.recent.get(prefix); ok {
		return kept.folder, name, nil
	}
	dir, err := d.openRecent(prefix)
	return dir, name, err
}

// readUnchanged fills content from an open file, and reports whether before still describes that
// file afterward. It uses pread, which consumes nothing from a pipe that has replaced the file.
func readUnchanged(fd int, content []byte, before *syscall.Stat_t) bool {
	n, err := syscall.Pread(fd, content, 0)
	var after syscall.Stat_t
	if err != nil || n != len(content) || syscall.Fstat(fd, &after) != nil {
		return false
	}
	return after.Dev == before.Dev && after.Ino == before.Ino && after.Nlink == before.Nlink &&
		after.Size == before.Size && after.Mtim == before.Mtim && after.Ctim == before.Ctim
}
