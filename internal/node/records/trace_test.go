package records

import (
	"context"
	"fmt"
	"testing"
)

func TestSearchReadsOnlySegmentsThatMayHoldTheKey(t *testing.T) {
	b := newRecordBench(t)
	for i := range 10 {
		s := b.segment(did, did)
		if i != 3 { // Old segments have no bounds.
			s.First, s.Last = fmt.Sprintf("k%04d", 2*i), fmt.Sprintf("k%04d", 2*i+1)
		}
		b.job.Audit = append(b.job.Audit, s)
	}
	b.job.Audit = b.folded(b.job.Audit)
	for key, want := range map[string]int{"k0006": 2, "k0011": 3, "k0019": 3} {
		s, err := b.reader.newSearch(b.jobView(), key, "")
		if err != nil {
			t.Fatal(err)
		}
		reads := 0
		s.page.Get = func(ctx context.Context, name [32]byte) ([]byte, error) {
			reads++
			return b.spool.Get(ctx, name)
		}
		err = s.run(t.Context(), b.jobView())
		if err != nil || len(s.trace.Records) != 1 || reads != want || s.audit != 20 {
			t.Errorf("search for %s: %d records in %d reads, position %d, %v; want 1 in %d reads, position 20",
				key, len(s.trace.Records), reads, s.audit, err, want)
		}
	}
}
