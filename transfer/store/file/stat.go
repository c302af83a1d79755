package file

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"
	"syscall"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file/internal/dirfd"
)

// errIsDir indicates that an entry is not an object because it is a directory or a followed link to
// one.
var errIsDir = errors.New("is a directory")

// statEntry returns the object for key, which is name in dir. It applies the rule for symbolic
// links, and marks protected files as skipped.
func (d *disk) statEntry(dir *dirfd.Dir, key, name string) (store.Object, fs.FileInfo, error) {
	info, err := dir.Lstat(name)
	if err != nil {
		return store.Object{}, nil, err
	}
	return d.describe(dir, key, name, info)
}

// lstat describes the entry name in dir. For the result fresh, see store.Object.Fresh.
func (d *disk) lstat(dir folder, name string, bypassCache bool) (info fs.FileInfo, fresh bool, err error) {
	if bypassCache {
		return d.lstatFresh(dir, name)
	}
	info, err = dir.Lstat(name)
	return info, false, err
}

// describe is like statEntry, but takes the result of an earlier Lstat.
func (d *disk) describe(dir *dirfd.Dir, key, name string, info fs.FileInfo) (store.Object, fs.FileInfo, error) {
	o, info, err := d.describeUnread(dir, key, name, info)
	if err == nil && o.Kind == store.KindObject {
		if reason := d.guardText(dir, key, name, o.Size); reason != nil {
			return skippedObject(key, info, store.WhyLeftOut(reason)), info, nil
		}
		o.Written = d.changeTimeAt(dir, name, info)
	}
	return o, info, err
}

// describeUnread is like describe, but omits the checks that open the file.
func (d *disk) describeUnread(dir *dirfd.Dir, key, name string, info fs.FileInfo) (store.Object, fs.FileInfo, error) {
	if d.isBeingRemoved(name, info) {
		return skippedObject(key, info, "being deleted by a move"), info, nil
	}
	if isLink(info) {
		return d.statLink(dir, key, name, info)
	}
	if reason := d.guard.Find(info); reason != nil {
		return skippedObject(key, info, store.WhyLeftOut(reason)), info, nil
	}
	return describeFile(key, info)
}

func isLink(info fs.FileInfo) bool { return info.Mode()&fs.ModeSymlink != 0 }

// isFile reports whether an entry is read like a regular file. That includes the files that package os
// calls irregular, which are Windows reparse points such as cloud placeholders. A driver supplies
// their content. If none does, opening the file fails, so that it is never left out unnoticed.
func isFile(info fs.FileInfo) bool { return info.Mode().Type()&^fs.ModeIrregular == 0 }

func (d *disk) statLink(dir *dirfd.Dir, key, name string, info fs.FileInfo) (store.Object, fs.FileInfo, error) {
	switch d.options.links {
	case linksKeep:
		target, err := dir.Readlink(name)
		if err != nil {
			return store.Object{}, info, err
		}
		return store.Object{Key: key, Kind: store.KindSymlink, ModTime: info.ModTime().UTC(), Target: target, Written: changeTime(info)},
			info, nil
	case linksFollow:
		target, err := os.Stat(d.native(key))
		switch {
		case isAbsent(err):
			return skippedObject(key, info, store.ReasonBrokenLink), info, nil
		case errors.Is(err, syscall.ELOOP):
			return skippedObject(key, info, store.ReasonLinkLoop), info, nil
		case err != nil:
			return store.Object{}, info, err
		}
		if reason := d.guardLinked(key, target); reason != nil {
			return skippedObject(key, info, store.WhyLeftOut(reason)), info, nil
		}
		return describeFile(key, target)
	}
	return skippedObject(key, info, store.ReasonSymlink), info, nil
}

// describeFile returns the object for an entry that is not a symbolic link.
func describeFile(key string, info fs.FileInfo) (store.Object, fs.FileInfo, error) {
	switch mode := info.Mode(); {
	case isFile(info):
		return store.Object{
			Key: key, Size: info.Size(), ModTime: info.ModTime().UTC(), Written: changeTime(info),
			Identity: inodeNumber(info), Features: store.FeatureHardLink.If(hasHardLinks(info)), Accessed: accessedOf(info),
			Rights: rightsOf(info),
		}, info, nil
	case mode.IsDir():
		return store.Object{}, info, errIsDir
	case mode&fs.ModeSocket != 0:
		return skippedObject(key, info, "socket"), info, nil
	case mode&fs.ModeNamedPipe != 0:
		return skippedObject(key, info, "pipe"), info, nil
	}
	return skippedObject(key, info, "device"), info, nil
}

