package mount

// Overlap is a directory or file that is reachable from both a job's source and its destination.
type Overlap struct {
	// Source and Destination are its slash-separated paths relative to each side's root.
	// The root itself is "".
	Source, Destination string
	// Mounted is set if only the mount table reveals the overlap, not the two paths.
	Mounted bool
}
