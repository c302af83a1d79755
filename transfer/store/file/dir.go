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
	"github.com/bucketbrigade/brigade/transfer/store/file/internal/dirfd"
)

// handle returns the open root. It fails with fs.ErrNotExist while the directory is missing.
func (d *disk) handle() (*dirfd.Dir, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.openRoot()
}

// pathRoot is like handle, for calls that take a path of several elements.
func (d *disk) pathRoot() (*os.Root, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, err := d.openRoot(); err != nil {
		return nil, err
	}
	return d.root.root, nil
}

// held returns the root if it is open, and otherwise nil.
func (d *disk) held() *heldDir {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.root
}

func (d *disk) openRoot() (*dirfd.Dir, error) {
	if d.closed {
		return nil, fs.ErrClosed
	}
	if d.root != nil {
		return d.root.dir, nil
	}
	root, err := d.holdRoot()
	if err == nil {
		err = d.guardRoot(root)
	}
	if err != nil {
		return nil, err
	}
	d.root, d.nameMax, d.base = root, nameMax(d.path), pathOf(root)
	return root.dir, nil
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
func (d *disk) makeRoot() (*dirfd.Dir, error) {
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
	*dirfd.Dir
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
		return folder{Dir: linked, owned: true}, nil
	}
	return d.walk(root, prefix, keepMissing)
}

// missingFunc is called by a walk for a directory that does not exist. The argument upTo is the
// prefix up to and including that directory. If it returns nil, the walk tries once more.
type missingFunc func(parent *dirfd.Dir, name, upTo string) error

// keepMissing is the walk callback that creates no directories.
func keepMissing(*dirfd.Dir, string, string) error { return fs.ErrNotExist }

// makeFolder opens the directory for a prefix in order to write key, creating any missing
// directories.
func (d *disk) makeFolder(op, key, prefix string) (folder, error) {
	root, err := d.makeRoot()
	if err != nil {
		return folder{}, classify(op, key, err)
	}
	f, err := d.walkRecent(root, prefix, func(parent *dirfd.Dir, name, made string) error {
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
		return folder{}, d.blockedError(op, key, prefix, "a file")
	case errors.Is(err, errLink):
		return folder{}, d.blockedError(op, key, prefix, "a symbolic link")
	}
	return f, classify(op, key, err)
}

// blockedError returns the error for a key that has an ancestor that is not a directory.
func (d *disk) blockedError(op, key, prefix, what string) error {
	at := prefix[:d.blockedAt(prefix)]
	return newError(store.Permanent, op, key, fmt.Sprintf("%q is %s at the destination, so nothing can be written below it", at, what))
}

// blockedAt returns the length of the shortest leading part of prefix that is not a directory.
func (d *disk) blockedAt(prefix string) int {
	for i := range len(prefix) {
		if prefix[i] != '/' {
			continue
		}
		if info, err := os.Lstat(d.native(prefix[:i])); err != nil || !info.IsDir() {
			return i
		}
	}
	return len(prefix)
}

// walk opens each directory in prefix in turn, starting at root, and returns the last.
func (d *disk) walk(root *dirfd.Dir, prefix string, missing missingFunc) (folder, error) {
	at := folder{Dir: root}
	for done := 0; done < len(prefix); {
		name, _, _ := strings.Cut(prefix[done:], "/")
		done += len(name) + 1
		next, _, err := d.step(at.Dir, name, prefix[:done], missing)
		at.close()
		if err != nil {
			return folder{}, err
		}
		at = folder{Dir: next, owned: true}
	}
	return at, nil
}

// step is like descend, but calls the function missing if the directory does not exist.
func (d *disk) step(parent *dirfd.Dir, name, upTo string, missing missingFunc) (*dirfd.Dir, fs.FileInfo, error) {
	next, info, err := d.descend(parent, name)
	if !isMissing(err) {
		return next, info, err
	}
	if err := missing(parent, name, upTo); err != nil {
		return nil, nil, err
	}
	return d.descend(parent, name)
}

// descend opens and describes the subdirectory name of parent. It follows no symbolic link, because even one
// that stays inside the root would let a write modify a different key.
func (d *disk) descend(parent *dirfd.Dir, name string) (*dirfd.Dir, fs.FileInfo, error) {
	child, info, err := parent.OpenDir(name)
	if errors.Is(err, fs.ErrPermission) { // A protected directory is left out, even if it is unreadable.
		info, _ = parent.Lstat(name)
	}
	if reason := d.guard.Find(info); reason != nil {
		if child != nil {
			_ = child.Close() // Closing a directory loses nothing.
		}
		return nil, nil, reason
	}
	if err != nil {
		return nil, nil, err
	}
	return child, info, nil
}

// takeDir converts the results of opening an os.Root, and closes that.
func takeDir(root *os.Root, err error) (*dirfd.Dir, error) {
	if err != nil {
		return nil, err
	}
	defer func() { _ = root.Close() }() // Closing a directory loses nothing.
	return dirfd.FromRoot(root)
}

// native returns the file system path of a key or prefix, for calls that follow links. The root
// must already be open.
func (d *disk) native(key string) string {
	return filepath.Join(d.base, filepath.FromSlash(d.nameOf(key)))
}
