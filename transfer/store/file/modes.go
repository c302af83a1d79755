package file

import (
	"io/fs"
	"os"
	"runtime"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/internal/rights"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file/internal/dirfd"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

// This file gives new files and directories the group and the permissions of their sources.

// Owner-only permissions, for unfinished files and for entries whose source permissions can no
// longer be read.
const (
	privateFile   fs.FileMode = 0o600
	privateFolder fs.FileMode = 0o700
)

var (
	_ store.PermissionSource = (*disk)(nil)
	_ store.PermissionKeeper = (*disk)(nil)
)

// Permissions implements store.PermissionSource.
func (d *disk) Permissions(key string) (g store.FileRights, ok bool) {
	if d.single != nil && key != d.single.key {
		return g, false
	}
	if _, err := d.handle(); err != nil {
		return g, false
	}
	if store.IsTemporary(key) { // A mount would cache that a probe is missing, before it is written.
		return rightsOfMode(privateFile), true
	}
	o, err := d.StatRights(key)
	switch g.Rights = o.Rights; {
	case err == nil && g.Mode&rights.Shared != 0:
		g.ACL = xattr.ACLAt(d.native(key), g.Mode)
		g.PrivateSMBACL = xattr.PrivateSMBACL(d, key)
		if g.PrivateSMBACL != "" {
			g.Mode &^= rights.Shared
		}
	case err == nil: // No ACL could make a copy more private.
	case key == "" || strings.HasSuffix(key, "/"):
		g.Mode = fs.ModeDir | privateFolder
	default:
		g.Mode = privateFile
	}
	return g, true
}

// KeepPermissions implements store.PermissionKeeper.
func (d *disk) KeepPermissions(from store.PermissionSource) { d.permitted.Store(&from) }

// permissions describes the source of key. ok is false if that has no permissions, in which case the
// system's defaults apply.
func (d *disk) permissions(key string) (g store.FileRights, ok bool) {
	from := d.permitted.Load()
	if from == nil {
		return g, false
	}
	g, ok = (*from).Permissions(key)
	if runtime.GOOS == "windows" {
		g.Mode |= 0o200 // Windows cannot replace or delete a read-only file
	}
	return g, ok
}

// preservesOwner reports whether the copy at key is meant to get the owner and the group of its source.
func (d *disk) preservesOwner(key string) bool {
	from := d.permitted.Load()
	if from == nil {
		return false
	}
	preserver, ok := (*from).(store.OwnerPreserver)
	return ok && preserver.PreservesOwner(key)
}

// createFile creates an empty file that only its owner can open, and returns the rights to
// apply when the file is complete. The argument replaces is true if it may replace an existing file.
// If early is true, a public file may get its permissions at once; see setsPermissionsEarly.
func (d *disk) createFile(
	dir folder, name, key string, source store.FileAttrs, replaces, early bool,
) (*rawFile, store.FileRights, error) {
	g, known := source.Rights, source.Known && d.permitted.Load() != nil
	if !known {
		g, known = d.permissions(key)
	}
	if known {
		f, err := dir.create(name, initialPermissions(g, early))
		return f, g, err
	}
	f, perm, err := createWithDefaults(dir, name, early && !replaces)
	if err != nil {
		return nil, g, err
	}
	if replaces {
		perm &= replacedPermissions(dir.Dir, key)
	}
	return f, rightsOfMode(perm), nil
}

// rightsOfMode returns the rights of a file that gets a mode, and is no copy of another file.
func rightsOfMode(perm fs.FileMode) store.FileRights {
	return store.FileRights{Rights: store.Rights{Mode: perm}}
}

// permKnown marks the value in folder.newPerm as set.
const permKnown = 1 << 31

// createWithDefaults creates an empty file that only its owner can open, and returns the
// permissions that the umask or the directory's default ACL gives to new files. It learns them from
// the first file that it creates through a handle. The argument early is that of createFile.
func createWithDefaults(dir folder, name string, early bool) (*rawFile, fs.FileMode, error) {
	if dir.newPerm != nil {
		if cached := dir.newPerm.Load(); cached != 0 {
			f, err := dir.create(name, initialPermissions(rightsOfMode(fs.FileMode(cached).Perm()), early))
			return f, fs.FileMode(cached).Perm(), err
		}
	}
	f, err := dir.create(name, 0o666)
	if err != nil {
		return nil, 0, err
	}
	info, err := f.Stat()
	if err == nil {
		err = setPermissions(f, privateFile)
	}
	if err != nil {
		_ = f.Close() // the file is removed next
		_ = dir.Remove(name)
		return nil, 0, err
	}
	if dir.newPerm != nil {
		dir.newPerm.Store(uint32(info.Mode().Perm()) | permKnown)
	}
	return f, info.Mode().Perm(), nil
}

// replacedPermissions returns the permissions of the existing file at key, which a replacement must
// not exceed. It returns fs.ModePerm if there is no such file.
func replacedPermissions(dir *dirfd.Dir, key string) fs.FileMode {
	_, base := splitKey(key)
	if now, err := dir.Lstat(base); err == nil && isFile(now) {
		return now.Mode().Perm()
	}
	return fs.ModePerm
}

// setPermissions sets the permissions of an open file. It ignores errors from file systems that do
// not support permissions.
func setPermissions(f *rawFile, perm fs.FileMode) error {
	return unlessNoModes(f.Chmod(perm))
}

// newEntry is a file or directory that has just been created as the copy of another.
type newEntry struct {
	key    string
	parent *dirfd.Dir
	stat   func() (fs.FileInfo, error)
	chown  func(uid, gid int) error
}

// giveGroup gives e the group of its source, unless it has that of a setgid directory or the file system
// refuses. The argument info describes e. It returns the resulting owner, and whether it changed e.
func (d *disk) giveGroup(e newEntry, info fs.FileInfo, source store.Rights) (c rights.Copy, changed bool, err error) {
	c.Owner, _ = ownerOf(info)
	if !source.Known || c.Owner == source.Owner() {
		return c, false, nil
	}
	preserves := d.preservesOwner(e.key)
	if preserves && d.GivesAway() { // The caller sets the user next, and checks the result.
		c.UID = source.Owner().UID
	}
	if c.GID == source.Owner().GID {
		return c, false, nil
	}
	if !preserves {
		dir, err := e.parent.Lstat(".")
		if err != nil {
			return c, false, err
		}
		if c.SharesGroup = rights.SharesGroup(rightsOf(dir), c.GID); c.SharesGroup {
			return c, false, nil
		}
	}
	if e.chown(-1, source.Owner().GID) != nil {
		return c, false, nil //nolint:nilerr // File systems refuse with all kinds of errors. The mode allows for that.
	}
	if info, err = e.stat(); err != nil { // Some mounts ignore a chown.
		return c, true, err
	}
	c.GID = rightsOf(info).Owner().GID
	return c, true, nil
}

// makeDir creates the directory for prefix. The owner always gets full access, because otherwise
// nothing could be copied into it.
func (d *disk) makeDir(parent *dirfd.Dir, name, prefix string) error {
	source, known := d.permissions(prefix)
	if !known {
		return parent.Mkdir(name, 0o777)
	}
	perm := privateFolder
	if isPublic(source) && source.Mode&0o011 == 0o011 { // A mount that ignores chmod keeps this mode.
		perm = source.Mode.Perm() | privateFolder
	}
	if err := parent.Mkdir(name, perm); err != nil {
		return err
	}
	if err := d.giveFolder(parent, name, prefix); err != nil {
		return err
	}
	if !source.Known {
		return unlessNoModes(parent.Chmod(name, source.Mode.Perm()|privateFolder))
	}
	dir, err := parent.OpenFile(name, os.O_RDONLY|openDirOnly, 0)
	if err != nil {
		return err
	}
	defer dir.Close()
	return d.setDirAccess(newEntry{key: prefix, parent: parent, stat: dir.Stat, chown: dir.Chown}, dir, source)
}

// setDirAccess gives a new directory, which is open as dir, its group and its permissions.
func (d *disk) setDirAccess(e newEntry, dir *os.File, source store.FileRights) error {
	info, err := dir.Stat()
	if err != nil {
		return err
	}
	if !info.IsDir() { // Another user has replaced it.
		return errNotDir
	}
	c, _, err := d.giveGroup(e, info, source.Rights)
	if err != nil {
		return err
	}
	mode := rights.Allowed(source, c) | privateFolder
	if rights.HidesFromOthers(fs.ModeDir | mode) {
		if err := xattr.Of(dir).RemoveACL(); err != nil {
			return err
		}
	}
	if !d.preservesOwner(e.key) && c.GID == rightsOf(info).Owner().GID {
		mode |= info.Mode() & fs.ModeSetgid // It has inherited the bit with the group, and passes both on.
	}
	if err := unlessNoModes(dir.Chmod(mode)); err != nil {
		return err
	}
	return keepPrivateOnSMB(dir, source)
}

// keepPrivateOnSMB gives the copy of a private entry its SMB ACL, because an SMB mount ignores the mode that
// closes it.
func keepPrivateOnSMB(f *os.File, source store.FileRights) error {
	if source.PrivateSMBACL == "" || !xattr.HasSMBACL(f) {
		return nil
	}
	return xattr.Of(f).SetSMBACL(source.PrivateSMBACL)
}

// unlessNoModes returns the error of a chmod, or nil if the file system does not support permissions.
func unlessNoModes(err error) error {
	if hasNoModes(err) {
		return nil
	}
	return err
}
