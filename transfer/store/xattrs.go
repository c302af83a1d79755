package store

// Xattrs maps the names of a file's extended attributes to their values, which may be binary.
type Xattrs map[string]string

// XattrsKey is the user metadata key that holds a file's extended attributes in an object store.
// Package xattr defines the format of its value.
const XattrsKey = "brigade-xattrs"

// XattrUpdate asks a file system to give a file exactly the attributes in Want.
type XattrUpdate struct {
	Want Xattrs
	// FromMetadata is set if Want comes from an object's metadata. Privileged attributes are then
	// left alone, and so is an inherited ACL unless Want replaces it.
	FromMetadata bool
	// Lost is set by the update to the attributes that the file system rejected.
	Lost []Loss
}

// XattrStore is a store whose files have extended attributes. Its writes honor PutOptions.Xattrs.
type XattrStore interface {
	// Xattrs returns the attributes of a file or link, or of a directory if key is "" or ends in
	// "/". For a regular file, version describes the file that they were read from.
	Xattrs(key string) (attrs Xattrs, version Object, err error)
	// StorableXattrs returns the attributes in want that a new copy of the existing file at key
	// would keep. It makes no visible change, unless ACLStore.KeepACLs allows that.
	StorableXattrs(key string, want Xattrs) Xattrs
}

// ACLStore is a store whose files may have the ACLs of a file server.
type ACLStore interface {
	// KeepACLs makes AccessWriter.SetAccess keep a file's NFSv4 ACL, which a chmod would rewrite, and lets
	// StorableXattrs try such ACLs on temporary files. If the caller only checks the store, the times of
	// their directories are restored.
	KeepACLs(onlyChecks bool)
	// MayHaveSMBACLs reports whether files may have SMB ACLs, which Xattrs does not return.
	MayHaveSMBACLs() bool
	// ShareDescriptor returns the security descriptor of the top directory of the store's mount. It returns ""
	// unless that is an SMB mount whose client shows descriptors.
	ShareDescriptor() string
	// SMBDescriptor returns the security descriptor of a file or directory, or "" if it has none.
	SMBDescriptor(key string) (string, error)
}

// DelegationChecker is a ChangeTracker that may be on an NFSv4 mount. While the client holds a delegation for a
// file, it serves the file's ACL from its cache.
type DelegationChecker interface {
	ChangeTracker
	// DetectsDelegations reports whether IsDelegated can ever return true. It makes no call to a server.
	DetectsDelegations() bool
	// IsDelegated reports whether the client is known to hold a delegation for a file.
	IsDelegated(key string) bool
}
