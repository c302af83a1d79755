package s3

import (
	"context"
	"errors"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// isImplicitFolder reports whether a response describes a directory that only holds other keys. SeaweedFS
// does not list such a directory, but serves it with the ETag of an upload without parts.
func isImplicitFolder(fullKey, etag string) bool {
	return strings.HasSuffix(fullKey, "/") && etag == "d41d8cd98f00b204e9800998ecf8427e-0"
}

// isSeaweedFolder reports whether key names a folder object on SeaweedFS, which stores it as a directory.
func (s *Store) isSeaweedFolder(key string) bool {
	return s.Software() == store.SoftwareSeaweedFS && strings.HasSuffix(s.prefix+key, "/")
}

// checkFolderKept returns a retryable error if a folder object is missing just after its write. SeaweedFS
// loses it if it creates the directory for another key at the same moment.
func (s *Store) checkFolderKept(ctx context.Context, op, key string) error {
	if s.isSeaweedFolder(key) && s.isAbsent(ctx, op, key) {
		return &store.Error{Op: op, Key: key, Class: store.Transient, Err: errors.New("the server did not keep the folder object")}
	}
	return nil
}
