// Package compare compares individual properties of two objects: modification times, symbolic
// links, headers and user metadata. It sends no requests. The rules that combine these with sizes
// and checksums into the [Result] for a key depend on the job, and are in compare.go in package
// transfer.
//
// This package is not a supported API; only api/client is.
package compare

import (
	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Result is the result of comparing the source and destination objects at one key.
type Result uint8

// The possible results.
const (
	Equal     Result = iota // the destination already has the object
	Differs                 // the destination has a different object
	Absent                  // the destination does not have the key
	Undecided               // the listings are inconclusive, so a Stat or a copy is needed
	Unseen                  // the key comes from a key list and has not been looked up
)

// EqualIf returns Equal if equal is true, and Differs otherwise.
func EqualIf(equal bool) Result {
	if equal {
		return Equal
	}
	return Differs
}

// Links compares two listed objects of which at least one is a symbolic link.
func Links(src, dst *store.Object) Result {
	if src.Kind == dst.Kind {
		return EqualIf(src.Target == dst.Target)
	}
	return Undecided
}

// SameLink compares two objects, with their metadata, of which at least one is a symbolic link.
func SameLink(src, dst *store.Object) bool {
	if src.Kind == dst.Kind {
		return src.Target == dst.Target
	}
	if src.Kind == store.KindSymlink {
		return keepsLink(dst, src.Target)
	}
	return keepsLink(src, dst.Target)
}

// keepsLink reports whether o, which must include its metadata, represents a symbolic link to
// target.
func keepsLink(o *store.Object, target string) bool {
	if o.Meta == nil || o.Meta.User[store.KindKey] != store.KindValueSymlink || o.Size != int64(len(target)) {
		return false
	}
	same, _, _ := o.Sums.Match(checksum.Sum(checksum.Set{MD5: true, CRC64NVME: true, CRC32C: true, SHA256: true, CRC64ECMA: true, QETag: true}, []byte(target)))
	return same
}
