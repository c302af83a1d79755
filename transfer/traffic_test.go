package transfer

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/request"
)

// TestTrafficOfVerify: both sides are read, and told apart.
func TestTrafficOfVerify(t *testing.T) {
	src, dst := memstore.NewDisk(), memstore.NewDisk() // which report no sums
	src.Set("a", make([]byte, 5000))
	dst.Set("a", make([]byte, 5000))
	b := newBench(t, src, dst)
	b.job.Type, b.job.Compare, b.job.Traffic = "verify", "checksum", &request.Traffic{}
	b.pass()
	read, back := b.job.Traffic.BytesRead.Load(), b.job.Traffic.ReadBack.Load()
	if read != 5000 || back != 5000 || b.job.Traffic.BytesWritten.Load() != 0 || b.job.Traffic.Objects.Load() != 1 {
		t.Errorf("%d bytes of the source, %d of the destination, %d objects", read, back, b.job.Traffic.Objects.Load())
	}
}
