package transfer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/internal/blame"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// outageLine is what lies before a store that stops answering.
type outageLine struct {
	down  atomic.Pointer[func(ctx context.Context, op string) error]
	tries atomic.Int64 // calls that met the outage
}

func (l *outageLine) pass(ctx context.Context, op, _ string) error {
	time.Sleep(10 * time.Millisecond)
	if down := l.down.Load(); down != nil {
		l.tries.Add(1)
		return (*down)(ctx, op)
	}
	return nil
}

// fail has calls fail from now on, and for so long.
func (l *outageLine) fail(how func(ctx context.Context, op string) error, lasts time.Duration) {
	l.down.Store(&how)
	time.AfterFunc(lasts, func() { l.down.Store(nil) })
}

// refused is a server that is not there.
func refused(_ context.Context, op string) error {
	class := store.Transient
	if op == "check" {
		class = store.Misconfigured // as the first contact has it
	}
	return &store.Error{Op: op, Class: class, Err: &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}}
}

// unavailable is a server that answers 503 to everything.
func unavailable(_ context.Context, op string) error {
	return &store.Error{Op: op, Class: store.Throttled, Code: "ServiceUnavailable", Err: errors.New("HTTP 503 Service Unavailable")}
}

// hanging is a server that takes connections and never answers.
func hanging(ctx context.Context, op string) error {
	cut := make(chan struct{}, 1)
	defer store.FlightsOf(ctx).Begin("mem", func() { cut <- struct{}{} })()
	select {
	case <-cut:
	case <-time.After(time.Minute):
	case <-ctx.Done():
		return &store.Error{Op: op, Class: store.Canceled, Err: context.Cause(ctx)}
	}
	return &store.Error{Op: op, Class: store.Transient, Err: errors.New("nothing moved")}
}

// newOutageBench is a bench with real pauses, whose sides are servers.
func newOutageBench(t *testing.T, src, dst testStore) *bench {
	b := newBench(t, src, dst)
	b.n.Sleep = request.Sleep
	b.job.SourceEndpoint, b.job.DestinationEndpoint = "mem://src", "mem://dst"
	return b
}

// TestOneObjectsErrorIsNoOutage: a key that fails whatever is done fails, be it the last one there is.
func TestOneObjectsErrorIsNoOutage(t *testing.T) {
	for name, objects := range map[string]int{"among others": 200, "alone": 1} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				src, dst := manyObjects(objects, 100), memstore.New()
				b := newOutageBench(t, src, dst)
				dst.Fail(memstore.Fault{Op: "put", Key: "k0000", Times: -1, Err: memstore.Error("put", "k0000", store.Transient, "HTTP 500")})
				began := time.Now()
				b.pass()
				if b.totals.Failed != 1 || b.totals.Copied != int64(objects)-1 || b.record("k0000").Class != string(store.Transient) {
					t.Errorf("totals = %+v, want %d copied and a transient failure of k0000 only", b.totals, objects-1)
				}
				if d := time.Since(began); d > 20*time.Second {
					t.Errorf("it took %v", d)
				}
			})
		})
	}
}

// TestOutageIsTold: who asks learns which endpoint does not answer, since when and why, and which jobs wait; a task that waits
// ends at once when it is asked to, and nothing of it is failed.
func TestOutageIsTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dst := memstore.New()
		b := newOutageBench(t, manyObjects(400, 100), dst)
		var l outageLine
		dst.Line = l.pass
		ended := make(chan error, 1)
		task := Task{ID: 1, Kind: Range}
		go func() {
			_, err := b.one(&task)
			ended <- err
		}()
		time.Sleep(100 * time.Millisecond)
		at := time.Now()
		l.fail(refused, time.Hour)
		time.Sleep(10 * time.Second)
		out := b.n.Outages()
		if len(out) != 1 || out[0].Endpoint != "mem://dst" || out[0].Reason != "connection refused" || out[0].Since.Sub(at).Abs() > time.Second ||
			len(out[0].Sides) != 1 || out[0].Sides[0] != (breaker.OutageSide{Job: "j", Side: "destination"}) {
			t.Fatalf("Outages() = %+v, want one of job j's destination mem://dst, with \"connection refused\", since %v", out, at)
		}
		close(b.stop)
		synctest.Wait()
		select {
		case err := <-ended:
			if !errors.Is(err, ErrStopped) {
				t.Errorf("it ended with %v", err)
			}
		default:
			t.Error("a task that waits does not end")
		}
		if b.totals.Failed != 0 {
			t.Errorf("totals = %+v, want 0 failed", b.totals)
		}
	})
}

// TestRefusedWritesWait: a store that lists and reads, and refuses every write for a while, costs no object either; what it never
// takes fails in the end.
func TestRefusedWritesWait(t *testing.T) {
	for _, lasts := range []time.Duration{10 * time.Second, 70 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			src, dst := manyObjects(400, 100), memstore.New()
			b := newOutageBench(t, src, dst)
			var l outageLine
			dst.Line = l.pass
			time.AfterFunc(100*time.Millisecond, func() {
				l.fail(func(ctx context.Context, op string) error {
					if op != "put" {
						return nil
					}
					return unavailable(ctx, op)
				}, lasts)
			})
			err := b.endEarly(Task{ID: 1, Kind: Range}, time.Hour, waysToEnd["stopped"])
			if err != nil || b.totals.Copied != 400 || dst.Count("put") != 400 {
				t.Errorf("endEarly() = %v, totals = %+v, %d puts; want nil, 400 copied and 400 puts", err, b.totals, dst.Count("put"))
			}
			if tries := l.tries.Load(); tries > 150+int64(lasts/time.Second) {
				t.Errorf("%d calls met the outage", tries)
			}
		})
	}
	synctest.Test(t, func(t *testing.T) {
		src, dst := manyObjects(100, 100), memstore.New()
		b := newOutageBench(t, src, dst)
		for i := range 50 {
			dst.Fail(memstore.Fault{Op: "put", Key: fmt.Sprintf("k%04d", 50+i), Times: -1, Err: memstore.Error("put", "", store.Transient, "HTTP 500")})
		}
		began := time.Now()
		b.pass()
		if b.totals.Copied != 50 || b.totals.Failed != 50 {
			t.Errorf("totals = %+v, want 50 copied and 50 failed", b.totals)
		}
		if d := time.Since(began); d > blame.WriteGrace+time.Minute {
			t.Errorf("it took %v", d)
		}
	})
}
