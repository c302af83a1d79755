package s3

import "strings"

// isImplicitFolder reports whether a response describes a directory that only holds other keys. SeaweedFS
// does not list such a directory, but serves it with the ETag of an upload without parts.
func isImplicitFolder(fullKey, etag string) bool {
	return strings.HasSuffix(fullKey, "/") && etag == "d41d8cd98f00b204e9800998ecf8427e-0"
}
