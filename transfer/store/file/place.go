package file

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file/internal/dirfd"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// heldDir is an open directory, along with its identity at the time it was opened. All access goes
// through the handle. A normal unmount therefore fails as busy, and after a lazy unmount the handle
// still refers to the detached file system rather than to the empty mount point.
type heldDir struct {
	root     *os.Root   // for paths
	dir      *dirfd.Dir // the same directory, for its entries
	file     *os.File   // the same directory, for its own attributes
	path     string     // the path it was opened with
	dirID    dirID
	identity mount.Identity
}

// dirID identifies a directory on this machine for as long as the directory is open.
type dirID struct {
	mount uint64 // the mount ID; 0 if unavailable
	info  fs.FileInfo
}

func (a dirID) same(b dirID) bool { return a.mount == b.mount && store.SameFile(a.info, b.info) }

// processVolume returns the mount.Identity.Volume for a system that has no boot ID. No other node has it.
var processVolume = sync.OnceValue(rand.Text)

// holdDir opens a directory and records its identity.
func holdDir(path string) (*heldDir, error) {
	root, err := os.OpenRoot(path)
	if err != nil {
		return nil, err
	}
	return holdRoot(root, path)
}

// holdRoot is like holdDir for an already open root. It takes ownership of root, and closes it on
// error.
func holdRoot(root *os.Root, path string) (*heldDir, error) {
	file, err := root.Open(".")
	if err != nil {
		return nil, errors.Join(err, root.Close())
	}
	h := &heldDir{root: root, file: file, path: path}
	if h.dir, err = dirfd.FromRoot(root); err != nil {
		return nil, errors.Join(err, file.Close(), root.Close())
	}
	if h.dirID, err = dirIDOf(file); err == nil {
		h.identity, err = identify(file, path, h.dirID)
	}
	if err == nil {
		h.identity.Empty, err = isEmpty(h.dir)
	}
	if err != nil {
		return nil, errors.Join(err, h.close())
	}
	return h, nil
}

func (h *heldDir) close() error {
	if h == nil {
		return nil
	}
	return errors.Join(h.file.Close(), h.dir.Close(), h.root.Close())
}

func dirIDOf(file *os.File) (dirID, error) {
	info, err := file.Stat()
	return dirID{mount: mountOf(file), info: info}, err
}

func isEmpty(root *dirfd.Dir) (bool, error) {
	names, err := openNames(root)
	if err != nil {
		return false, err
	}
	defer names.Close()
	_, err = names.Readdirnames(1)
	if errors.Is(err, io.EOF) {
		return true, nil
	}
	return false, err
}

// checkUnchanged verifies that h.path still resolves to the open directory.
func (h *heldDir) checkUnchanged() error {
	now, err := os.Open(h.path)
	if err != nil {
		return fmt.Errorf("%s can no longer be opened (was it unmounted?): %w", h.path, rootCause(err))
	}
	defer now.Close()
	at, err := dirIDOf(now)
	if err != nil {
		return fmt.Errorf("%s: %w", h.path, rootCause(err))
	}
	if at.same(h.dirID) {
		return nil
	}
	there := "another directory"
	if id, err := identify(now, h.path, at); err == nil {
		there = id.String()
	}
	return fmt.Errorf("%s has changed (was it unmounted or remounted?): it was %s and is now %s", h.path, &h.identity, there)
}

