package objectcopy

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestChosenPartsByStore: a destination that fetches objects by itself makes them of the same parts, or whole.
func TestChosenPartsByStore(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ from, part, parts int64 }{{0, 0, 0}, {0, 300, 5}, {1200, 300, 5}, {2000, 300, 0}, {1200, 0, 1}} {
		src, dst := memstore.New(), memstore.New()
		o := src.Set("k", content(1500, 2))
		b := newCopyBench(t, src, memstore.Copier{Multipart: memstore.Multipart{Store: dst}, Limit: 1 << 20})
		b.job.PartsFrom, b.job.PartSize = tc.from, tc.part
		res := b.copy(t.Context(), o, nil)
		b.copied(res, src, dst, "k")
		if res.How != "server-side" || res.Parts != int(tc.parts) {
			t.Errorf("from %d in parts of %d it went %s in %d", tc.from, tc.part, res.How, res.Parts)
		}
	}
}

// TestPlanChosenParts: an object that would have too many parts gets larger ones, and ETags are held against each other only where both sides surely
// have the same parts.
func TestPlanChosenParts(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	tuning := limit.DefaultTuning()
	for _, tc := range []struct {
		name   string
		size   int64
		parts  int // of the source; 0 for whole
		chosen int64
		want   partPlan
	}{
		{"as chosen", 1000 * mib, 0, 50 * mib, partPlan{1000 * mib, 50 * mib, 20, false, nil}},
		{"too many", 600_000 * mib, 0, 50 * mib, partPlan{600_000 * mib, 60 * mib, 10_000, false, nil}},
		{"the source's own", 1000 * mib, 63, 16 * mib, partPlan{1000 * mib, 16 * mib, 63, true, nil}},
		{"others than the source's", 1000 * mib, 63, 50 * mib, partPlan{1000 * mib, 50 * mib, 20, false, nil}},
		{"perhaps the source's", 100 * mib, 2, 64 * mib, partPlan{100 * mib, 64 * mib, 2, false, nil}},
		{"one part on both sides", 70 * mib, 1, 100 * mib, partPlan{70 * mib, 70 * mib, 1, true, nil}},
		{"one part at the source", 70 * mib, 1, 50 * mib, partPlan{70 * mib, 50 * mib, 2, false, nil}},
	} {
		o := store.Object{Size: tc.size}
		if tc.parts > 0 {
			o.Sums.PartsMD5 = fmt.Sprintf("%032x-%d", 1, tc.parts)
		}
		plan, err := planParts(&o, &tuning, partBounds{5 * mib, 5 << 30, 10_000, tc.chosen, 0, false}, tuning.PartSize)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(tc.want, plan, cmp.AllowUnexported(partPlan{})); diff != "" {
			t.Errorf("%s: part plan mismatch (-want +got):\n%s", tc.name, diff)
		}
	}
}

// TestOtherPartSizeOnResume: an upload that was begun in other parts than the job wants now is begun again, so that no object has parts of two sizes. Where
// the job leaves the size to the node again, it is carried on in its own.
func TestOtherPartSizeOnResume(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name           string
		before, now    int64
		parts, uploads int
	}{{"another size", 100, 150, 13, 2}, {"the same", 150, 150, 13, 1}, {"none any more", 150, 0, 13, 1}, {"one for the first time", 0, 390, 5, 2}} {
		t.Run(tc.name, func(t *testing.T) {
			src, dst := memstore.NewDisk(), memstore.New()
			to := memstore.Multipart{Store: dst}
			first := newCopyBench(t, src, to)
			first.job.PartSize = tc.before
			src.Set("k", content(1950, 1))
			o := src.Listed("k")
			dst.Fail(memstore.Fault{Op: "part", Nth: 6, Do: first.fence})
			if res := first.copy(t.Context(), o, nil); res.Outcome != record.Failed || len(dst.Uploads) != 1 {
				t.Fatalf("outcome %s, %d uploads open", res.Outcome, len(dst.Uploads))
			}
			next := newCopyBench(t, src, to)
			next.job.PartSize, next.inherited = tc.now, first.committer.left()
			res := next.copy(t.Context(), o, nil)
			next.copied(res, src.Store, dst, "k")
			if res.Parts != tc.parts || dst.Count("create") != tc.uploads || len(dst.Uploads) != 0 {
				t.Errorf("%d parts, %d uploads begun, %d left", res.Parts, dst.Count("create"), len(dst.Uploads))
			}
		})
	}
}
