package store

// SmallFileReader is a Source that can read a small object and confirm that it did not change, with less
// work than Open, Read and Stat would take.
type SmallFileReader interface {
	// ReadSmall fills content with the whole object, and describes it as Open would. The description
	// held both before and after the read.
	//
	// The result ok is false if the object has another size or has changed, and in any other unusual
	// case, including errors. The caller must then ignore content and use Open.
	ReadSmall(key string, content []byte) (o Object, attrs FileAttrs, ok bool)
}

// FileAttrs holds the attributes that a file had while it was read. They save a PermissionKeeper the
// calls to its PermissionSource.
type FileAttrs struct {
	Known  bool // if false, the other fields are not set
	Sparse bool // the file occupies less disk space than its size
	Rights FileRights
	// NoXattrs is set if the file is known to have neither extended attributes nor an ACL.
	NoXattrs bool
}
