package proof

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	// CtimeStep is the resolution of a file system's timestamps, unless it stores whole seconds.
	CtimeStep = 20 * time.Millisecond
	// slowCopyRate is a pessimistic copy rate in bytes per second.
	slowCopyRate = 1 << 20
)

// CopyTime returns a pessimistic estimate of the time that the copy of an object takes.
func CopyTime(src *store.Object) time.Duration {
	return time.Duration(src.Size/slowCopyRate) * time.Second
}

// StatSource stats the source object o and returns the result under o's destination key.
func StatSource(ctx context.Context, requests request.Client, o *store.Object) (store.Object, error) {
	now, err := requests.Source().Stat(ctx, o.Name())
	if o.Origin != "" {
		now.Key, now.Origin = o.Key, o.Origin
	}
	return now, err
}

// WrittenSince reports whether dst was stored at or after since, which is a time on the destination's
// clock. known is false if the destination does not report when it stored the object.
func (s Stores) WrittenSince(dst *store.Object, since time.Time) (written, known bool) {
	at := dst.Written
	if at.IsZero() {
		if s.Destination.Abilities().KeepsModTime() {
			// ModTime was copied from the source, so it does not show when the object was stored.
			return false, false
		}
		at = dst.ModTime
	}
	if at.Nanosecond() == 0 {
		since = since.Truncate(time.Second)
	}
	return !at.Before(since), true
}

// SameVersion reports whether two descriptions refer to the same version of an object. The first
// may be nil.
func SameVersion(was, now *store.Object) bool {
	if was == nil || now.ETag != was.ETag || now.Size != was.Size {
		return false
	}
	return now.ETag != "" || now.ModTime.Equal(was.ModTime) // A file has no ETag.
}

// KnownToDiffer reports whether two ETags or checksums are both known, and differ.
func KnownToDiffer(a, b string) bool { return a != "" && b != "" && a != b }

// IsFolderKey reports whether o has the key and the size of a folder object. Records do not keep the kind.
func IsFolderKey(o *store.Object) bool { return o.Size == 0 && strings.HasSuffix(o.Key, "/") }

// MismatchError returns the error for two checksums that differ.
func MismatchError(key, by, what string, sums store.Checksums, side string, reported store.Checksums) error {
	return &store.Error{Op: "verify", Key: key, Class: store.Mismatch,
		Err: fmt.Errorf("%s of %s is %s, but %s reports %s", by, what, sums.Hex()[by], side, reported.Hex()[by])}
}

// HidingOf returns which keys a write can hide in a store.
func HidingOf(s store.Source) store.Hiding {
	if h, ok := s.(store.KeyHider); ok {
		return h.Hides()
	}
	return store.HidesNothing
}
