// Package files follows the changes in a local directory tree with inotify.
//
// Only Linux is supported. On macOS, fsnotify needs a descriptor for every file.
package files

import "github.com/bucketbrigade/brigade/transfer/store"

// Config describes the directory to follow.
type Config struct {
	Location store.Location // a file location with its options
	Guard    *store.Guard   // excludes the paths that jobs may not access; may be nil
	// Deletes is set if the job must learn of the files that leave with a moved directory.
	Deletes bool
	// DirRights is set if the job must learn of directories whose permissions may have changed. Their keys end in
	// a slash, and that of the root is "./".
	DirRights bool
	// Ignores reports whether changes to a key do not concern the job. It may be nil.
	Ignores func(key string) bool
}

// UnavailableError explains why a directory has no usable events. A retry does not help.
type UnavailableError string

// Error implements error.
func (e UnavailableError) Error() string { return string(e) }
