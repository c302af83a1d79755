package store

import "io/fs"

// PermissionSource is a Source whose objects have Unix permissions.
type PermissionSource interface {
	// Permissions returns those of a file, or with a key that is "" or ends in "/" of a folder; ok is false where it has none.
	Permissions(key string) (perm fs.FileMode, ok bool)
}

// PermissionKeeper is a Destination that can give objects Unix permissions.
type PermissionKeeper interface {
	// KeepPermissions has what is written from now on get the permissions that it has at a source.
	KeepPermissions(from PermissionSource)
}

// SparseSource is a Source that tells which files have holes: zeros that take no room.
type SparseSource interface {
	HasHoles(key string) bool
}

// Owner is who a file belongs to: the numbers of a user and of a group.
type Owner struct{ UID, GID int }

// Owned is a Source whose objects have owners.
type Owned interface {
	// Owner returns that of a file, or with a key that ends in "/" of a folder; ok is false where it is not known.
	Owner(key string) (owner Owner, ok bool)
}

// OwnerKeeper is a Destination whose objects have owners.
type OwnerKeeper interface {
	// GivesAway reports whether PutOptions.Owner and KeepOwners can be followed.
	GivesAway() bool
	// KeepOwners has folders that are made on the way to a key get the owners that they have at a source.
	KeepOwners(from Owned)
}
