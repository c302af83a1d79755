package transfer

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/hostlimit"
	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/concurrency"
	"github.com/bucketbrigade/brigade/transfer/internal/hosts"
	"github.com/bucketbrigade/brigade/transfer/limit"
)

// deferringLedger makes tasks of deferred keys.
type deferringLedger struct {
	*benchLedger
	commits []time.Time // of the advances that had copies
}

func (*deferringLedger) Defers() bool { return true }

func (l *deferringLedger) Advance(ctx context.Context, a Advance) (bool, error) {
	if a.Deferred != nil {
		a.Cuts = []Cut{{Segment: a.Deferred}}
	}
	if a.Counts.Copied > 0 {
		l.commits = append(l.commits, time.Now())
	}
	return l.benchLedger.Advance(ctx, a)
}

// crowdedLease is a lease of a job whose other tasks are waiting for a slot.
type crowdedLease struct{ Lease }

func (crowdedLease) ShareHosts(context.Context, hostlimit.Report) (*hostlimit.Grant, error) {
	return &hostlimit.Grant{TasksWait: true}, nil
}

// slowHostBench returns the only task for n URLs at each of two hosts. Each request to the first takes a second.
func slowHostBench(t *testing.T, n int) (*bench, *memstore.Store, *deferringLedger) {
	b, src := urlBench(t, n, interleaved)
	b.n.Slots = limit.NewSlots(4)
	sicken(src, func(context.Context, string) error { time.Sleep(time.Second); return nil }, "", "http://sick/")
	if _, err := b.one(&Task{ID: 1000, Kind: Scan}); err != nil || len(b.todo) != 1 {
		t.Fatalf("the scan returned %v with %d tasks, want nil and one", err, len(b.todo))
	}
	task := b.todo[0]
	b.todo = nil
	return b, src, &deferringLedger{benchLedger: &benchLedger{bench: b, task: &task}}
}

// finishDeferred runs the remaining tasks, and checks that each of the n objects was read and counted once.
func (b *bench) finishDeferred(l *deferringLedger, src *memstore.Store, n int) {
	b.t.Helper()
	b.checkReleased()
	if !l.done {
		b.todo = append(b.todo, *l.task)
	}
	b.drain()
	if b.totals.Copied != int64(n) || src.Count("open") != n {
		b.t.Errorf("totals = %+v after %d reads, want %d copies and reads", b.totals, src.Count("open"), n)
	}
}

func TestSlowHostDoesNotDelayCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, src, l := slowHostBench(t, 400)
		began := time.Now()
		if err := b.n.Run(t.Context(), b.job, *l.task, b, l); err != nil {
			t.Fatal(err)
		}
		if took := l.commits[len(l.commits)-1].Sub(began); took > deferEvery+deferTimeout || b.totals.Copied < 400 {
			t.Errorf("the task committed %d copies after %v, want those of the fast host within 40s", b.totals.Copied, took)
		}
		b.finishDeferred(l, src, 800)
	})
}

func TestTaskOfASlowHostYieldsItsSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, src, l := slowHostBench(t, 100)
		began := time.Now()
		if err := b.n.Run(t.Context(), b.job, *l.task, crowdedLease{b}, l); err != nil || time.Since(began) > 5*time.Second {
			t.Errorf("the task returned %v after %v, want nil within 5s", err, time.Since(began))
		}
		b.finishDeferred(l, src, 200)
	})
}

func TestDeferredKeysDoNotWaitForALargeObject(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, src, l := slowHostBench(t, 20)
		var lastOther time.Time
		src.Line = func(_ context.Context, op, key string) error {
			if op == "open" && strings.HasSuffix(key, "00000-sick") {
				time.Sleep(10 * time.Minute)
				return nil
			}
			time.Sleep(time.Second)
			b.mu.Lock()
			defer b.mu.Unlock()
			if !strings.HasSuffix(key, "00000-sick") {
				lastOther = time.Now()
			}
			return nil
		}
		began := time.Now()
		if err := b.n.Run(t.Context(), b.job, *l.task, crowdedLease{b}, l); err != nil {
			t.Fatal(err)
		}
		b.finishDeferred(l, src, 40)
		if took := lastOther.Sub(began); took > 2*time.Minute {
			t.Errorf("the other objects took %v, want at most 2m", took)
		}
	})
}

func TestStoppingTaskCommitsTheKeysBehindParkedOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, src, l := slowHostBench(t, 100)
		lease := ending{stop: make(chan struct{})}
		time.AfterFunc(10*time.Second, func() { close(lease.stop) })
		if err := b.n.Run(t.Context(), b.job, *l.task, lease, l); err == nil || b.totals.Copied < 100 {
			t.Errorf("the task returned %v with %d copies, want ErrStopped and those of the fast host", err, b.totals.Copied)
		}
		b.finishDeferred(l, src, 200)
	})
}

// freeConnections returns the number of further connections that the job's limit allows to a host.
func (b *bench) freeConnections(host string) (n int) {
	queue := b.n.gates.Open(hosts.Task{Job: b.job.ID, Memory: &b.job.hostMemory})
	defer queue.Close()
	for ; ; n++ {
		seat := queue.NewSeat()
		defer seat.Leave()
		if allowed, cancel := seat.Request(host); allowed != nil {
			cancel()
			return n
		}
	}
}

func TestEndingTaskFreesItsHosts(t *testing.T) {
	for name, end := range waysToEnd {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, src, l := slowHostBench(t, 100)
				b.job.HostLimits.Connections = "8"
				sicken(src, refused, "", "http://sick/")
				if err := b.endEarly(*l.task, 5*time.Second, end); err == nil {
					t.Error("the task returned nil, want an error")
				}
				b.checkReleased()
				if got := b.freeConnections("sick"); got != 8 {
					t.Errorf("after the task, %d connections to the host are free, want 8", got)
				}
				src.Line = nil
				if done, err := b.one(l.task); !done || err != nil {
					t.Errorf("the next owner returned %t, %v, want true, nil", done, err)
				}
			})
		})
	}
}

func TestThrottlingHostLowersNoConcurrency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const urls = 1500
		b, src := urlBench(t, urls, interleaved)
		var requests atomic.Int64
		var lastWell atomic.Pointer[time.Time]
		src.Line = func(ctx context.Context, op, key string) error {
			time.Sleep(100 * time.Millisecond)
			if strings.HasPrefix(key, "http://well/") {
				lastWell.Store(new(time.Now()))
			} else if requests.Add(1)%2 == 0 {
				return unavailable(ctx, op)
			}
			return nil
		}
		began := time.Now()
		b.passAtOnce()
		// Each URL takes two requests, and the host has at least half of the initial permits.
		want := urls * 200 * time.Millisecond / (concurrency.Initial / 2)
		if took := lastWell.Load().Sub(began); took > want {
			t.Errorf("the healthy host took %v, want at most %v", took, want)
		}
	})
}
