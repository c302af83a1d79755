package api

import (
	"context"
	"crypto/rand"
	"log/slog"
	"net/http"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
)

// PlanFunc lists a job's stores and returns its complete plan. It calls examined, possibly
// concurrently, with the size of each object.
type PlanFunc func(ctx context.Context, examined func(size int64)) *client.Plan

// Limits on background plans, per node.
const (
	maxRunningPlans = 4
	maxKeptPlans    = 16 // running or done
	// planIdleTimeout is how long a run is kept after its last request. Browsers run the timers of
	// hidden pages only once a minute.
	planIdleTimeout = 3 * time.Minute
	planWait        = time.Second // how long a request waits for a run to end
)

// planRuns holds a node's background plans. They exist only in its memory.
type planRuns struct {
	node string // this node's ID, which is part of each run's ID
	log  *slog.Logger

	mu      sync.Mutex
	runs    []*planRun // oldest first
	running int        // includes discarded runs that have not returned yet
}

// planRun is one background plan.
type planRun struct {
	id, owner      string
	began          time.Time
	cancel         context.CancelFunc
	idle           *time.Timer // discards the run
	objects, bytes atomic.Int64

	prepared *client.Plan
	result   *client.Plan // valid once done is closed
	done     chan struct{}
}

// start begins a run for owner. If complete is nil, the run is done at once.
func (rs *planRuns) start(owner string, prepared *client.Plan, complete PlanFunc) (*planRun, error) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if complete != nil && rs.running >= maxRunningPlans {
		return nil, problemf(http.StatusTooManyRequests, client.CodeTooMany, "too many requests",
			"this node is already making %d plans; try again when one has ended, or use another node", maxRunningPlans)
	}
	if len(rs.runs) == maxKeptPlans { // Fewer runs are in progress, so one is done.
		rs.discardLocked(rs.runs[slices.IndexFunc(rs.runs, (*planRun).isDone)])
	}
	ctx, cancel := context.WithCancel(context.Background())
	r := &planRun{
		id: rand.Text() + "." + rs.node, owner: owner, began: time.Now(), cancel: cancel,
		prepared: prepared, result: prepared, done: make(chan struct{}),
	}
	r.idle = time.AfterFunc(planIdleTimeout, func() { rs.discard(r) })
	rs.runs = append(rs.runs, r)
	if complete == nil {
		close(r.done)
		return r, nil
	}
	rs.running++
	go rs.run(ctx, r, complete)
	return r, nil
}

// run completes a plan. A panic fails only that plan, as it would in a request's handler.
func (rs *planRuns) run(ctx context.Context, r *planRun, complete PlanFunc) {
	defer func() {
		if cause := recover(); cause != nil {
			rs.log.Error("panic in a plan", "error", cause, "stack", string(debug.Stack()))
			r.result = new(*r.prepared)
			r.result.Problem = "internal error; see the node's log for details"
		}
		rs.mu.Lock()
		defer rs.mu.Unlock()
		rs.running--
		close(r.done)
	}()
	r.result = complete(ctx, func(size int64) {
		r.objects.Add(1)
		r.bytes.Add(size)
	})
}

// find returns one of owner's runs, and postpones its expiry.
func (rs *planRuns) find(owner, id string) (*planRun, error) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, r := range rs.runs {
		if r.id == id && r.owner == owner {
			r.idle.Reset(planIdleTimeout)
			return r, nil
		}
	}
	return nil, notFound("no such plan; it may have expired, or its node may have stopped")
}

// discard cancels and forgets a run.
func (rs *planRuns) discard(r *planRun) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.discardLocked(r)
}

func (rs *planRuns) discardLocked(r *planRun) {
	r.cancel()
	r.idle.Stop()
	rs.runs = slices.DeleteFunc(rs.runs, func(other *planRun) bool { return other == r })
}

// close discards all runs.
func (rs *planRuns) close() {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for len(rs.runs) > 0 {
		rs.discardLocked(rs.runs[0])
	}
}

func (r *planRun) isDone() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// await returns the run's document once it is done, or after planWait.
func (r *planRun) await(ctx context.Context) *client.PlanRun {
	select {
	case <-r.done:
	case <-time.After(planWait):
	case <-ctx.Done():
	}
	d := &client.PlanRun{ID: r.id, Done: r.isDone(), Seconds: int64(time.Since(r.began).Seconds()), Plan: *r.prepared}
	if d.Done {
		d.Plan = *r.result
	}
	d.Examined = client.PlanAmount{Objects: r.objects.Load(), Bytes: r.bytes.Load()}
	return d
}
