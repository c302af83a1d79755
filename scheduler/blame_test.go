package scheduler

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/worker"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/store"
)

var errRefused = &store.Error{Op: "check", Class: store.Misconfigured, Err: &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}}

// storeLink is a Runner whose copy tasks wait for an outage of the jobs for which down is true, as the
// engine's do. It is also the store that the node probes.
type storeLink struct {
	side
	runner worker.Runner
	down   func(job string) bool // a probe passes ""

	mu      sync.Mutex
	waiting map[string]int
}

func (l *storeLink) Run(ctx context.Context, job *transfer.Job, task transfer.Task, lease transfer.Lease, c transfer.Committer) error {
	count := func(n int) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.waiting[job.ID] += n
	}
	if task.Kind != transfer.Scan && l.down(job.ID) {
		// The task counts for the whole wait. A report that fell into a gap would end the outage.
		count(1)
		for l.down(job.ID) && ctx.Err() == nil {
			select {
			case <-time.After(time.Second):
			case <-ctx.Done():
			}
		}
		count(-1)
	}
	return l.runner.Run(ctx, job, task, lease, c)
}

func (l *storeLink) Outages() (all []breaker.Outage) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for job, n := range l.waiting {
		if n > 0 {
			all = append(all, silentFor(time.Now(), job)...)
		}
	}
	return all
}

func (l *storeLink) Check(context.Context) (time.Time, error) {
	if l.down("") {
		return time.Now(), errRefused
	}
	return time.Now(), nil
}

// linkedNode starts a node whose stores are behind a storeLink.
func (r *rig) linkedNode(name string, e *engine, down func(job string) bool) *node {
	l := &storeLink{side: side{closed: new(atomic.Int64)}, runner: e.on(name), down: down, waiting: map[string]int{}}
	n := &node{wire: r.wire(), spool: r.spool, result: make(chan error, 1), buckets: r.buckets}
	n.side = func() *transfer.Job { return &transfer.Job{Stores: transfer.Stores{Source: l, Destination: l}} }
	n.launch(name, 4, l)
	return n
}

func TestOutageOfOneNodeMovesItsTasks(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		e := &engine{keys: 40, pause: 100 * time.Millisecond}
		defer r.linkedNode("cut off", e, func(string) bool { return true }).end(t)
		r.submit("a", 0)
		after(time.Minute)
		if len(r.leased("cut off")) == 0 {
			t.Error("the only node holds no task, want it to keep them")
		}
		defer r.linkedNode("healthy", e, func(string) bool { return false }).end(t)
		r.eventuallyWithin(20*time.Second, "the job succeeds", func() bool { return r.job("a").State == fsm.Succeeded })
		e.check(t, "a")
	})
}

// Moving tasks would discard their objects in flight, and gain nothing.
func TestOutageOfAStoreMovesNoTasks(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		var up atomic.Bool
		// With more keys, the scan may be split in time to produce two tasks.
		e, down := &engine{keys: 1}, func(string) bool { return !up.Load() }
		for _, name := range []string{"m", "n"} {
			defer r.linkedNode(name, e, down).end(t)
		}
		r.submit("a", 0)
		after(10 * time.Minute)
		held := slices.Concat(r.leased("m"), r.leased("n"))
		if len(held) != 1 || r.task(held[0]).Grants != 1 {
			t.Fatalf("the nodes hold the tasks %v, want one that was granted once", held)
		}
		if st, _ := r.leader.Status("a"); len(st.Outages) != 2 {
			t.Errorf("outages = %+v, want one on each node", st.Outages)
		}
		up.Store(true)
		r.eventuallyWithin(5*time.Second, "the job succeeds", func() bool { return r.job("a").State == fsm.Succeeded })
	})
}

func TestDeniedNodesPauseAJobOnlyIfAllAre(t *testing.T) {
	for denied, want := range map[string]fsm.JobState{"l m": fsm.Succeeded, "l m n": fsm.Paused} {
		t.Run(denied, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				e := &engine{keys: 40, move: func(_ context.Context, node string, _ transfer.Lease) error {
					if strings.Contains(denied, node) {
						return &transfer.JobError{Class: store.Auth, Err: errors.New("access denied")}
					}
					return nil
				}}
				for _, name := range []string{"l", "m", "n"} {
					defer r.node(name, 2, e.on(name)).end(t)
				}
				r.submit("a", 0)
				after(5 * time.Second)
				if job := r.job("a"); job.State != want {
					t.Errorf("the job is %s (%s), want %s", job.State, job.Reason, want)
				}
			})
		})
	}
}

