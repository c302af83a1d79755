package transfer

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
)

// waysDown are what a server does that is down.
var waysDown = map[string]func(ctx context.Context, op string) error{
	"refused": refused, "503": unavailable, "hanging": hanging, "writes": refusedWrite,
}

// TestObjectsThatEndTheirServer: an object whose request takes its server down each time fails after some attempts, in whichever way it
// is copied. The others arrive, but where the server refuses writes alone: no probe tells a store that does so from objects that it
// never takes, when few are left.
func TestObjectsThatEndTheirServer(t *testing.T) {
	for _, operation := range []string{"open", "put"} {
		for _, buffered := range []int64{0, 1000} {
			for how := range waysDown {
				if how == "writes" && operation != "put" {
					continue
				}
				for _, objects := range []int{1, 60} {
					t.Run(fmt.Sprintf("%s/%d/%s/%d", operation, buffered, how, objects), func(t *testing.T) {
						synctest.Test(t, func(t *testing.T) { endsItsServer(t, operation, buffered, how, objects) })
					})
				}
			}
		}
	}
}

// refusedWrite is a server that answers 503 to writes and serves the rest.
func refusedWrite(ctx context.Context, op string) error {
	if op != "put" {
		return nil
	}
	return unavailable(ctx, op)
}

func endsItsServer(t *testing.T, operation string, buffered int64, how string, objects int) {
	src, dst := manyObjects(objects, 100), memstore.New()
	b := newOutageBench(t, src, dst)
	b.n.Jitter, b.n.Tuning.BufferedMax = rand.Float64, buffered
	var until, ends atomic.Int64 // Unix nanoseconds, and how often
	line := func(ctx context.Context, op, key string) error {
		time.Sleep(10 * time.Millisecond)
		now := time.Now()
		if key == "k0000" && op == operation && now.UnixNano() > until.Load() {
			until.Store(now.Add(10 * time.Second).UnixNano())
			ends.Add(1)
		}
		if now.UnixNano() <= until.Load() {
			return waysDown[how](ctx, op)
		}
		return nil
	}
	if operation == "put" {
		dst.Line = line
	} else {
		src.Line = line
	}
	err := b.endEarly(Task{ID: 1, Kind: Range}, 24*time.Hour, waysToEnd["stopped"])
	othersArrive := b.totals.Failed == 1 && b.totals.Copied == int64(objects)-1
	if err != nil || !othersArrive && how != "writes" || b.record("k0000").Outcome != record.Failed {
		t.Errorf("task returned %v, totals = %+v; want nil, k0000 failed and, except in the writes case, all others copied", err, b.totals)
	}
	// An outage counts that began with the object's request. It is also seen as one of writes, and by chance others seem to begin it.
	limit := int64(3 * request.MaxAttempts)
	if how == "writes" { // this cannot be distinguished from a server that keeps throttling writes
		limit = int64(breaker.ThrottleTimeout/(10*time.Second)) + request.MaxAttempts
	}
	if ends.Load() > limit {
		t.Errorf("the server went down %d times", ends.Load())
	}
}
