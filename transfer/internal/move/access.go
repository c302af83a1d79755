package move

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// The user's own ordinary files lose nothing by a move, even though a bucket has no owners or modes,
// and a file system may apply a umask or show the same mode for all files.

// LostOwner returns a loss if the copy of a file lacks its owner. copied is nil for an object in a
// bucket, which has the owner in its metadata if the job preserves it.
func LostOwner(owner store.Owner, copied *store.FileStatus, preserved bool) []store.Loss {
	kept := owner.UID == os.Geteuid() || copied != nil && copied.Owner.UID == owner.UID
	if preserved {
		kept = copied == nil || copied.Owner == owner
	}
	if kept {
		return nil
	}
	return []store.Loss{{What: "owner", Reason: fmt.Sprintf("the copy does not belong to %d:%d", owner.UID, owner.GID)}}
}

// LostGroup returns a loss if a file gives rights to a group that was chosen for it, and its copy on a
// file system gives them to another one.
func LostGroup(source, copied *store.FileStatus) []store.Loss {
	gid, onlyGroup := source.Owner.GID, source.Mode>>3&^source.Mode&0o7
	if copied == nil || onlyGroup == 0 || gid == os.Getegid() || gid == copied.Owner.GID {
		return nil
	}
	return []store.Loss{{What: "owner", Reason: fmt.Sprintf("the copy does not belong to the group %d", gid)}}
}

// LostPermissions returns a loss if the copy of a file lacks a special bit of mode, is no longer
// executable, or is open to more users. copied is nil for an object in a bucket.
func LostPermissions(mode fs.FileMode, copied *store.FileStatus) []store.Loss {
	const special = fs.ModeSetuid | fs.ModeSetgid | fs.ModeSticky
	lost := mode & special
	if copied != nil {
		opens := fs.FileMode(0o066)
		if copied.Mode.Perm() == fs.ModePerm { // as on a file system without modes
			opens = 0o044
		}
		lost = mode&^copied.Mode&(special|0o100) | copied.Mode&^mode&opens
	}
	if lost == 0 {
		return nil
	}
	return []store.Loss{{What: "permissions", Reason: fmt.Sprintf("the copy does not have the mode %v", mode)}}
}

// LostPrivacy returns a loss if only the directories of the source keep other users from reading a
// file, and those above its copy do not. copied is nil for an object in a bucket. The directories
// above the source's root do not count, or no file could leave a home directory.
func LostPrivacy(source, destination store.Source, key string, copied *store.FileStatus) []store.Loss {
	to, onDisk := destination.(store.PathBacked)
	if copied == nil || !onDisk {
		return nil
	}
	// These are the search bits of the group and of others, if they may read the copy.
	readers, before := copied.Mode>>2&0o011, fs.FileMode(0o011)
	for dir := key; dir != ""; {
		dir = parent(dir)
		if status := dirStatus(source, dir); status != nil {
			before &= status.Mode
		}
	}
	readers &^= before
	if readers == 0 {
		return nil
	}
	dir := filepath.Join(filepath.FromSlash(to.Place()), filepath.FromSlash(parent(key)))
	if resolved, err := filepath.EvalSymlinks(dir); err == nil {
		dir = resolved
	}
	for below := ""; dir != below; below, dir = dir, filepath.Dir(dir) {
		if info, err := os.Stat(dir); err == nil && info.Mode()&0o001 == 0 {
			readers &= info.Mode()
		}
	}
	if readers == 0 {
		return nil
	}
	return []store.Loss{{What: "permissions", Reason: "the copy is in a directory that is open to more users"}}
}