// Identity returns the identity of the root directory. If a destination's root does not exist yet,
// the result describes the file system on which it will be created, and has no inode.
func (d *disk) Identity(ctx context.Context) (mount.Identity, error) {
	if err := contextError(ctx, "identify", ""); err != nil {
		return mount.Identity{}, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	_, err := d.openRoot()
	switch {
	case err == nil:
		return d.withPath(d.root.identity), nil
	case isMissing(err) && d.above != nil:
		id := d.above.identity
		id.Inode, id.Born, id.Empty, id.Submounts = 0, 0, true, ""
		id.Missing = strings.Count(d.below(), string(filepath.Separator)) + 1
		return d.withPath(id), nil
	}
	return mount.Identity{}, classifyRoot("identify", d.path, err)
}

// withPath sets the Path of the root's identity, if the mount point is known.
func (d *disk) withPath(id mount.Identity) mount.Identity {
	if below, err := filepath.Rel(id.MountPoint, d.path); err == nil {
		sum := sha256.Sum256([]byte(below))
		id.Path = hex.EncodeToString(sum[:8])
	}
	return id
}

// SamePlace verifies that the location's path still resolves to the open directory.
func (d *disk) SamePlace(ctx context.Context) error {
	if err := contextError(ctx, "check", ""); err != nil {
		return err
	}
	d.mu.Lock()
	h := d.root
	if h == nil {
		h = d.above
	}
	d.mu.Unlock()
	if h == nil {
		return nil // nothing has been opened yet
	}
	if err := h.checkUnchanged(); err != nil {
		return &store.Error{Op: "check", Class: store.Misconfigured, Err: err}
	}
	return nil
}

// holdParent opens the nearest existing ancestor of a missing root and keeps it open, so that the
// root can only be created below it. On success it returns its argument, which is the error from
// opening the root. The caller must hold mu.
func (d *disk) holdParent(missing error) error {
	for dir := filepath.Dir(d.path); ; dir = filepath.Dir(dir) {
		above, err := holdDir(dir)
		switch {
		case err == nil:
			d.above = above
			return missing
		case !isMissing(err) || filepath.Dir(dir) == dir:
			return classifyRoot("open", dir, err)
		}
	}
}

// openBelow opens the root through the handle of the ancestor directory that holdParent opened. The
// caller must hold mu.
func (d *disk) openBelow() (*heldDir, error) {
	root, err := d.above.root.OpenRoot(d.below())
	if err != nil {
		return nil, err
	}
	h, err := holdRoot(root, d.path)
	if err == nil && h.dirID.mount == d.above.dirID.mount {
		// Start from the ancestor's identity, which is available even if its file system has since
		// been unmounted.
		id := d.above.identity
		id.Inode, id.Born, id.Empty = h.identity.Inode, h.identity.Born, h.identity.Empty
		id.Submounts = h.identity.Submounts
		h.identity = id
	}
	return h, err
}

// below returns the path from the ancestor directory that holdParent opened to the store's root.
func (d *disk) below() string {
	rest, err := filepath.Rel(d.above.path, d.path)
	if err != nil {
		return "." // cannot happen, because d.above.path is a prefix of d.path
	}
	return rest
}

// CreateRoot creates the root of a destination if it is missing, with the permissions of the source's
// root. It fails if the root is not in the same mount as the directory want. If this process can change
// owners, a new root gets the owner of the root of owners. want, source and owners may each be nil.
func CreateRoot(
	ctx context.Context, cfg store.Config, want *mount.Identity, source store.PermissionSource, owners store.Owned,
) (err error) {
	s, err := Open(ctx, cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	d, _ := asDisk(s)
	id, err := d.Identity(ctx)
	if err != nil {
		return err
	}
	if want != nil && !want.MatchesMount(&id) {
		return newError(store.Misconfigured, "open", "", fmt.Sprintf("this node sees %s, but the job uses %s", &id, want))
	}
	if source != nil {
		d.KeepPermissions(source)
	}
	if owners != nil && d.GivesAway() {
		d.KeepOwners(owners)
	}
	if _, err := d.makeRoot(); err != nil {
		return classifyRoot("create", d.path, err)
	}
	return nil
}

// makeBelow creates the root and any missing ancestors, and makes them durable. The caller must
// hold mu.
func (d *disk) makeBelow() error {
	rest := d.below()
	err := d.above.root.MkdirAll(filepath.Dir(rest), 0o777)
	if err == nil {
		err = d.makeRootIn(filepath.Split(rest))
	}
	if isMissing(err) { // the directory was removed while it was open
		return newError(store.Transient, "put", "", d.above.path+" was removed")
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	for dir := filepath.Dir(rest); ; dir = filepath.Dir(dir) {
		if err := d.syncIn(d.above.root, dir); err != nil || dir == "." {
			return err
		}
	}
}

// makeRootIn creates the root, which is name in the directory at a path below d.above.
func (d *disk) makeRootIn(path, name string) error {
	parent, err := takeDir(d.above.root.OpenRoot(filepath.Clean(path)))
	if err != nil {
		return err
	}
	defer func() { _ = parent.Close() }() // Closing a directory loses nothing.
	return d.makeDir(parent, name, "")
}

// syncIn makes a directory's entries durable.
func (d *disk) syncIn(root *os.Root, dir string) error {
	f, err := root.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	return d.syncDir(f)
}

// sanitizeName truncates a name from the operating system and replaces invalid UTF-8, so that it
// can be encoded as JSON.
func sanitizeName(s string) string {
	const limit = 1000
	if len(s) > limit {
		s = s[:limit]
	}
	return strings.ToValidUTF8(s, "?")
}

// Place implements store.PathBacked.
func (d *disk) Place() string { return filepath.ToSlash(d.path) }

// Anchors describes the points in a file:// location at which a whole tree can appear without any
// timestamp in it changing. The key "" maps to the location's resolved path. On Linux, each mount
// point below the root also has an entry, keyed by its relative path. A value changes when a
// different tree is linked or mounted there. Anchors returns nil if the location does not exist.
func Anchors(at store.Location) map[string]string {
	root, err := filepath.EvalSymlinks(nativePath(at.Path))
	if err != nil {
		return nil
	}
	anchors := map[string]string{"": root}
	addMountsBelow(anchors, root)
	return anchors
}
