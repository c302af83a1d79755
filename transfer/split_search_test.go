package transfer

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestSearchOutlivesTheWait: a search for places to cut, begun while a task waited for a slot, goes on after it has got one.
func TestSearchOutlivesTheWait(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	src.Page = 100
	for i := range 800 {
		src.Set(fmt.Sprintf("k%06d", i), []byte("content"))
	}
	b := newBench(t, src, dst)
	b.n.Slots = limit.NewSlots(1)
	s := &splitBench{bench: b, rnd: rand.New(rand.NewPCG(1, 7)), requests: make(chan struct{}, 1), cutOf: map[uint64]*benchCut{}, splits: map[Kind]int{}, sure: true}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	searching, second, split := make(chan struct{}, 100), make(chan struct{}), make(chan struct{})
	wait := func(c <-chan struct{}) {
		select {
		case <-c:
		case <-ctx.Done():
		}
	}
	b.n.Sleep = func(ctx context.Context, _ time.Duration) error { // before the search asks again
		searching <- struct{}{}
		wait(second)
		return ctx.Err()
	}
	var puts atomic.Int64
	dst.Fail(memstore.Fault{Op: "put", Times: -1, Do: func() {
		switch puts.Add(1) {
		case 1: // holds the only slot until the search has begun
			src.Fail(memstore.Fault{Op: "list", Err: &store.Error{Op: "list", Class: store.Transient, Err: errors.New("slow down")}})
			s.requests <- struct{}{}
			wait(searching)
		case 2: // the wait that the search began in is over
			close(second)
		case 3: // keeps the task from passing the split point before the search has found it
			wait(split)
		}
	}})
	task := Task{ID: 1, Kind: Range}
	l := &blockedLedger{
		splitLedger{benchLedger: benchLedger{bench: b, task: &task}, b: s}, sync.OnceFunc(func() { close(split) }),
	}
	if err := b.n.Run(ctx, b.job, task, s, l); err != nil {
		t.Fatal(err)
	}
	if s.splits[Range] == 0 {
		t.Error("nothing came of the search")
	}
}
