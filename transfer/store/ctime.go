package store

import "os"

// ChangeTracker is a FileSystem whose ctimes may show that the owner, mode, extended attributes and
// ACLs of a file are unchanged. Its listings honor ListOptions.Fresh.
type ChangeTracker interface {
	// AttributeView identifies the conditions that decide which attributes this process sees and
	// can set, such as the version of a mount's protocol. It returns "" if they are unknown.
	AttributeView() string
	// TrustsCtimes reports whether every change of an attribute is known to update a file's ctime,
	// both in this destination and in source. It may briefly create a temporary file in the
	// destination.
	TrustsCtimes(source Source) bool
	// FreshStatus is like Status, but bypasses the cache of a network file system.
	FreshStatus(key string) (FileStatus, error)
	// RefreshDir updates the cached attributes of a directory from OpenDir, as far as that is
	// possible.
	RefreshDir(dir *os.File)
}
