//go:build integration || race

package transfer

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestWholeSumsInLessMemory: so they do when it was made smaller while they waited.
func TestWholeSumsInLessMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, src, dst := newMemoryBench(t, 64<<20)
		var others [][]byte // of another job, which has the memory for parts at first
		for _, size := range []int64{32 << 20, 16 << 20} {
			others = append(others, b.n.Memory.TryPart(t.Context(), size, b.n.Now, &b.n.Tuning))
		}
		var opened atomic.Int64
		src.line = func(_ context.Context, op, key string) error {
			if op != "open" || opened.Add(1) > 1 {
				return nil
			}
			time.Sleep(time.Second) // the first part is streamed
			for _, buffer := range others {
				b.n.Memory.PutPart(buffer)
			}
			time.Sleep(time.Second) // the others are read into memory, and wait
			b.n.Memory.Resize(16 << 20)
			return memErr("open", key, store.Transient, "HTTP 500")
		}
		b.inMemory(t, src, dst, 32<<20)
	})
}

// newMemoryBench has the sizes of production, and so much memory.
func newMemoryBench(t *testing.T, memory int64) (b *copyBench, src, dst *memStore) {
	src, dst = newMemStore(), newMemStore()
	src.show = onlyWholeMD5
	b = newCopyBench(t, src, memMultipart{dst})
	b.n.Memory, b.n.Tuning = limit.NewBufferPool(memory), limit.DefaultTuning()
	b.n.Tuning.MultipartMin = 16 << 20
	return b, src, dst
}
