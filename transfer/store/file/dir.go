package file

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// handle returns the open root. It fails with fs.ErrNotExist while the directory is missing.
func (d *disk) handle() (*os.Root, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.openRoot()
}

// held returns the root if it is open, and otherwise nil.
func (d *disk) held() *heldDir {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.root
}

func (d *disk) openRoot() (*os.Root, error) {
	if d.closed {
		return nil, fs.ErrClosed
	}
	if d.root != nil {
		return d.root.root, nil
	}
	root, err := d.holdRoot()
	if err == nil {
		err = d.guardRoot(root)
	}
	if err != nil {
		return nil, err
	}
	d.root, d.nameMax, d.base = root, nameMax(d.path), pathOf(root)
	return root.root, nil
}

// holdRoot opens the root. If a destination's root is missing, it holds the nearest existing
// ancestor open instead, so that the root can only be created below that directory.
func (d *disk) holdRoot() (*heldDir, error) {
	if d.above != nil {
		return d.openBelow()
	}
	root, err := holdDir(d.path)
	if isMissing(err) && d.role == store.RoleDestination {
		err = d.holdParent(err)
	}
	return root, err
}

// longestName returns the maximum length of a file name; see tooLong for the unit.
func (d *disk) longestName() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.nameMax == 0 {
		return defaultNameMax
	}
	return d.nameMax
}

// makeRoot returns the open root of a destination. If the root is missing, makeRoot creates it and
// syncs its ancestors.
func (d *disk) makeRoot() (*os.Root, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	root, err := d.openRoot()
	if d.above == nil || !isMissing(err) {
		return root, err
	}
	if err := d.makeBelow(); err != nil {
		return nil, err
	}
	return d.openRoot()
}

// folder is an open directory below the root. Callers pass it only single path elements, so no path
// resolution takes place.
type folder struct {
	*os.Root
	file  *os.File // the same directory, only for calls relative to it; nil if it is opened on demand
	owned bool
	users *atomic.Int32 // reference count of a shared handle; nil if not shared
	// newPerm caches the permissions that a new file gets in this directory, with permKnown set. It
	// is nil if the handle is not shared.
	newPerm *atomic.Uint32
}

// close releases the handle, unless it is the store's root. It ignores errors, because the
// directory was only read.
func (f folder) close() {
	if f.owned && (f.users == nil || f.users.Add(-1) == 0) {
		_ = f.Close()
		if f.file != nil {
			_ = f.file.Close()
		}
	}
}

// openFolder opens the directory for a prefix, which must be "" or end in "/". It follows symbolic
// links only if the location has links=follow.
func (d *disk) openFolder(prefix string) (folder, error) {
	root, err := d.handle()
	if err != nil {
		return folder{}, err
	}
	if d.options.links == linksFollow && prefix != "" {
		linked, err := d.openLinked(prefix)
		if err != nil {
			return folder{}, err
		}
		return folder{Root: linked, owned: true}, nil
	}
	return d.walk(root, prefix, keepMissing)
}

// missingFunc is called by a walk for a directory that does not exist. The argument upTo is the
// prefix up to and including that directory. If it returns nil, the walk tries once more.
type missingFunc func(parent *os.Root, name, upTo string) error

// keepMissing is the walk callback that creates no directories.
func keepMissing(*os.Root, string, string) error { return fs.ErrNotExist }

// makeFolder opens the directory for a prefix in order to write key, creating any missing
// directories.
func (d *disk) makeFolder(op, key, prefix string) (folder, error) {
	root, err := d.makeRoot()
	if err != nil {
		return folder{}, classify(op, key, err)
	}
	f, err := d.walkRecent(root, prefix, func(parent *os.Root, name, made string) error {
		err := d.makeDir(parent, name, made)
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		d.synced.forget(made)
		return nil
	})
	if err == nil {
		if err = d.ownFolders(op, key, root, prefix, true); err != nil {
			f.close()
			f = folder{}
		}
	}
	switch {
	case errors.Is(err, errNotDir):
		return folder{}, blockedError(op, key, root, prefix, "a file")
	case errors.Is(err, errLink):
		return folder{}, blockedError(op, key, root, prefix, "a symbolic link")
	}
	return f, classify(op, key, err)
}

// blockedError returns the error for a key that has an ancestor that is not a directory.
func blockedError(op, key string, root *os.Root, prefix, what string) error {
	at := prefix[:blockedAt(root, prefix)]
	return newError(store.Permanent, op, key, fmt.Sprintf("%q is %s at the destination, so nothing can be written below it", at, what))
}

// blockedAt returns the length of the shortest leading part of prefix that is not a directory.
func blockedAt(root *os.Root, prefix string) int {
	for i := range len(prefix) {
		if prefix[i] != '/' {
			continue
		}
		if info, err := root.Lstat(prefix[:i]); err != nil || !info.IsDir() {
			return i
		}
	}
	return len(prefix)
}

// walk opens each directory in prefix in turn, starting at root, and returns the last.
func (d *disk) walk(root *os.Root, prefix string, missing missingFunc) (folder, error) {
	at := folder{Root: root}
	for done := 0; done < len(prefix); {
		name, _, _ := strings.Cut(prefix[done:], "/")
		done += len(name) + 1
		next, err := d.step(at.Root, name, prefix[:done], missing)
		at.close()
		if err != nil {
			return folder{}, err
		}
		at = folder{Root: next, owned: true}
	}
	return at, nil
}

// step is like descend, but calls the function missing if the directory does not exist.
func (d *disk) step(parent *os.Root, name, upTo string, missing missingFunc) (*os.Root, error) {
	next, err := d.descend(parent, name)
	if !isMissing(err) {
		return next, err
	}
	if err := missing(parent, name, upTo); err != nil {
		return nil, err
	}
	return d.descend(parent, name)
}

// descend opens the subdirectory name of parent without following a symbolic link. os.Root alone
// would follow a link that stays inside the root, so that a write could modify a different key.
func (d *disk) descend(parent *os.Root, name string) (*os.Root, error) {
	child, _, err := d.descendInfo(parent, name)
	return child, err
}

// descendInfo is like descend, and also describes the subdirectory.
func (d *disk) descendInfo(parent *os.Root, name string) (*os.Root, fs.FileInfo, error) {
	before, err := parent.Lstat(name)
	switch {
	case err != nil:
		return nil, nil, err
	case before.Mode()&fs.ModeSymlink != 0:
		return nil, nil, errLink
	case !before.IsDir():
		return nil, nil, errNotDir
	}
	if reason := d.guard.Find(before); reason != nil {
		return nil, nil, reason
	}
	child, err := parent.OpenRoot(name)
	if err != nil {
		return nil, nil, err
	}
	after, err := child.Lstat(".")
	if err == nil && !os.SameFile(before, after) {
		err = errLink
	}
	if err != nil {
		_ = child.Close()
		return nil, nil, err
	}
	return child, after, nil
}

// native returns the file system path of a key or prefix, for calls that follow links. The root
// must already be open.
func (d *disk) native(key string) string {
	return filepath.Join(d.base, filepath.FromSlash(d.nameOf(key)))
}
