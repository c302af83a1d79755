package file

import (
	"io/fs"
	"os"
	"runtime"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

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

// Permissions returns the permissions for a copy of a file or directory, as long as it has no ACL.
func (d *disk) Permissions(key string) (perm fs.FileMode, ok bool) {
	if d.single != nil {
		if key != d.single.key {
			return 0, false
		}
		key = d.single.name
	}
	if _, err := d.handle(); err != nil {
		return 0, false
	}
	perm, err := d.permAt(strings.TrimSuffix(key, "/"))
	switch {
	case err == nil:
		return xattr.ModeWithoutACL(d.native(key), perm), true
	case key == "" || strings.HasSuffix(key, "/"):
		return privateFolder, true
	}
	return privateFile, true
}

// KeepPermissions makes new files and directories get the permissions that they have in the given
// source.
func (d *disk) KeepPermissions(from store.PermissionSource) { d.permitted.Store(&from) }

// permissions returns the permissions to give to key. ok is false if the source has none, in which
// case the system's defaults apply.
func (d *disk) permissions(key string) (perm fs.FileMode, ok bool) {
	if from := d.permitted.Load(); from != nil {
		perm, ok = (*from).Permissions(key)
		if runtime.GOOS == "windows" {
			perm |= 0o200 // Windows cannot replace or delete a read-only file
		}
		return perm, ok
	}
	return 0, false
}

// createFile creates an empty file that only its owner can open, and returns the permissions to
// apply when the file is complete. The argument replaces is true if it may replace an existing file.
// If early is true, a public file may get its permissions at once; see setsPermissionsEarly.
func (d *disk) createFile(
	dir folder, name, key string, source store.FileAttrs, replaces, early bool,
) (*rawFile, fs.FileMode, error) {
	perm, known := source.Perm, source.Known && d.permitted.Load() != nil
	if !known {
		perm, known = d.permissions(key)
	}
	if known {
		f, err := dir.create(name, initialPermissions(perm, early))
		return f, perm, err
	}
	f, perm, err := createWithDefaults(dir, name, early && !replaces)
	if err != nil {
		return nil, 0, err
	}
	if replaces {
		perm &= replacedPermissions(dir.Root, key)
	}
	return f, perm, nil
}

// permKnown marks the value in folder.newPerm as set.
const permKnown = 1 << 31

// createWithDefaults creates an empty file that only its owner can open, and returns the
// permissions that the umask or the directory's default ACL gives to new files. It learns them from
// the first file that it creates through a handle. The argument early is that of createFile.
func createWithDefaults(dir folder, name string, early bool) (*rawFile, fs.FileMode, error) {
	if dir.newPerm != nil {
		if cached := dir.newPerm.Load(); cached != 0 {
			f, err := dir.create(name, initialPermissions(fs.FileMode(cached).Perm(), early))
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
func replacedPermissions(dir *os.Root, key string) fs.FileMode {
	_, base := splitKey(key)
	if now, err := dir.Lstat(base); err == nil && isFile(now) {
		return now.Mode().Perm()
	}
	return fs.ModePerm
}

// setPermissions sets the permissions of an open file. It ignores errors from file systems that do
// not support permissions.
func setPermissions(f *rawFile, perm fs.FileMode) error {
	err := f.Chmod(perm)
	if hasNoModes(err) {
		return nil
	}
	return err
}

// makeDir creates the directory for prefix. The owner always gets full access, because otherwise
// nothing could be copied into it.
func (d *disk) makeDir(parent *os.Root, name, prefix string) error {
	perm, known := d.permissions(prefix)
	if !known {
		return parent.Mkdir(name, 0o777)
	}
	if err := parent.Mkdir(name, privateFolder); err != nil {
		return err
	}
	if err := d.giveFolder(parent, name, prefix); err != nil {
		return err
	}
	if err := parent.Chmod(name, perm|privateFolder); !hasNoModes(err) {
		return err
	}
	return nil
}

var (
	_ store.Owned       = (*disk)(nil)
	_ store.OwnerKeeper = (*disk)(nil)
)

// Owner returns the owner of a file, link or directory.
func (d *disk) Owner(key string) (owner store.Owner, ok bool) {
	if _, err := d.handle(); err != nil {
		return owner, false
	}
	look := os.Lstat
	if d.options.links == linksFollow || key == "" { // The root is reached through a link.
		look = os.Stat
	}
	info, err := look(d.native(key))
	if err != nil {
		return owner, false
	}
	return ownerOf(info)
}

// GivesAway reports whether this process can change the owner of files, which requires root.
func (d *disk) GivesAway() bool { return os.Geteuid() == 0 }

// KeepOwners makes new directories get the owners that they have in the given source.
func (d *disk) KeepOwners(from store.Owned) { d.owners.Store(&from) }

// giveFolder sets a new directory's owner to its owner at the source.
func (d *disk) giveFolder(parent *os.Root, name, prefix string) error {
	from := d.owners.Load()
	if from == nil {
		return nil
	}
	owner, ok := (*from).Owner(prefix)
	if !ok {
		return nil
	}
	return unlessRefused(parent.Lchown(name, owner.UID, owner.GID)) // The files in it report that too.
}
