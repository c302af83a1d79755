package store

import (
	"context"
	"time"
)

// Doubter is a Destination that knows more of the place of an object than the object tells.
type Doubter interface {
	// Doubt is why an object that seems to be nobody's may be somebody's, "" for nothing: a folder above it came to its place at since or later, it
	// is in a file system of its own, or, where the caller looks at a part of the source only, a name of the rest may be taken for the same.
	Doubt(ctx context.Context, key string, since time.Time, partly bool) (why string, err error)
}

// Emptied is a Source that knows of its folders what became of them.
type Emptied interface {
	// EmptySince looks at the folder that a key would be in, or the nearest above it that is there. If that is empty, since is when it last changed.
	EmptySince(ctx context.Context, key string) (since time.Time, empty bool, err error)
}

// Placed is a Destination that may be a folder of a server's or this machine's disk.
type Placed interface {
	// Place is the path of the store: that of a folder, or bucket and prefix.
	Place() string
}

// Sharer is a store that knows whether another one shows some of the same files, under whatever path.
type Sharer interface {
	// Shares is how a change here may be one of the other store as well; "" where it is none.
	Shares(with Source) (how string, err error)
}

// Protector is a Destination that has objects which no job may replace, nor copy to another key.
type Protector interface {
	// Protected returns why the object at a key is one of them; nil if it is not.
	Protected(key string) error
}
