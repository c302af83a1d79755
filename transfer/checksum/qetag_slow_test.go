//go:build integration

package checksum

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

func TestQETagInPieces(t *testing.T) {
	data := randomBytes(9<<20, 3)
	want := Sum(Set{QETag: true}, data)
	rapid.Check(t, func(t *rapid.T) {
		cut := rapid.IntRange(0, len(data)).Draw(t, "cut")
		h := NewHasher(Set{QETag: true})
		h.Add(data[:cut])
		h.Sums() // looking changes nothing
		h.Add(data[cut:])
		if diff := cmp.Diff(want, h.Sums()); diff != "" {
			t.Fatalf("Sums() mismatch (-want +got):\n%s", diff)
		}
	})
}
