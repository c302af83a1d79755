package store

import (
	"context"
	"time"
)

// DirTimes holds the times of a directory, which change whenever it gains or loses a name. The zero value
// stands for a directory that does not exist.
type DirTimes struct{ Modified, Changed time.Time }

// Equal reports whether both times are equal.
func (a DirTimes) Equal(b DirTimes) bool {
	return a.Modified.Equal(b.Modified) && a.Changed.Equal(b.Changed)
}

// DirDescriber is a file system that reports the times of its directories. They are named by their paths
// below the root, which are "" or end in a slash. With names=escape, a path is not a key.
type DirDescriber interface {
	DescribeDir(ctx context.Context, path string) (DirTimes, error)
}

// DirObserver is a ListObserver that also receives the directories that the walk of a DirDescriber enters,
// with their times from before they were read.
type DirObserver interface {
	EnterDir(path string, times DirTimes)
}
