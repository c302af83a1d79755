//go:build integration

package transfer

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
)

// TestVerifyingIsSharedOut: a scan of a verify job reads nothing itself. It hands out what has to be read, in many pieces, so that several nodes work on it.
func TestVerifyingIsSharedOut(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	fillStore(src, 5000, 10)
	fillStore(dst, 5000, 10)
	for _, c := range []struct {
		verify string
		least  int
	}{{"reread", 5}, {"headers", 5}, {"sample:10%", 1}, {"checksum", 0}, {"size", 0}} {
		t.Run(c.verify, func(t *testing.T) {
			b := newBench(t, src, dst)
			b.job.Type, b.job.Verify, b.job.CutObjects = "verify", c.verify, 1000
			opened := src.Count("open") + dst.Count("open")
			if done, err := b.one(&Task{ID: 1, Kind: Scan}); !done || err != nil {
				t.Fatalf("one() = %v, %v, want true, nil", done, err)
			}
			if n := src.Count("open") + dst.Count("open") - opened; n != 0 || len(b.todo) < c.least || c.least == 0 && len(b.todo) > 0 {
				t.Errorf("the scan read %d objects and handed out %d tasks", n, len(b.todo))
			}
			b.drain()
			if b.totals.Skipped != 5000 {
				t.Errorf("totals = %+v, want 5000 skipped", b.totals)
			}
		})
	}
}
