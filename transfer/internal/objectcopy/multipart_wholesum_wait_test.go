package objectcopy

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// inMemory copies an object of so many bytes, and gives it a day.
func (b *copyBench) inMemory(t *testing.T, src, dst *memstore.Store, size int) {
	t.Helper()
	listed := src.Set("k", bytes.Repeat([]byte("0123456789abcdef"), size/16))
	ctx, cancel := context.WithTimeout(t.Context(), 24*time.Hour)
	defer cancel()
	res := b.copy(ctx, listed, nil)
	b.copied(res, src, dst, "k")
	if res.SourceChecked != "md5" {
		t.Errorf("source checked by %q, want md5", res.SourceChecked)
	}
}

// TestHugeObjectsAreNotSummedUp: they go in parts side by side, and are told as not checked.
func TestHugeObjectsAreNotSummedUp(t *testing.T) {
	for size, by := range map[int]string{1500: "md5", 1501: ""} {
		src, dst := memstore.New(), memstore.New()
		src.Show = onlyWholeMD5
		b := newCopyBench(t, src, memstore.Multipart{Store: dst})
		b.node.Tuning.WholeMax = 1500
		res := b.copy(t.Context(), src.Set("k", content(size, 1)), nil)
		b.copied(res, src, dst, "k")
		if res.SourceChecked != by {
			t.Errorf("%d bytes: source checked by %q, want %q", size, res.SourceChecked, by)
		}
	}
}

// countingParts counts the parts that are streamed.
type countingParts struct {
	memstore.Multipart
	streamed *atomic.Int64
}

func (c countingParts) UploadPart(ctx context.Context, key, id string, n int, body store.Body) (store.Part, error) {
	if body.Bytes == nil {
		c.streamed.Add(1)
	}
	return c.Multipart.UploadPart(ctx, key, id, n, body)
}

// TestWholeSumsShareMemory: the later parts of one object do not take the memory that the next part of another needs. A part that is
// streamed costs a second MD5.
func TestWholeSumsShareMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, dst := memstore.New(), memstore.New()
		src.Show = onlyWholeMD5
		dst.Line = func(context.Context, string, string) error {
			time.Sleep(10 * time.Millisecond)
			return nil
		}
		to := countingParts{memstore.Multipart{Store: dst}, new(atomic.Int64)}
		b := newCopyBench(t, src, to)
		b.node.Slots, b.node.Tuning.PartPatience = limit.NewSlots(64), time.Second
		b.memory = limit.NewBufferPool(limit.MinMemory)
		for range limit.MinMemory/4*3/limit.MinBuffer - 6 { // leaves room for six parts
			b.memory.TryPart(t.Context(), limit.MinBuffer, b.node.Now, b.node.Tuning)
		}
		var copies sync.WaitGroup
		for i := range 3 {
			listed := src.Set(fmt.Sprint("k", i), content(1500, uint64(i)))
			copies.Go(func() {
				if res := copyObject(t.Context(), b.env(b), listed, nil); res.Outcome != record.Copied || res.SourceChecked != "md5" {
					t.Errorf("copyObject(%q) = %+v, want copied with the source checked by md5", listed.Key, res)
				}
			})
		}
		copies.Wait()
		if n := to.streamed.Load(); n > 0 {
			t.Errorf("%d of %d parts were streamed", n, dst.Count("part"))
		}
	})
}
