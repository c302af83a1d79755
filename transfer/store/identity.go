package store

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// Identifier is a store whose location may resolve to a different directory over time, because file
// systems can be mounted and unmounted.
type Identifier interface {
	// Identity describes the store's root. It is determined on first use, and again when a
	// destination's root is created. The store keeps its root open, so later changes to the path do
	// not affect the result.
	Identity(ctx context.Context) (mount.Identity, error)
	// SamePlace verifies that the location still resolves to the open root. If it does not, the
	// error has class Misconfigured and describes the current directory, and the caller should
	// reopen the store.
	SamePlace(ctx context.Context) error
}

// SourceDirs is what a job remembers about a directory tree, so that it does not take a missing disk for
// deleted files. Paths end in a slash, and "" is the root.
type SourceDirs struct {
	Root    string   // identifies the root if it had files, and is "" otherwise
	Mounts  []string // the mount points below the root that had files
	Retired []string // the gone directories that an operator has accepted, for as long as they have no files
}

// DirTracker is a source that notices when a directory has gone: the root has lost all files and is another
// directory, or a mount has left an empty mount point. Its methods leave out the mounts that excluded prunes.
type DirTracker interface {
	// FindGone returns the directories in known that have gone. It returns an error if the root is no
	// longer on the file system on which it was opened.
	FindGone(known SourceDirs, excluded Pruner) ([]string, error)
	// SurveyDirs returns the record that follows known. Directories that have gone stay in it.
	SurveyDirs(known SourceDirs, excluded Pruner) (SourceDirs, error)
}
