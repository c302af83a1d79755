package store

import (
	"io/fs"
	"time"
)

// Rights holds the mode and the owner of a file or directory. It is small, because listings have one for
// each file.
type Rights struct {
	Mode     fs.FileMode // the permissions, fs.ModeDir and fs.ModeSetgid
	UID, GID uint32
	Known    bool // if false, the entry has no owner, or could not be examined
}

// Owner returns the user and the group.
func (r Rights) Owner() Owner { return Owner{UID: int(r.UID), GID: int(r.GID)} }

// ACL holds the access ACLs of a file or directory as Linux encodes them. A field is "" if there is none.
type ACL struct{ POSIX, NFS4 string }

// UnreadableACL stands for an ACL that could not be read. It is not a valid ACL of either kind.
const UnreadableACL = "?"

// FileRights is everything that decides who may use a file or directory.
type FileRights struct {
	Rights
	ACL ACL
	// PrivateSMBACL is the descriptor of an entry on an SMB mount that not all users of its share may read.
	PrivateSMBACL string
}

// PermissionSource is a Source whose objects have Unix permissions.
type PermissionSource interface {
	// Permissions describes a file, or a directory if key is "" or ends in "/". An entry that cannot be
	// examined counts as private. ok is false if the store cannot have the key.
	Permissions(key string) (g FileRights, ok bool)
}

// OwnerPreserver is a PermissionSource that knows which copies are meant to get the owner of their source.
type OwnerPreserver interface {
	PreservesOwner(key string) bool
}

// PermissionKeeper is a Destination that can give objects Unix permissions.
type PermissionKeeper interface {
	// KeepPermissions makes subsequent writes copy their groups and permissions from the given source.
	KeepPermissions(from PermissionSource)
}

// ModeSupport says whether a mount shows the real modes and owners of its files.
type ModeSupport uint8

// The values of ModeSupport.
const (
	ModesUnknown  ModeSupport = iota // the type of the file system does not show it
	ModesStored                      // each file has its own
	ModesInvented                    // they follow from the mount's options, as on FAT
)

// RightsReader is a file system whose listings set Object.Rights.
type RightsReader interface {
	PermissionSource
	// Modes describes the root's mount. It makes no call to that mount.
	Modes() ModeSupport
	// StatRights returns the times and the rights of a file or of any directory, with a single call.
	StatRights(key string) (Object, error)
}

// Restricter is a destination that can remove rights from its files and directories in place.
type Restricter interface {
	RightsReader
	// TryModes finds out how the file system treats a new file. Unless the type of the mount shows that, it
	// briefly creates a temporary file in the directory dir. It remembers the result.
	TryModes(dir string) (ModeTrial, error)
	// Predates reports whether the entry at key existed before t, by the file system's clock. If the file
	// system has no birth times, certain is false, and the result follows from the ctime of a file, or
	// from those of a directory's entries.
	Predates(key string, t time.Time) (older, certain bool)
	// Restrict removes the rights of group and others that r.Source does not give them. It returns the ctimes
	// from before and after that, which are equal if it changed nothing.
	Restrict(key string, r RestrictOptions) (before, after time.Time, err error)
}

// ClockTick is how far the times that a kernel gives to files may lag behind its clock.
const ClockTick = 10 * time.Millisecond

// ModeTrial is the result of Restricter.TryModes.
type ModeTrial struct {
	Kept  bool          // a file keeps the permissions that it is given
	UID   int           // the owner of a new file
	Ahead time.Duration // the file system's clock is at least this far ahead of this machine's; may be negative
}

// RestrictOptions holds the arguments of Restricter.Restrict.
type RestrictOptions struct {
	Source FileRights
	// Copy describes the entry to change. If it has been replaced, the error has class Changed.
	Copy *Object
	// SharesGroup is set if the copy has its group from a setgid directory.
	SharesGroup bool
	// ArrivedSince is the time that DeleteChecker.Doubt will get. A directory that it would not doubt before
	// the change is not doubted afterward.
	ArrivedSince time.Time
}
