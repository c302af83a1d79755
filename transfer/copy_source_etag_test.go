package transfer

import (
	"fmt"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestETagMismatchIsRecorded(t *testing.T) {
	for _, readTwice := range []bool{true, false} {
		for _, dst := range []testStore{memstore.Multipart{Store: memstore.New()}, memstore.NewDisk()} {
			src := memstore.New()
			uploadInParts(t, memstore.Multipart{Store: src}, "uneven", content(1050, 1), 79)
			uploadInParts(t, memstore.Multipart{Store: src}, "odd", content(1050, 1), 1050)
			src.Objects["odd"].Sums.PartsMD5 = fmt.Sprintf("%032x-1", 1)
			b := newBench(t, src, dst)
			tuning := &b.n.Tuning
			tuning.BufferedMax, tuning.MultipartMin, tuning.PartUnit, tuning.PartMin = 64, 1000, 10, 50
			if !readTwice { // The job gives up after this many second reads that the part sizes do not explain.
				env := b.n.detachedEnv(b.job, &Task{}, b)
				env.committer = new(copyLedger)
				for range 10 {
					copyObject(t.Context(), env, src.Listed("odd"), nil)
					dst.Mem().Remove("odd")
				}
			}
			b.pass()
			want := record.ETagMismatchReason(readTwice)
			if r := b.record("uneven"); r.Outcome != record.Copied || r.Reason != want {
				t.Errorf("copy to %T = %s with reason %q, want copied with %q", dst, r.Outcome, r.Reason, want)
			}
			if b.totals.Verified != 0 {
				t.Errorf("copy to %T counts as verified, although it contradicts the source's ETag", dst)
			}
		}
	}
}
