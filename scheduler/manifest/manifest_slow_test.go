//go:build integration

package manifest

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

// numbered are segments [from, to) of so many lines as their number says.
func numbered(from, to int) (list []fsm.Segment) {
	for i := from; i < to; i++ {
		name := sha256.Sum256(binary.AppendUvarint(nil, uint64(i)))
		list = append(list, fsm.Segment{Name: name[:], Lines: int64(i)})
	}
	return list
}

// TestManifestsGrowWithoutEnd: folds go on where one manifest can name no more, name every segment once and in order, and write next to
// nothing again.
func TestManifestsGrowWithoutEnd(t *testing.T) {
	const before = 100_000 // a manifest of the first release, close to all that it can hold
	for name, begin := range map[string]int{"from nothing": 0, "behind a long manifest": before} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			spool := &memSpool{}
			var list []fsm.Segment
			if begin > 0 {
				m, err := put(t.Context(), spool, numbered(0, begin))
				if err != nil {
					t.Fatal(err)
				}
				list = append(list, m)
			}
			end := begin
			const more = leafSegments / 4
			for range 9 {
				list = append(list, numbered(end, end+more)...)
				end += more
				puts := spool.puts
				m, err := Append(t.Context(), spool, list)
				if err != nil {
					t.Fatalf("after %d segments: %v", end, err)
				}
				if size := len(spool.segments[[32]byte(m.Name)]); spool.puts > puts+3 || end > begin+leafSegments && size > 10_000 {
					t.Errorf("a fold put %d segments, the last one of %d bytes", spool.puts-puts, size)
				}
				list = []fsm.Segment{m}
			}
			got, err := Read(t.Context(), spool, list[0])
			if err != nil {
				t.Fatal(err)
			}
			want := numbered(0, end)
			if !slices.EqualFunc(got, want, func(a, b fsm.Segment) bool {
				return string(a.Name) == string(b.Name) && a.Lines == b.Lines && !a.Manifest
			}) {
				t.Errorf("%d segments are named, want %d, or not in order", len(got), len(want))
			}
			if lines := int64(end) * int64(end-1) / 2; list[0].Lines != lines {
				t.Errorf("%d lines, want %d", list[0].Lines, lines)
			}
		})
	}
}
