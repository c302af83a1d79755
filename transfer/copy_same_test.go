package transfer

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// newStampBench returns a bench whose destination holds copies with the times of their sources.
func newStampBench(t *testing.T) *deleteBench {
	d := newDeleteBench(t, newMemStore(), newMemStore())
	d.old = d.old.Add(123 * time.Millisecond)
	for _, key := range []string{"a/1", "z"} {
		d.put(d.src, key)
		d.put(d.dst, key)
	}
	d.job.Deletes, d.job.Same = nil, Sameness{Wanted: true, Stamps: true}
	return d
}

func TestStampedCopyIsVerifiedAfterATakeover(t *testing.T) {
	d := newStampBench(t)
	d.dst.set("z", []byte("content of Z"), func(o *store.Object) { // corrupt, and without a checksum that would show it
		o.ModTime, o.Sums, o.Meta.User[store.MTimeKey] = d.old, store.Checksums{}, formatTime(d.old)
	})
	if done, err := d.one(&Task{ID: 1, Kind: Range, Takeover: true}); err != nil || !done {
		t.Fatalf("one() = %v, %v, want true, nil", done, err)
	}
	d.has("z", "content of z")
	if r := d.record("a/1"); r.Outcome != record.Copied || !r.Recovered {
		t.Errorf("the record of the intact copy = %+v, want it recovered", r)
	}
}

func TestStampedCopyNeedsNoComparisonOfHeaders(t *testing.T) {
	d := newStampBench(t)
	d.job.Keep.Refresh = true
	d.pass()
	if n := d.src.count("stat") + d.dst.count("stat"); n != 0 || d.totals.Skipped != 2 {
		t.Errorf("the pass skipped %d objects with %d stats, want 2 with none", d.totals.Skipped, n)
	}
}
