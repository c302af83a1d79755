package transfer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestWholeSumsEndWithTheirTask: parts wait for their turn, also where the one before them ends without having been read. The task is stopped while
// its source does not answer, and what an earlier owner sent is read again.
func TestWholeSumsEndWithTheirTask(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, dst := newMemStore(), newMemStore()
		src.show = onlyWholeMD5
		data := content(5000, 1)
		src.set("large", data)
		to := memMultipart{dst}
		b := newOutageBench(t, src, to)
		b.n.Slots = limit.NewSlots(4)
		b.n.Tuning.BufferedMax, b.n.Tuning.MultipartMin, b.n.Tuning.PartSize, b.n.Tuning.PartUnit, b.n.Tuning.PartMin = 500, 1000, 500, 1, 5
		listed := src.listed("large")
		up := Upload{Key: "large", ID: to.begin("large", store.PutOptions{}), Version: store.VersionOf(&listed), PartSize: 250}
		for i := range 12 {
			if _, err := to.UploadPart(t.Context(), "large", up.ID, i+1, store.Body{Bytes: data[i*250 : i*250+250], Size: 250}); err != nil {
				t.Fatal(err)
			}
		}
		var l outageLine
		src.line = l.pass
		task := Task{ID: 1, Kind: Range, Uploads: []Upload{up}}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		ended := make(chan error, 1)
		go func() { ended <- b.n.Run(ctx, b.job, task, b, &benchLedger{bench: b, task: &task}) }()
		time.Sleep(45 * time.Millisecond) // in which it lists the source and reads the first parts
		l.fail(refused, time.Hour)
		time.Sleep(time.Minute)
		close(b.stop)
		select {
		case err := <-ended:
			if !errors.Is(err, ErrStopped) {
				t.Errorf("ended with %v, want %v", err, ErrStopped)
			}
		case <-time.After(24 * time.Hour):
			t.Error("it has not ended a day after it was stopped")
			cancel()
			<-ended
		}
	})
}

// inMemory copies an object of so many bytes, and gives it a day.
func (b *copyBench) inMemory(t *testing.T, src, dst *memStore, size int) {
	t.Helper()
	listed := src.set("k", bytes.Repeat([]byte("0123456789abcdef"), size/16))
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
		src, dst := newMemStore(), newMemStore()
		src.show = onlyWholeMD5
		b := newCopyBench(t, src, memMultipart{dst})
		b.n.Tuning.WholeMax = 1500
		res := b.copy(t.Context(), src.set("k", content(size, 1)), nil)
		b.copied(res, src, dst, "k")
		if res.SourceChecked != by {
			t.Errorf("%d bytes: source checked by %q, want %q", size, res.SourceChecked, by)
		}
	}
}

// countingParts counts the parts that are streamed.
type countingParts struct {
	memMultipart
	streamed *atomic.Int64
}

func (c countingParts) UploadPart(ctx context.Context, key, id string, n int, body store.Body) (store.Part, error) {
	if body.Bytes == nil {
		c.streamed.Add(1)
	}
	return c.memMultipart.UploadPart(ctx, key, id, n, body)
}

// TestWholeSumsShareMemory: the later parts of one object do not take the memory that the next part of another needs. A part that is
// streamed costs a second MD5.
func TestWholeSumsShareMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, dst := newMemStore(), newMemStore()
		src.show = onlyWholeMD5
		dst.line = func(context.Context, string, string) error {
			time.Sleep(10 * time.Millisecond)
			return nil
		}
		to := countingParts{memMultipart{dst}, new(atomic.Int64)}
		b := newCopyBench(t, src, to)
		b.n.Slots, b.n.Tuning.PartPatience = limit.NewSlots(64), time.Second
		b.n.Memory = limit.NewBufferPool(limit.MinMemory)
		for range limit.MinMemory/4*3/limit.MinBuffer - 6 { // leaves room for six parts
			b.n.Memory.TryPart(t.Context(), limit.MinBuffer, b.n.Now, &b.n.Tuning)
		}
		var copies sync.WaitGroup
		for i := range 3 {
			listed := src.set(fmt.Sprint("k", i), content(1500, uint64(i)))
			copies.Go(func() {
				if res := copyObject(t.Context(), b.env(b), listed, nil, nil); res.Outcome != record.Copied || res.SourceChecked != "md5" {
					t.Errorf("copyObject(%q) = %+v, want copied with the source checked by md5", listed.Key, res)
				}
			})
		}
		copies.Wait()
		if n := to.streamed.Load(); n > 0 {
			t.Errorf("%d of %d parts were streamed", n, dst.count("part"))
		}
	})
}
