package objectcopy

import (
	"errors"
	"fmt"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestCopyBounds: slots bound the writes in flight over all objects, and a memory of one buffer is enough.
func TestCopyBounds(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	b := newCopyBench(t, src, memstore.Multipart{Store: dst})
	b.memory = limit.NewBufferPool(8 << 20)
	hold := b.memory.Total() - limit.MinBuffer
	for size := limit.MinBuffer; b.memory.InUse() < hold; size *= 2 {
		if _, err := b.memory.Get(t.Context(), size); err != nil {
			t.Fatal(err)
		}
	}
	const objects = 20
	for i := range objects {
		src.Set(fmt.Sprint(i), content(5000+i, uint64(i)))
	}
	done := make(chan Result, objects)
	for i := range objects {
		o := src.Listed(fmt.Sprint(i))
		go func() {
			if err := b.node.Slots.Acquire(t.Context(), b.job.JobID); err != nil {
				done <- Result{Outcome: record.Failed, Err: err}
				return
			}
			defer b.node.Slots.Release(b.job.JobID)
			done <- copyObject(t.Context(), b.env(b), o, nil)
		}()
	}
	for range objects {
		if res := <-done; res.Outcome != record.Copied {
			t.Errorf("outcome %s, error %v", res.Outcome, res.Err)
		}
	}
	if dst.Peak > benchSlots {
		t.Errorf("%d writes in flight, %d slots", dst.Peak, benchSlots)
	}
	if b.memory.InUse() != hold || b.memory.Waiting() != 0 {
		t.Error("memory was not given back")
	}
	b.clean(src, dst)
}

// TestCopyPartsInParallel: parts use slots that are free; the one that waits for them is let in.
func TestCopyPartsInParallel(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	b := newCopyBench(t, src, memstore.Multipart{Store: dst})
	arrived, gate := make(chan struct{}), make(chan struct{})
	src.Fail(memstore.Fault{Op: "open", Body: true, Times: benchSlots, Do: func() { arrived <- struct{}{}; <-gate }})
	o := src.Set("k", content(5000, 1))
	done := make(chan Result, 1)
	go func() { done <- b.copy(t.Context(), o, nil) }()
	for range benchSlots { // every slot has a part in flight before any may go on
		select {
		case <-arrived:
		case res := <-done:
			t.Fatalf("ended early: %+v", res)
		}
	}
	close(gate)
	b.copied(<-done, src, dst, "k")
}

// TestCopyBodyIsFenced: not even bytes that are in memory already are handed out once the lease is lost, or after the end of
// the request.
func TestCopyBodyIsFenced(t *testing.T) {
	src := memstore.New()
	b := newCopyBench(t, src, memstore.New())
	c := newCopier(b.env(b), Request{Source: new(src.Set("k", content(500, 1)))})
	none := func(*store.Object) checksum.Set { return checksum.Set{} }
	for _, end := range []struct {
		with func(*sourceBody)
		want error
	}{
		{func(r *sourceBody) { _ = r.Finish() }, errBodyFinished},
		{func(*sourceBody) { b.fence() }, limit.ErrFenced},
	} {
		r, err := c.source.newBody(t.Context(), 0, 500, none, nil)
		if err != nil {
			t.Fatal(err)
		}
		var one [1]byte
		if n, err := r.Read(one[:]); n != 1 || err != nil {
			t.Fatalf("Read() = %d, %v, want 1, nil", n, err)
		}
		end.with(r)
		if n, err := r.Read(one[:]); n != 0 || !errors.Is(err, end.want) {
			t.Errorf("%d bytes, error %v, want %v", n, err, end.want)
		}
		_ = r.Finish()
	}
	b.clean(src)
}
