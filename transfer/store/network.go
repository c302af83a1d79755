package store

import (
	"context"
	"time"
)

// DirectoryLocker is a Destination in which the writes to one directory may have to take turns.
type DirectoryLocker interface {
	// LocksDirectories reports whether a write holds its directory's lock for whole round trips. Such
	// writes gain from concurrency only if they go to different directories.
	LocksDirectories() bool
}

// CallTimer is a store whose latency a Stat does not show, because a cache may serve it.
type CallTimer interface {
	// TimeCall makes one read-only call that no cache can serve, and returns its duration.
	TimeCall(ctx context.Context) (time.Duration, error)
}

// LocalReader is a store that may be on a disk of this machine.
type LocalReader interface {
	// ReadsLocally reports whether reads cross no network, so that several ranges of an object cost
	// no more than one sequential read.
	ReadsLocally() bool
}
