package file

import (
	"errors"
	"io/fs"
	"os"

	"github.com/bucketbrigade/brigade/transfer/internal/rights"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

// SetAccess implements store.AccessWriter.
func (d *disk) SetAccess(key string, have store.FileStatus, owner store.Owner, mode store.ModeOfOwner) error {
	const op = "set owner and mode"
	if d.role == store.RoleSource {
		return newError(store.Permanent, op, key, "the store was opened as a source and is read-only")
	}
	dir, name, err := d.find(op, key)
	if err != nil {
		return err
	}
	defer dir.close()
	if have.Mode&fs.ModeSymlink != 0 {
		_, err := changeOwner(func(uid, gid int) error { return dir.Lchown(name, uid, gid) }, owner)
		return classify(op, key, err)
	}
	// Another user may replace the name at any time, so all changes use one descriptor.
	f, err := dir.OpenFile(name, os.O_RDONLY|openNonblock, 0)
	if err != nil {
		return classify(op, key, unlessRefused(err))
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return classify(op, key, err)
	}
	if now := statusOf(info); !now.SameVersion(have) || now.Owner != have.Owner {
		return newError(store.Changed, op, key, "the file has changed")
	}
	return classify(op, key, d.setAccess(f, have, owner, mode))
}

func (d *disk) setAccess(f *os.File, was store.FileStatus, owner store.Owner, modeOf store.ModeOfOwner) error {
	keepsACL, mode := d.acls.preserved.Load(), modeOf(owner)
	if owner != was.Owner {
		attrs, err := xattr.Of(f).Read() // Not every file system has attributes.
		if err == nil && attrs[xattr.NFS4ACL] == "" {
			keepsACL = false
		}
		if excess := was.Mode &^ mode & rights.Shared; excess != 0 { // The new group must not have them for a moment.
			_ = f.Chmod(was.Mode &^ excess) // The last chmod reports an error.
		}
		complete, err := changeOwner(f.Chown, owner)
		if err == nil && len(attrs) > 0 { // A chown removes security.capability.
			_, err = xattr.Of(f).Apply(&store.XattrUpdate{Want: attrs})
		}
		if err != nil {
			return err
		}
		now, err := f.Stat()
		if err != nil {
			return err
		}
		mode = modeOf(rightsOf(now).Owner())
		if !complete {
			mode &^= fs.ModeSetuid | fs.ModeSetgid
		}
		if !complete && statusOf(now).Mode == mode { // A chmod would change the ctime, and so void the evidence.
			return nil
		}
	}
	if keepsACL {
		return unlessRefused(xattr.Chmod(f, mode))
	}
	return unlessRefused(f.Chmod(mode))
}

// changeOwner sets the user and the group, or else only the group. It reports whether it set both.
func changeOwner(chown func(uid, gid int) error, owner store.Owner) (complete bool, err error) {
	if err := chown(owner.UID, owner.GID); err == nil || unlessRefused(err) != nil {
		return err == nil, err
	}
	return false, unlessRefused(chown(-1, owner.GID))
}

// unlessRefused returns err, or nil if the process or the file system does not allow an owner or a mode.
func unlessRefused(err error) error {
	if hasNoModes(err) || errors.Is(err, fs.ErrPermission) {
		return nil
	}
	return err
}
