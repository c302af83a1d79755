package transfer

import (
	"context"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func newMissingBench(t *testing.T, from, to testStore) *deleteBench {
	t.Helper()
	d := newDeleteBench(t, from, to)
	d.job.Compare, d.job.Deletes = "missing", nil
	return d
}

func (d *deleteBench) wantKept(key, content string) {
	d.t.Helper()
	d.has(key, content)
	if r := d.record(key); r.Outcome != record.Filtered || !r.IsKeptDifferent() {
		d.t.Errorf("%q is %s (%s), want it filtered as kept and different", key, r.Outcome, r.Reason)
	}
}

func TestMissingKeepsWhatArrivesDuringThePass(t *testing.T) {
	forStorePairs(t, func(t *testing.T, from, to testStore) {
		d := newMissingBench(t, from, to)
		d.dst.Remove("z")
		d.beforePut("z", func() { d.dst.Set("z", []byte("theirs")) })
		d.pass()
		d.wantKept("z", "theirs")
	})
	t.Run("store without conditions", func(t *testing.T) {
		d := newMissingBench(t, memstore.New(), memstore.New())
		d.dst.Caps.Conditional = false
		d.dst.Remove("z")
		d.src.Line = func(_ context.Context, op, key string) error {
			if op == "open" && key == "z" {
				d.dst.Set("z", []byte("theirs"))
			}
			return nil
		}
		d.pass()
		d.wantKept("z", "theirs")
	})
}

func TestMissingCreatesWithoutALookup(t *testing.T) {
	stats := map[string]int{}
	for _, rule := range []string{"default", "missing"} {
		d := newMissingBench(t, memstore.New(), memstore.New())
		d.job.Compare = rule
		d.dst.Remove("z")
		d.pass()
		d.has("z", "content of z")
		stats[rule] = d.dst.Count("stat")
	}
	if stats["missing"] != stats["default"] {
		t.Errorf("stats at the destination by rule = %v, want equal numbers", stats)
	}
}

func TestMissingAfterTakeover(t *testing.T) {
	forStorePairs(t, func(t *testing.T, from, to testStore) {
		d := newMissingBench(t, from, to)
		during := d.job.PassStart.Add(time.Minute)
		d.dst.Set("a/1", []byte("theirs"), func(o *store.Object) { o.ModTime, o.Written = during, during })
		d.dst.Set("z", []byte("content of Z"), func(o *store.Object) { // a corrupt copy
			o.Meta.User[store.MTimeKey] = properties.FormatTime(d.old)
			o.ModTime, o.Written = d.old, during
		})
		if done, err := d.one(&Task{ID: 1, Kind: Range, Takeover: true}); err != nil || !done {
			t.Fatalf("one() = %v, %v, want true, nil", done, err)
		}
		d.wantKept("a/1", "theirs")
		d.has("z", "content of Z")
		d.said("z", record.Failed, "may be a corrupt copy")
	})
}

func TestWatchedMissingReportsDifferences(t *testing.T) {
	forStorePairs(t, func(t *testing.T, from, to testStore) {
		d := newMissingBench(t, from, to)
		d.job.Watched, d.job.PrevStart = true, d.old.Add(30*time.Minute)
		d.dst.Set("z", []byte("content of Z"), func(o *store.Object) { o.ModTime = d.old.Add(time.Minute) })
		d.pass()
		d.wantKept("z", "content of Z")
		d.wantOutcome(record.Skipped, "", "a/1")

		d.again()
		d.change("a/1", "z")
		d.wantKept("z", "content of Z")
		d.wantOutcome(record.Skipped, "", "a/1")
	})
}
