package store

// UnknownSize is the Body.Size of a Reader that is read until it ends. Only a store whose Capabilities
// report WritesByRename accepts it.
const UnknownSize = -1

// NeedsEqualParts reports whether all parts of an upload to d, except the last, must have the same size.
func NeedsEqualParts(d Destination) bool {
	uploader, ok := d.(interface{ NeedsEqualParts() bool })
	return ok && uploader.NeedsEqualParts()
}
