package finish

import (
	"io/fs"
	"os"

	"github.com/bucketbrigade/brigade/transfer/internal/rights"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

const (
	modeBits = fs.ModePerm | fs.ModeSetuid | fs.ModeSetgid | fs.ModeSticky
	// listable are the permissions that the owner needs in order to list a directory.
	listable fs.FileMode = 0o500
)

// copyAccess gives the directory to the owner, the extended attributes and the mode of from. want and have
// describe the two. It returns a description of to from before its mode was set.
func (t *Task) copyAccess(key string, from, to *os.File, want, have fs.FileInfo) (_ fs.FileInfo, err error) {
	source := store.FileRights{Rights: t.from.DirRights(want)}
	if t.setOwner(key, to, source.Rights, t.to.DirRights(have)) {
		if have, err = to.Stat(); err != nil {
			return nil, err
		}
	}
	if xattr.PrivateSMBACL(t.from, key) != "" {
		source.Mode &^= rights.Shared
	}
	c := rights.OfDir(t.to.DirRights(have), t.Owner)
	if t.Xattrs {
		source.ACL, c.ACL = t.copyXattrs(key, from, to, source.Rights, c)
		if have, err = to.Stat(); err != nil { // An ACL can change the mode.
			return nil, err
		}
	} else if source.ACL = xattr.Of(from).ACL(want.Mode()); source.ACL != (store.ACL{}) {
		c.ACL = xattr.Of(to).ACL(have.Mode())
	}
	mode := want.Mode()&modeBits&^fs.ModePerm | rights.Allowed(source, c)
	if source.Known && c.GID != source.Owner().GID { // The bit would pass on another group than at the source.
		mode &^= fs.ModeSetgid
		if c.SharesGroup {
			mode |= fs.ModeSetgid
		}
	}
	t.setMode(key, to, mode, have.Mode()&modeBits)
	if t.Xattrs {
		t.copySMBACL(key, to)
	}
	return have, nil
}

// copySMBACL gives the directory to the SMB ACL of its source, if that has one.
func (t *Task) copySMBACL(key string, to *os.File) {
	var u store.XattrUpdate
	var err error
	if u.Want, u.Lost, err = xattr.ReadSMB(t.from, t.to, key); err == nil {
		err = xattr.Of(to).ApplySMB(&u)
	}
	if err != nil {
		u.Lost = append(u.Lost, store.Loss{What: "xattr", Name: xattr.SMBACL, Reason: causeOf(err)})
	}
	t.lose(key, u.Lost...)
}

// copyXattrs gives the directory to, which c describes, the attributes of from. It returns the ACLs of from,
// and those of them that to has.
func (t *Task) copyXattrs(key string, from, to *os.File, source store.Rights, c rights.Copy) (wanted, carried store.ACL) {
	var u store.XattrUpdate
	var err error
	if u.Want, err = xattr.Of(from).Read(); err != nil {
		wanted = xattr.Of(from).ACL(source.Mode)
	} else {
		wanted = xattr.ACLIn(u.Want)
		carried, err = rights.Apply(xattr.Of(to), &u, source, c)
	}
	if err != nil {
		carried, u.Lost = store.ACL{}, append(u.Lost, store.Loss{What: "xattrs", Reason: causeOf(err)})
	}
	t.lose(key, u.Lost...)
	return wanted, carried
}

func (t *Task) isRoot() bool {
	owners, ok := t.to.(store.OwnerKeeper)
	return ok && owners.GivesAway()
}

// setOwner gives dir the owner of its source if the task preserves it, and otherwise the group, unless it has that
// of a setgid directory. It reports whether it has tried to change anything.
func (t *Task) setOwner(key string, dir *os.File, want, have store.Rights) (tried bool) {
	owner := want.Owner()
	if !want.Known || have.Owner() == owner {
		return false
	}
	if !t.Owner {
		tried = have.GID != want.GID && !rights.OfDir(have, false).SharesGroup
		if tried {
			_ = dir.Chown(-1, owner.GID) // The mode allows for a refusal.
		}
		return tried
	}
	switch err := dir.Chown(owner.UID, owner.GID); {
	case err == nil:
	case t.isRoot():
		t.lose(key, store.Loss{What: "owner", Reason: causeOf(err)})
	default:
		_ = dir.Chown(-1, owner.GID) // A member of the group may set it. The owner is lost either way.
		t.lose(key, store.Loss{What: "owner", Reason: "only root can change the owner of a directory"})
	}
	return true
}

func (t *Task) setMode(key string, dir *os.File, want, have fs.FileMode) {
	if want&listable != listable && !t.isRoot() {
		want |= listable
		t.lose(key, store.Loss{What: "permissions", Reason: "the owner must be able to list the directory in later passes"})
	}
	if want == have {
		return
	}
	chmod := (*os.File).Chmod
	if t.Xattrs {
		chmod = xattr.Chmod // keeps an NFSv4 ACL
	}
	if err := chmod(dir, want); err != nil {
		t.lose(key, store.Loss{What: "permissions", Reason: causeOf(err)})
	}
}
