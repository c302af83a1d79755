package file

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file/internal/dirfd"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// dirProber implements nameProber for a directory.
type dirProber struct {
	folder
	// isSMB is set for Linux's SMB client. If a directory is looked up in another case, it stops using the
	// server's inode numbers for the whole mount.
	isSMB bool
}

func (d *disk) prober(dir folder) dirProber {
	root := d.held()
	return dirProber{folder: dir, isSMB: root != nil && mount.IsSMB(root.identity.Type)}
}

// same implements nameProber.
func (p dirProber) same(a, b string) (bool, error) {
	one, err := p.Lstat(a)
	if err != nil {
		return false, err
	}
	if !p.isSMB || !one.IsDir() { // Otherwise assume that b resolves, as it does on nearly every share.
		two, err := p.Lstat(b)
		if err != nil { // b does not exist or is not a valid name
			return false, nil
		}
		if store.SameFile(one, two) {
			return true, nil
		}
	}
	// Some mounts invent an inode number for each spelling, so only the listing shows two entries.
	names, err := p.list()
	if err != nil {
		return false, err
	}
	return !slices.Contains(names, a) || !slices.Contains(names, b), nil
}

// list implements nameProber.
func (f folder) list() ([]string, error) {
	names, err := openNames(f.Dir)
	if err != nil {
		return nil, err
	}
	defer names.Close()
	return names.Readdirnames(-1)
}

// lowers implements nameProber.
func (f folder) lowers() (bool, error) {
	name := strings.ToUpper(tempPrefix + rand.Text() + tempSuffix)
	made, err := f.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return false, err
	}
	names, err := f.list()
	return slices.Contains(names, strings.ToLower(name)), errors.Join(err, made.Close(), f.Remove(name))
}

// rename calls the function do to give the temporary file its final name, unless that name would
// collide with a differently spelled entry.
func (t *tempFile) rename(do func() error) error {
	prefix, _ := splitKey(t.key)
	dir := t.d.prober(t.dir)
	f, err := t.d.folds.at(dir, prefix, t.name)
	if err != nil {
		return err
	}
	if f == nil {
		return do()
	}
	f.Lock()
	defer f.Unlock()
	other, err := f.taken(dir, t.base)
	if err == nil && other == "" {
		if err = do(); err == nil {
			f.recordName(t.base)
			return nil
		}
		if errors.Is(err, fs.ErrExist) { // another process created the entry first
			if names, listErr := t.dir.list(); listErr == nil {
				f.recordListing(names)
				// If this lookup fails, the error from the rename is good enough.
				other, _ = f.taken(dir, t.base)
			}
		}
	}
	if other != "" {
		return collisionError(t.op, t.key, t.base, other)
	}
	return err
}

// ownFolders verifies that the directory for prefix and its ancestors exist under exactly these
// names, rather than under variants that the destination treats as equal. If claim is true and the
// file system lists names in lower case, it records the spelling in prefix as the real one.
func (d *disk) ownFolders(op, key string, root *dirfd.Dir, prefix string, claim bool) error {
	if d.folds.owns(prefix) {
		return nil
	}
	parent := parentOf(prefix)
	if err := d.ownFolders(op, key, root, parent, claim); err != nil {
		return err
	}
	// The writers of a deep tree all ask for the same ancestors, and each check costs a walk.
	if done := d.folds.owning.join(prefix); done != nil {
		defer done()
	}
	if d.folds.owns(prefix) {
		return nil
	}
	dir, err := d.walkRecent(root, parent, keepMissing)
	if err != nil {
		return err
	}
	defer dir.close()
	name := strings.TrimSuffix(prefix[len(parent):], "/")
	f, err := d.folds.at(d.prober(dir), parent, name)
	if err != nil {
		return err
	}
	if f != nil {
		if err := f.ownFolder(d.prober(dir), name, claim); err != nil {
			if other := (*otherNameError)(nil); errors.As(err, &other) {
				return collisionError(op, key, prefix, parent+other.name+"/")
			}
			return err
		}
	}
	d.folds.mu.Lock()
	defer d.folds.mu.Unlock()
	d.folds.remember(prefix)
	return nil
}

// otherNameError indicates that an entry exists under a differently spelled name.
type otherNameError struct{ name string }

// Error implements error.
func (o *otherNameError) Error() string { return "it already exists as " + o.name }

func (f *foldingDir) ownFolder(dir nameProber, name string, claim bool) error {
	f.Lock()
	defer f.Unlock()
	if f.names[foldName(name)] == "" { // created after the directory was last read
		names, err := dir.list()
		if err != nil {
			return err
		}
		f.recordListing(names)
	}
	find := f.other
	if claim {
		find = f.taken
	}
	other, err := find(dir, name)
	switch {
	case err != nil:
		return err
	case other != "":
		return &otherNameError{other}
	case claim:
		f.recordName(name)
	}
	return nil
}

// ownName verifies that the file that key resolves to has exactly that name. If it is a differently
// spelled object, the error has class NotFound.
func (d *disk) ownName(op, key string, dir folder, name string) error {
	root, err := d.handle()
	if err != nil {
		return err
	}
	prefix, _ := splitKey(key)
	if err := d.ownFolders(op, key, root, prefix, false); err != nil {
		if store.ClassOf(err) == store.Permanent || isAbsent(err) {
			return notFound(op, key)
		}
		return err
	}
	f, err := d.folds.at(d.prober(dir), prefix, name)
	if f != nil && err == nil {
		err = f.ownFolder(d.prober(dir), name, false)
	}
	if _, other := errors.AsType[*otherNameError](err); other || isAbsent(err) {
		return notFound(op, key)
	}
	return err
}
