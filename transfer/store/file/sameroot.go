package file

import (
	"errors"
	"io/fs"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// An open directory keeps a local or NFS root on its file system. SMB and FUSE address files by path, so a
// server that starts before its disk answers from the empty mount point. The absence of a file therefore
// counts only after checkSameRoot.

var errOtherRoot = errors.New("the server now shows another directory; is its disk mounted?")

// checkSameRoot returns an error if a source's root is not on the file system on which it was opened.
func (d *disk) checkSameRoot() error {
	root := d.held()
	if root == nil || d.role != store.RoleSource || root.identity.IsLocal() || mount.IsNFS(root.identity.Type) {
		return nil
	}
	now, err := root.statFresh()
	if err == nil && inodeNumber(now) == inodeNumber(root.dirID.info) && !d.hasLostEverything(root, now) {
		return nil
	}
	return &store.Error{Op: "list", Class: store.Transient, Err: errOtherRoot}
}

// hasLostEverything reports whether a root without real inode numbers has become empty since it was opened.
// That is the only sign of another disk there.
func (d *disk) hasLostEverything(root *heldDir, now fs.FileInfo) bool {
	switch {
	case !root.identity.InventsInodes, root.identity.Empty:
		return false
	case d.recovers.Load(): // A move empties its source.
		return false
	case now.ModTime().Equal(root.dirID.info.ModTime()):
		return false
	}
	empty, err := isEmpty(root.dir)
	return empty || err != nil
}

// statFresh asks the server for the attributes of the directory.
func (h *heldDir) statFresh() (fs.FileInfo, error) {
	if err := (folder{Dir: h.dir}).refresh(""); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		return nil, err
	}
	return h.file.Stat()
}

// rootID returns the identity of the root, after checkSameRoot.
func (d *disk) rootID() (id rootID, err error) {
	if _, err := d.handle(); err != nil {
		return id, d.rootError("list", err)
	}
	root := d.held()
	if root == nil {
		return id, classify("list", "", fs.ErrClosed)
	}
	id.inode = inodeNumber(root.dirID.info)
	if root.identity.KeepsBirthTimes() {
		id.born = root.identity.Born
	}
	if root.identity.InventsInodes {
		_, total, _ := fsutil.DiskSpace(pathOf(root)) // 0 means unknown.
		info, err := root.file.Stat()
		if err != nil {
			return id, classifyRoot("list", d.path, err)
		}
		id.capacity, id.modified = int64(total), info.ModTime().UnixNano()
	}
	return id, d.checkSameRoot()
}
