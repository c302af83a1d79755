package store

// MD5Declarer is a Source that reports an object's MD5 as its writer declared it, without checking
// it against the content. Such an MD5 may be that of an earlier version.
type MD5Declarer interface {
	// DeclaresMD5 reports whether a writer can set the MD5 of an object to any value.
	DeclaresMD5() bool
}
