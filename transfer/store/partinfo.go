package store

import "context"

// PartSizer is a Source that can report how a multipart object was divided.
type PartSizer interface {
	// StatPart describes a part, counted from 1, of the object with the given ETag. The result is
	// zero if the object has another ETag, or if the server does not report its parts.
	StatPart(ctx context.Context, key, etag string, number int) (PartInfo, error)
}

// PartInfo describes one part of a stored multipart object.
type PartInfo struct {
	Size int64 // in bytes; 0 if it is unknown
	// Encrypted is set if the object has an encryption that may have changed its ETag.
	Encrypted bool
	// StandardETag is set if the server is known to derive multipart ETags from the MD5s of the parts.
	StandardETag bool
}
