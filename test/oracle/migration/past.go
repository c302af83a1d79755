package migration

import (
	"slices"

	"github.com/bucketbrigade/brigade/test/account"
)

// Past holds every entry that each key of a source has had, oldest first, by bucket and key. It
// includes the entries that have since expired or been replaced.
type Past map[[2]string][]account.Version

// Add appends the entries of a state that are new, and an older entry that has become current again.
// Call it before each pass.
func (p Past) Add(source account.State) {
	for name, b := range source {
		for key, history := range b.Keys {
			at := [2]string{name, key}
			for _, v := range history {
				if !slices.ContainsFunc(p[at], func(old account.Version) bool { return sameEntry(old, v) }) {
					p[at] = append(p[at], v)
				}
			}
			if n := len(history); n > 0 && !sameEntry(p[at][len(p[at])-1], history[n-1]) {
				p[at] = append(p[at], history[n-1])
			}
		}
	}
}

// sameEntry reports whether two reads from one server returned the same entry.
func sameEntry(a, b account.Version) bool {
	return a.ID == b.ID && a.Written().Equal(b.Written()) && sameContent(a, b)
}

func sameContent(a, b account.Version) bool { return a.Marker == b.Marker && a.SHA256 == b.SHA256 }

// isSubsequence reports whether all entries of part occur in whole, in the same order.
func isSubsequence(part, whole []account.Version) bool {
	for _, v := range whole {
		if len(part) > 0 && sameContent(part[0], v) {
			part = part[1:]
		}
	}
	return len(part) == 0
}
