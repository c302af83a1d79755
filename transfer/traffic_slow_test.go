//go:build integration

package transfer

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestTrafficAgreesWithTheSums: what is counted live is what the job's sums say in the end, attempts that failed included; a
// second pass settles the same objects and writes nothing.
func TestTrafficAgreesWithTheSums(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	for i := range 60 {
		src.Set(fmt.Sprintf("k%03d", i), bytes.Repeat([]byte{byte(i)}, 1000*i))
	}
	src.Set("large", bytes.Repeat([]byte("x"), 40<<20))
	dst.Fail(memstore.Fault{Op: "put", Times: 3, Err: memstore.Error("put", "k", store.Transient, "planned")})
	b := newBench(t, src, dst)
	b.job.Traffic = &request.Traffic{}
	b.n.Tuning.MultipartMin = 16 << 20
	b.pass()
	b.equal(src, dst)
	moved := b.job.Traffic
	if n := moved.BytesWritten.Load(); n != b.totals.BytesMoved || n < 40<<20 || n != b.n.Meter.BytesWritten.Load() {
		t.Errorf("%d bytes written, the sums say %d, the meter %d", n, b.totals.BytesMoved, b.n.Meter.BytesWritten.Load())
	}
	if n := moved.BytesRead.Load(); n != b.n.Meter.BytesRead.Load() || n < 40<<20 {
		t.Errorf("%d bytes read, the meter says %d", n, b.n.Meter.BytesRead.Load())
	}
	if n := moved.Objects.Load(); n != b.totals.Copied || n != 61 {
		t.Errorf("%d objects, %d were copied", n, b.totals.Copied)
	}
	written := moved.BytesWritten.Load()
	b.again()
	b.pass()
	if n := moved.Objects.Load(); n != 122 || moved.BytesWritten.Load() != written {
		t.Errorf("after another pass %d objects, %d bytes written", n, moved.BytesWritten.Load()-written)
	}
}
