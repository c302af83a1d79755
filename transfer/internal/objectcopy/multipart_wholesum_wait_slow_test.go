//go:build integration

package objectcopy

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestWholeSumsInLessMemory: so they do when it was made smaller while they waited.
func TestWholeSumsInLessMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, src, dst := newMemoryBench(t, 64<<20)
		var others [][]byte // of another job, which has the memory for parts at first
		for _, size := range []int64{32 << 20, 16 << 20} {
			others = append(others, b.memory.TryPart(t.Context(), size, b.node.Now, b.node.Tuning))
		}
		var opened atomic.Int64
		src.Line = func(_ context.Context, op, key string) error {
			if op != "open" || opened.Add(1) > 1 {
				return nil
			}
			time.Sleep(time.Second) // the first part is streamed
			for _, buffer := range others {
				b.memory.PutPart(buffer)
			}
			time.Sleep(time.Second) // the others are read into memory, and wait
			b.memory.Resize(16 << 20)
			return memstore.Error("open", key, store.Transient, "HTTP 500")
		}
		b.inMemory(t, src, dst, 32<<20)
	})
}

// newMemoryBench has the sizes of production, and so much memory.
func newMemoryBench(t *testing.T, memory int64) (b *copyBench, src, dst *memstore.Store) {
	src, dst = memstore.New(), memstore.New()
	src.Show = onlyWholeMD5
	b = newCopyBench(t, src, memstore.Multipart{Store: dst})
	b.memory, *b.node.Tuning = limit.NewBufferPool(memory), limit.DefaultTuning()
	b.node.Tuning.MultipartMin = 16 << 20
	return b, src, dst
}
