package file

import (
	"io/fs"

	"github.com/bucketbrigade/brigade/transfer/internal/rights"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

// This file decides who may use a temporary file, while it is written and when it is complete.

// setsPermissionsEarly reports whether a write may create a public file with its final permissions, which
// saves a call. The content must be in memory, so that others do not find a partial file for long. No ACL
// may follow, because it could deny what the permissions allow.
func setsPermissionsEarly(content []byte, opts *store.PutOptions) bool {
	return content != nil && (opts.Xattrs == nil || opts.Source.NoXattrs)
}

// isPublic reports whether everyone may read a file, and only its owner may write it. Such a file has
// nothing to hide while it is being written, whatever its group is.
func isPublic(g store.FileRights) bool { return g.Mode&0o666 == 0o644 && g.ACL == store.ACL{} }

// initialPermissions returns the permissions with which to create a file that will have the rights g.
func initialPermissions(g store.FileRights, early bool) fs.FileMode {
	if early && isPublic(g) {
		return g.Mode.Perm()
	}
	return privateFile
}

// setAccess gives a private file its group, the attributes in u, which may be nil, and its permissions.
// The attributes come before those, so that an inherited ACL is gone before the permissions activate it.
func (t *tempFile) setAccess(u *store.XattrUpdate) error {
	var c rights.Copy
	if t.source.Known {
		info, err := t.f.Stat()
		if err != nil {
			return err
		}
		if c, _, err = t.giveGroup(info); err != nil {
			return err
		}
	}
	if u != nil {
		if err := t.setXattrs(u, c); err != nil {
			return err
		}
		return xattr.Of(t.f.osFile()).ApplySMB(u)
	}
	perm := rights.Allowed(t.source, c)
	if t.source.Known && rights.HidesFromOthers(perm) {
		if err := xattr.Of(t.f.osFile()).RemoveACL(); err != nil {
			return err
		}
	}
	if err := setPermissions(t.f, perm); err != nil || t.source.PrivateSMBACL == "" {
		return err
	}
	return keepPrivateOnSMB(t.f.osFile(), t.source)
}

// setXattrs applies u to the file, which c describes, and sets the permissions unless an ACL has determined them.
func (t *tempFile) setXattrs(u *store.XattrUpdate, c rights.Copy) error {
	source := store.FileRights{Rights: t.source.Rights, ACL: xattr.ACLIn(u.Want)}
	var err error
	c.ACL, err = rights.Apply(xattr.Of(t.f.osFile()), u, source.Rights, c)
	switch {
	case err != nil:
		return err
	case c.ACL.POSIX != "" && source.Known: // A backup may get a narrower mode than its ACL has.
		return setPermissions(t.f, source.Mode.Perm())
	case c.ACL.POSIX != "":
		return nil
	case c.ACL.NFS4 != "":
		return unlessRefused(xattr.Chmod(t.f.osFile(), source.Mode.Perm()))
	}
	source.Mode = xattr.LimitMode(source.Mode, t.source.ACL) // The ACL may have changed since u was read.
	if source.ACL.NFS4 != "" {                               // The server may have stored another ACL, which later passes expect to find.
		return unlessRefused(xattr.Chmod(t.f.osFile(), rights.Allowed(source, c)))
	}
	return setPermissions(t.f, rights.Allowed(source, c))
}

// correctAccess sets the group and the permissions of a file that was created as a public one, unless it
// already has them. A umask or a default ACL may have reduced the permissions.
func (t *tempFile) correctAccess() error {
	c, changed, err := t.giveGroup(t.info)
	if err != nil {
		return err
	}
	if perm := rights.Allowed(t.source, c); t.info.Mode().Perm() != perm {
		if err := setPermissions(t.f, perm); err != nil {
			return err
		}
		changed = true
	}
	if changed {
		t.info, err = t.f.Stat()
	}
	return err
}

// giveGroup calls disk.giveGroup for the file, which info describes.
func (t *tempFile) giveGroup(info fs.FileInfo) (c rights.Copy, changed bool, err error) {
	chown := func(uid, gid int) error { return t.f.osFile().Chown(uid, gid) }
	return t.d.giveGroup(newEntry{key: t.key, parent: t.dir.Dir, stat: t.f.Stat, chown: chown}, info, t.source.Rights)
}

// hasOwner reports whether the file belongs to owner. A mounted bucket may fail every chown, even one that
// would change nothing.
func (t *tempFile) hasOwner(owner store.Owner) bool {
	info, err := t.f.Stat()
	if err != nil {
		return false
	}
	have, known := ownerOf(info)
	return known && have == owner
}
