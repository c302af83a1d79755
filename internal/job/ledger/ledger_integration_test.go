//go:build integration

package ledger

import (
	"fmt"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/record"
)

// TestReadsAndMemoryAreBounded uses keys in order, as in a listing, and in the same random order twice,
// as in a key list.
func TestReadsAndMemoryAreBounded(t *testing.T) {
	const segments, each = 60, 1000
	for _, sorted := range []bool{true, false} {
		b := newBench(t)
		b.job.Lost = nil
		pages := 0
		for _, outcome := range []record.Outcome{record.Copied, record.Skipped} {
			b.pass()
			for s := range segments {
				records := make([]record.Record, each)
				for i := range records {
					records[i] = seen(fmt.Sprintf("%07d", map[bool]int{true: s*each + i, false: i*segments + s}[sorted]), outcome, 0)
				}
				b.add(records...)
				pages = max(pages, len(b.cursor.(*cursor).pages))
			}
		}
		b.wantPasses(slices.Repeat([]uint64{1}, segments*each)...)
		if b.spool.reads > 2*segments || sorted && (b.spool.reads > segments || pages > 2) {
			t.Errorf("sorted %t: the pass read %d segments of %d, and held %d at once", sorted, b.spool.reads, segments, pages)
		}
	}
}
