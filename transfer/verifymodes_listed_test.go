package transfer

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestCheckOfFilesStatsOnlyObjectsWithOtherETags(t *testing.T) {
	for _, upload := range []bool{true, false} {
		disk, bucket := memstore.NewDisk(), memstore.New()
		for _, key := range numberedKeys("k", 50) {
			disk.Set(key, []byte(key))
			bucket.Set(key, []byte(key))
		}
		bucket.Set("k0001", []byte("other"))
		bucket.Set("k0002", []byte("k0002"), func(o *store.Object) { // as with KMS
			o.ETag, o.Sums = "0123456789abcdef0123456789abcdef", store.Checksums{}
		})
		b := newBench(t, bucket, disk)
		if upload {
			b = newBench(t, disk, bucket)
		}
		b.job.Type = TypeVerify
		b.pass()
		if n := bucket.Count("stat"); n != 2 || b.totals.Verified != 49 || b.record("k0001").Outcome != record.Failed {
			t.Errorf("upload %t: %d stats and the totals %+v, want 2 stats, and all but k0001 verified", upload, n, b.totals)
		}
	}
}