func TestDeniedObjectsAreTriedOnEachNodeOnce(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		var mu sync.Mutex
		var tried []string
		e := &engine{keys: 1}
		for _, name := range []string{"l", "m", "n"} {
			defer r.node(name, 2, runFunc(func(ctx context.Context, job *transfer.Job, task transfer.Task, lease transfer.Lease, c transfer.Committer) error {
				if task.Kind == transfer.Scan {
					return e.scan(ctx, task, lease, c)
				}
				mu.Lock()
				tried = append(tried, name)
				mu.Unlock()
				a := transfer.Advance{From: task.From, To: task.To, ToLine: task.EndLine, Done: true, Failed: &transfer.Segment{Lines: 1}}
				if !task.Retry {
					a.Objects, a.Bytes, a.Counts, a.Classes = 1, 10, transfer.Counts{Failed: 1, BytesFound: 10}, map[string]int64{"auth": 1}
				}
				_, err := c.Advance(ctx, a)
				return err
			})).end(t)
		}
		synctest.Wait() // The leader must know all nodes before the first attempt fails.
		r.submit("a", 0)
		after(time.Minute)
		mu.Lock()
		defer mu.Unlock()
		slices.Sort(tried)
		if job := r.job("a"); job.State != fsm.Failed || job.RetryAt != 0 || !slices.Equal(tried, []string{"l", "m", "n"}) {
			t.Errorf("the job is %s with a retry at %d after attempts on %v, want it failed after one on each node", job.State, job.RetryAt, tried)
		}
	}, func(c *LeaderConfig) { c.Retries = 5 })
}

func TestBrokenBucketsMakeRoom(t *testing.T) {
	hourly := fsm.JobLimits{Schedule: fsm.Schedule{Every: int64(time.Hour)}}
	for name, test := range map[string]struct {
		buckets, broken   int
		limits            fsm.JobLimits
		serverDown        bool
		succeeded, failed int
	}{
		"for later passes":          {3, 1, hourly, false, 2, 1},
		"for queued buckets":        {20, minParallelBuckets, fsm.JobLimits{}, false, 4, minParallelBuckets},
		"not if nothing waits":      {3, 1, fsm.JobLimits{}, false, 2, 0},
		"not if the server is down": {20, 20, hourly, true, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				broken := r.submitParent(test.buckets, test.limits)[:test.broken]
				n := r.linkedNode("n", &engine{keys: 1}, func(job string) bool { return slices.Contains(broken, job) })
				defer n.end(t)
				after(time.Second)
				if test.serverDown {
					n.mu.Lock()
					n.refuses = errRefused
					n.mu.Unlock()
				}
				after(2 * time.Minute)
				if b := r.job("a").Buckets; b.Succeeded != test.succeeded || b.Failed != test.failed {
					t.Errorf("%d buckets succeeded and %d failed, want %d and %d", b.Succeeded, b.Failed, test.succeeded, test.failed)
				}
			})
		})
	}
}

func TestTaskStuckInTheKernelIsAbandoned(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		mounted, woke := make(chan struct{}), make(chan error, 10)
		// With more keys the scan may split, and two tasks would start before either is known to be stuck.
		e := &engine{keys: 1, move: func(_ context.Context, _ string, lease transfer.Lease) error {
			<-mounted
			woke <- lease.Check()
			return lease.Check()
		}}
		n := r.node("n", 4, e.on("n"))
		r.submit("a", 0)
		after(4 * defaultTaskStall)
		began := time.Now()
		n.Stop(t.Context())
		if took := time.Since(began); took > 2*lostGrace {
			t.Errorf("Stop took %v, want at most %v", took, 2*lostGrace)
		}
		close(mounted)
		after(time.Second)
		if len(woke) != 1 {
			t.Fatalf("%d tasks were stuck on the node, want no more after the first", len(woke))
		}
		if err := <-woke; !errors.Is(err, transfer.ErrFenced) {
			t.Errorf("Check() = %v when the task woke up, want ErrFenced", err)
		}
		n.end(t)
	})
}
