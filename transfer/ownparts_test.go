package transfer

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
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
			src, dst := memstore.New(), memstore.New()
			if tc.from == 5000 || tc.part == 5000 {
				dst.MaxPart = 1500
			}
			src.Set("k", content(tc.size, 2))
			b := newCopyBench(t, src, memstore.Multipart{Store: dst})
			b.job.PartsFrom, b.job.PartSize = tc.from, tc.part
			res := b.copy(t.Context(), src.Listed("k"), nil)
			b.copied(res, src, dst, "k")
			if res.How != tc.how || res.Parts != tc.parts {
				t.Errorf("it went %s in %d parts, want %s in %d", res.How, res.Parts, tc.how, tc.parts)
			}
			run := bareRun(&taskEnv{engine: b.n, job: b.job, task: &Task{}})
			if told := objectcopy.Estimate(run.copyEnv(), &store.Object{Size: int64(tc.size)}).Parts; max(told, 1) != int64(max(tc.parts, 1)) {
				t.Errorf("%d parts were foreseen", told)
			}
		})
	}
}
