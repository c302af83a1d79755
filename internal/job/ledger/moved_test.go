package ledger

import (
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestMovedObjectsOutlastTheirSource(t *testing.T) {
	b := newBench(t)
	b.pass(seen("a", record.Copied, 1), seen("b", record.Copied, 1), seen("a", record.Moved, 1), seen("b", record.Unmoved, 1))
	for range 2 {
		b.pass(seen("a", record.Extra, 1), seen("b", record.Skipped, 1), seen("b", record.Unmoved, 1))
		b.carry()
		b.wantPasses(0, 1, 0)
	}
	b.pass(seen("c", record.Skipped, 1))
	b.carry()
	var keys []string
	must(t, EachMoved(t.Context(), b.spool, append(b.job.Ledger.Segments(), b.job.Audit...), func(r *record.Record) error {
		keys = append(keys, r.Key)
		return nil
	}))
	if !slices.Equal(keys, []string{"a"}) {
		t.Errorf("EachMoved() visited %q, want only a", keys)
	}
}
