package transfer

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestChosenParts copies objects of a job that says from which size on they go in parts, and how large those are.
func TestChosenParts(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name       string
		size       int
		from, part int64
		how        string
		parts      int
	}{
		{"below the job's limit, above the usual one", 1930, 2000, 0, "stream", 0},
		{"from the limit on", 2000, 2000, 0, "multipart", 20},
		{"below the usual limit", 500, 200, 0, "multipart", 5},
		{"small enough for memory", 60, 50, 30, "multipart", 2},
		{"parts of an odd size", 1930, 0, 333, "multipart", 6},
		{"smaller parts than the destination takes", 1930, 0, 1, "multipart", 386},
		{"larger parts than the destination takes", 1930, 0, 5000, "multipart", 2},
		{"more than the destination takes at once", 1930, 5000, 0, "multipart", 20},
	} {
		t.Run(tc.name, func(t *testing.T) {
			src, dst := newMemStore(), newMemStore()
			if tc.from == 5000 || tc.part == 5000 {
				dst.largest = 1500
			}
			src.set("k", content(tc.size, 2))
			b := newCopyBench(t, src, memMultipart{dst})
			b.job.PartsFrom, b.job.PartSize = tc.from, tc.part
			res := b.copy(t.Context(), src.listed("k"), nil)
			b.copied(res, src, dst, "k")
			if res.How != tc.how || res.Parts != tc.parts {
				t.Errorf("it went %s in %d parts, want %s in %d", res.How, res.Parts, tc.how, tc.parts)
			}
			run := newTaskRun(&taskEnv{engine: b.n, job: b.job, task: &Task{}})
			if told := run.copyCost(&store.Object{Size: int64(tc.size)}).Parts; max(told, 1) != int64(max(tc.parts, 1)) {
				t.Errorf("%d parts were foreseen", told)
			}
		})
	}
}

// TestChosenPartsByStore: a destination that fetches objects by itself makes them of the same parts, or whole.
func TestChosenPartsByStore(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ from, part, parts int64 }{{0, 0, 0}, {0, 300, 5}, {1200, 300, 5}, {2000, 300, 0}, {1200, 0, 1}} {
		src, dst := newMemStore(), newMemStore()
		o := src.set("k", content(1500, 2))
		b := newCopyBench(t, src, memCopier{memMultipart{dst}, 1 << 20})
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
			src, dst := newMemDisk(), newMemStore()
			to := memMultipart{dst}
			first := newCopyBench(t, src, to)
			first.job.PartSize = tc.before
			src.set("k", content(1950, 1))
			o := src.listed("k")
			dst.fail(memFault{op: "part", nth: 6, do: first.fence})
			if res := first.copy(t.Context(), o, nil); res.Outcome != record.Failed || len(dst.uploads) != 1 {
				t.Fatalf("outcome %s, %d uploads open", res.Outcome, len(dst.uploads))
			}
			next := newCopyBench(t, src, to)
			next.job.PartSize, next.task.Uploads = tc.now, first.committer.left()
			res := next.copy(t.Context(), o, nil)
			next.copied(res, src.memStore, dst, "k")
			if res.Parts != tc.parts || dst.count("create") != tc.uploads || len(dst.uploads) != 0 {
				t.Errorf("%d parts, %d uploads begun, %d left", res.Parts, dst.count("create"), len(dst.uploads))
			}
		})
	}
}
