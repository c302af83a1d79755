package store

import "context"

// BundleWriter is a Destination that can write several small files in one call, with less work than
// concurrent calls of Put would take. It must have the capability HashedBeforeWrite, because these files
// are not read back.
type BundleWriter interface {
	// WantsBundles reports whether PutBundle is currently likely to be faster than Put.
	WantsBundles() bool
	// PutBundle has the effect of a Put for each file, and stores the results in files. The files
	// succeed or fail independently.
	PutBundle(ctx context.Context, files []BundledFile)
}

// BundledFile holds the arguments and results of one write in a call of PutBundle.
type BundledFile struct {
	Key     string
	Content []byte
	Options PutOptions // Kind must be KindObject, and Waiter is not used

	Stored Object // valid if Err is nil
	Err    error  // if it is set before the call, the file is skipped
}