// Stat describes a file, link or special file, or a directory if the key ends in "/". At a source
// it succeeds only for an empty directory, because other directories are not objects.
func (d *disk) Stat(ctx context.Context, key string) (store.Object, error) {
	if err := contextError(ctx, "stat", key); err != nil {
		return store.Object{}, err
	}
	return d.stat("stat", key)
}

func (d *disk) stat(op, key string) (store.Object, error) {
	c := statCursor{d: d}
	defer c.Close()
	return c.stat(op, key)
}

func (c *statCursor) stat(op, key string) (store.Object, error) {
	d := c.d
	if name := strings.TrimSuffix(key, "/"); d.role == store.RoleDestination && d.badName(name) != "" {
		// the write will report the invalid name
		return store.Object{}, newError(store.NotFound, op, key, d.badName(name))
	}
	if strings.HasSuffix(key, "/") {
		return d.statDir(op, key)
	}
	dir, name, err := c.find(op, key)
	if err != nil {
		return store.Object{}, err
	}
	o, _, err := d.statEntry(dir.Dir, key, name)
	if isAbsent(err) || errors.Is(err, errIsDir) {
		return store.Object{}, notFound(op, key)
	}
	if err == nil && d.role == store.RoleDestination {
		err = d.ownName(op, key, dir, name)
	}
	o.Key, o.Meta = key, &store.Metadata{}
	return o, classify(op, key, err)
}

func (d *disk) statDir(op, key string) (store.Object, error) {
	if err := d.checkKey(op, key, true); err != nil {
		return store.Object{}, err
	}
	if d.single != nil {
		return store.Object{}, notFound(op, key)
	}
	dir, err := d.openFolder(key)
	if isAbsent(err) || errors.Is(err, errLink) {
		return store.Object{}, notFound(op, key)
	}
	if err != nil {
		return store.Object{}, classify(op, key, err)
	}
	defer dir.close()
	info, err := dir.Lstat(".")
	if err == nil && d.role == store.RoleSource {
		err = d.provedEmpty(op, key, dir)
	}
	if err != nil {
		return store.Object{}, classify(op, key, err)
	}
	o := directoryObject(key, info)
	o.Meta, o.Accessed = &store.Metadata{}, accessedOf(info)
	return o, nil
}

// provedEmpty returns an error if a source directory is not empty. The directory may have been
// unreadable when it was listed, and treating it as a marker now would silently lose its contents.
func (d *disk) provedEmpty(op, key string, dir folder) error {
	f, err := openNames(dir.Dir)
	if err != nil {
		return err
	}
	defer f.Close()
	switch hasContent, err := d.hasContent(key, dir, f); {
	case err != nil:
		return err
	case !hasContent && !d.options.emptyDirs:
		return notFound(op, key)
	case !hasContent:
		return nil
	}
	return &store.Error{Op: op, Key: key, Class: store.Permanent, Err: store.ErrUnlisted,
		Hint: "a key list must name each file; if the job has no key list, run it again to pick up these files"}
}

// find opens the directory that contains key and returns it with the file's name. key must not be a
// directory marker.
func (d *disk) find(op, key string) (folder, string, error) {
	if err := d.checkKey(op, d.nameOf(key), false); err != nil {
		return folder{}, "", err
	}
	prefix, name := splitKey(key)
	// Even the move of a single file has to see the probes and markers beside it.
	if d.single != nil && (key == d.single.key || prefix != "" || !store.IsTemporary(key)) {
		if key != d.single.key {
			return folder{}, "", notFound(op, key)
		}
		name = d.single.name
	}
	dir, err := d.openRecent(prefix)
	switch {
	case err == nil:
		return dir, name, nil
	case prefix == "":
		return folder{}, "", d.rootError(op, err)
	case isAbsent(err), errors.Is(err, errLink):
		return folder{}, "", notFound(op, key)
	}
	return folder{}, "", classify(op, key, err)
}

func notFound(op, key string) error { return newError(store.NotFound, op, key, "no such file") }
