package scheduler

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/scheduler/follow"
	"github.com/bucketbrigade/brigade/scheduler/limitshare"
	"github.com/bucketbrigade/brigade/scheduler/outbox"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// leadership represents one uninterrupted term as leader. Its components hold everything that the
// leader knows beyond the replicated state. They are discarded when the term ends, and the next
// leader builds its own.
//
// A single mutex guards all components, so that a response or a plan sees them in a consistent
// state. A component with a mu field points to that mutex, and the others rely on their callers to
// hold it. mu must be acquired before the state's lock: sessions may be accessed inside
// Machine.Read, but mu must never be acquired there.
type leadership struct {
	cfg  *LeaderConfig
	term uint64
	mu   sync.Mutex
	wake signal // triggers a dispatcher round

	batch      *batcher
	sessions   sessionTable
	leases     *leaseKeeper
	activeJobs *activeJobs
	limits     *limitshare.Allocator
	places     *placeRegistry
	preflight  *preflightTracker
	comparer   *mountComparer
	chooser    *placeChooser
	progress   *progressTracker
	passes     *passController
	meter      *workMeter
	blame      *blamer
	assigner   *assigner
	server     *syncServer
	compactor  *compactor
	watches    *follow.Manager
	health     *healthMonitor

	interrupter *interrupter
}

// newLeadership builds the components in dependency order.
func newLeadership(ctx context.Context, cfg *LeaderConfig) *leadership {
	r := &leadership{cfg: cfg, term: cfg.Log.Term(), wake: make(signal, 1)}
	mu, began, sessions, yielding := &r.mu, cfg.Clock.Monotonic(), sessionTable{}, yieldRequests{}
	policy := &passPolicy{cfg: cfg}
	failures := &failurePolicy{cfg: cfg, mu: mu, attempts: map[uint64]*failedAttempts{}}

	r.sessions = sessions
	r.interrupter = &interrupter{sessions: sessions, yielding: yielding, asked: map[fsm.TaskEpoch]workState{}, pausing: map[string]int{}}
	r.batch = newBatcher(cfg.Log, func() int { return levelOf(cfg.Machine) }, ctx.Done())
	r.compactor = &compactor{cfg: cfg, batch: r.batch}
	r.activeJobs = &activeJobs{mu: mu, wake: r.wake, sessions: sessions, policy: policy, requested: map[string]*passRequest{}}
	r.limits = limitshare.New(cfg.Clock, sessions, r.activeJobs)
	r.leases = &leaseKeeper{cfg: cfg, mu: mu, batch: r.batch, sessions: sessions, limits: r.limits}

	r.places = &placeRegistry{cfg: cfg, sessions: sessions, memos: memos[string, placeMemo]{}}
	r.preflight = &preflightTracker{cfg: cfg, sessions: sessions, activeJobs: r.activeJobs, places: r.places, claims: map[protocol.JobKey]bucketClaim{}}
	r.comparer = &mountComparer{cfg: cfg, mu: mu, wake: r.wake, sessions: sessions, places: r.places}
	r.chooser = &placeChooser{
		cfg: cfg, began: began, sessions: sessions, places: r.places, preflight: r.preflight,
		disputes: memos[protocol.JobKey, dispute]{},
	}
	r.blame = &blamer{
		cfg: cfg, mu: mu, sessions: sessions, preflight: r.preflight,
		outages: map[nodeJob]time.Duration{}, jobs: memos[string, blameMemo]{},
	}
	r.progress = &progressTracker{cfg: cfg, sessions: sessions, memos: memos[string, progressMemo]{}, balance: memos[string, balanceMemo]{}}
	r.passes = &passController{
		cfg: cfg, mu: mu, began: began, batch: r.batch, sessions: sessions, yielding: yielding, policy: policy,
		activeJobs: r.activeJobs, blame: r.blame, preflight: r.preflight, chooser: r.chooser, progress: r.progress, afterRound: r.forgetJobs,
		memos: memos[protocol.JobKey, passMemo]{}, retryAfter: map[string]time.Duration{}, stuckSince: map[string]time.Duration{},
		comparer: r.comparer, interrupter: r.interrupter,
		parents: &parentStarter{cfg: cfg, wake: r.wake, sessions: sessions, aborts: map[protocol.JobKey]chan struct{}{}},
	}

	r.meter = &workMeter{cfg: cfg, usage: map[fsm.TaskEpoch]*taskUsage{}}
	splits := &splitter{cfg: cfg, mu: mu, sessions: sessions, yielding: yielding, requests: map[fsm.TaskEpoch]*splitRequest{}}
	balance := &balancer{
		cfg: cfg, sessions: sessions, yielding: yielding, meter: r.meter, splitter: splits,
		jobs: r.progress.balance, tasks: memos[uint64, moveMemo]{},
	}
	r.assigner = &assigner{
		cfg: cfg, mu: mu, sessions: sessions, yielding: yielding, policy: policy, preflight: r.preflight,
		limits: r.limits, meter: r.meter, blame: r.blame, failures: failures, splitter: splits, throttled: map[string]bool{},
		preemptor: &preemptor{cfg: cfg, sessions: sessions, yielding: yielding, balancer: balance, evictedAt: map[nodeJob]time.Duration{}},
		balancer:  balance, interrupter: r.interrupter,
		turns: &turnKeeper{
			cfg: cfg, sessions: sessions, yielding: yielding, families: memos[string, turnMemo]{},
			endedAt: map[fsm.TaskEpoch]time.Duration{}, plannedAt: cfg.Clock.Monotonic(),
		},
	}
	r.watches = r.newWatches()
	r.server = &syncServer{
		cfg: cfg, mu: mu, term: r.term, wake: r.wake, batch: r.batch, sessions: sessions, yielding: yielding, leases: r.leases,
		activeJobs: r.activeJobs, limits: r.limits, places: r.places, preflight: r.preflight, progress: r.progress,
		meter: r.meter, blame: r.blame, failures: failures, splitter: splits, balancer: balance, assigner: r.assigner, watches: r.watches,
		interrupter: r.interrupter,
	}
	r.health = &healthMonitor{leadership: r, failures: failures, memos: map[string]*healthMemo{}}
	r.leases.restore()
	return r
}

// run runs the leader's background loops until ctx is canceled, and waits for them to exit.
func (r *leadership) run(ctx context.Context) {
	var wg sync.WaitGroup
	wg.Go(func() { r.batch.run(ctx) })
	wg.Go(func() { r.dispatch(ctx) })
	wg.Go(func() { r.watchState(ctx) })
	wg.Go(func() { r.compactor.run(ctx, r.wakeDelay) })
	wg.Go(func() { r.watches.Run(ctx) })
	wg.Go(func() { r.runOutbox(ctx) })
	wg.Go(func() { r.watchLevel(ctx) })
	wg.Go(func() { r.health.run(ctx) })
	wg.Wait()
	r.passes.parents.aborting.Wait()
	r.comparer.running.Wait()
}

// runOutbox delivers notices until ctx is canceled. It does nothing if there is no Notifier.
func (r *leadership) runOutbox(ctx context.Context) {
	if r.cfg.Notifier == nil {
		return
	}
	outbox.Run(ctx, outbox.Config{
		Machine: r.cfg.Machine, Notifier: r.cfg.Notifier, Critical: r.cfg.Critical, Now: r.cfg.Clock.Now, Logger: r.cfg.Logger,
		Acknowledge: func(ctx context.Context, ack fsm.AckNotices) error {
			out := r.batch.propose(ctx, ack)[0]
			return errors.Join(out.err, out.result.Err)
		},
	})
}

const (
	// interval for checking leases and backoffs when nothing else happens
	dispatchTick = 500 * time.Millisecond
	maxGrants    = 400 // grants per command, so that it fits into a log entry
)

// dispatch runs a round after every state change or wakeup, and at least once per dispatchTick.
func (r *leadership) dispatch(ctx context.Context) {
	ticker := time.NewTicker(dispatchTick)
	defer ticker.Stop()
	for {
		changed := r.cfg.Machine.Changed()
		r.round(ctx)
		if !tick.Sleep(ctx, r.assigner.roundDelay()) {
			return
		}
		select {
		case <-changed:
		case <-r.wake:
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// round revokes the tasks that their nodes cannot or must not continue, then starts, pauses and
// finishes passes, and finally fills the free slots.
func (r *leadership) round(ctx context.Context) {
	if err := r.leases.release(ctx, slices.Concat(r.leases.expire(), r.leases.stalledTasks(), r.leases.excludedTasks(), r.blame.review())); err != nil {
		return // either the leadership is ending, or the next round will retry
	}
	r.passes.round(ctx)
	grants := r.assigner.plan()
	var cmds []fsm.Command
	for chunk := range slices.Chunk(grants, maxGrants) {
		cmds = append(cmds, fsm.AssignTasks{Grants: chunk})
	}
	for _, o := range r.batch.propose(ctx, cmds...) {
		if o.err != nil && ctx.Err() == nil {
			r.cfg.Logger.Warn("cannot assign tasks, will retry", "error", o.err)
		}
	}
}

// forgetJobs drops the components' data about removed and stopped jobs, and about inactive passes.
// The caller must hold mu.
func (r *leadership) forgetJobs(state *fsm.State, active map[protocol.JobKey]bool) {
	gone := func(id string) bool { return state.Job(id) == nil }
	stopped := func(id string) bool {
		job := state.Job(id)
		return job != nil && job.State != fsm.Running || gone(id)
	}
	r.passes.forget(state, active, gone)
	r.progress.forget(gone, stopped)
	r.limits.ForgetJobs(gone)
	r.server.hosts.ForgetJobs(stopped)
	deleteKeys(r.chooser.disputes, func(key protocol.JobKey) bool { return !active[key] })
	deleteKeys(r.blame.jobs, gone)
	deleteKeys(r.assigner.balancer.jobs, stopped)
	deleteKeys(r.assigner.throttled, gone)
	deleteKeys(r.places.memos, gone)
}

// watchState wakes the polls of the nodes that a state change affects. Without it, every node's
// poll would have to examine every change.
func (r *leadership) watchState(ctx context.Context) {
	jobs := uint64(0)
	for {
		changed := r.cfg.Machine.Changed()
		jobs = r.wakeChanged(jobs)
		if !tick.Sleep(ctx, r.wakeDelay()) {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// wakeChanged wakes all polls if any job has changed since the given Raft index, and otherwise only
// the polls of nodes whose tasks have changed. It returns the index to pass to the next call.
func (r *leadership) wakeChanged(since uint64) (jobs uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cfg.Machine.Read(func(state *fsm.State) {
		jobs = state.JobsChangedAt()
		for node, s := range r.sessions {
			changedAt := state.TasksChangedAt(node)
			if jobs != since || changedAt != s.changedAt {
				s.wake()
			}
			s.changedAt = changedAt
		}
	})
	r.limits.WakeHolders()
	return jobs
}

// wakeDelay returns the minimum interval between calls to wakeChanged, each of which examines every
// node.
func (r *leadership) wakeDelay() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return roundDelay(len(r.sessions), 0) / 6
}

// A dispatcher round examines every pair of node and active job, and every leased task. These
// delays between rounds limit the dispatcher to a small fraction of one CPU.
const (
	delayPerPair  = 4 * time.Microsecond
	delayPerNode  = 600 * time.Microsecond
	maxRoundDelay = time.Second
)

// smallCluster is the number of nodes up to which the leader reacts to each event immediately. In
// larger clusters, events are handled in batches.
const smallCluster = 16

// roundDelay returns how long the dispatcher sleeps after a round. The delay is zero for most
// clusters, and reaches one second at 1,000 nodes and 100 jobs.
func roundDelay(nodes, jobs int) time.Duration {
	d := time.Duration(nodes*jobs)*delayPerPair + time.Duration(max(0, nodes-smallCluster))*delayPerNode
	if d < time.Millisecond {
		return 0
	}
	return min(d, maxRoundDelay)
}

// signal wakes one goroutine. It has a buffer of one, and send never blocks.
type signal chan struct{}

func (s signal) send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// memos is a map whose values are created on first use.
type memos[K comparable, V any] map[K]*V

// getOrCreate returns the value for a key, creating a zero value if there is none.
func (m memos[K, V]) getOrCreate(key K) *V {
	if m[key] == nil {
		m[key] = new(V)
	}
	return m[key]
}

func deleteKeys[K comparable, V any](m map[K]V, gone func(K) bool) {
	maps.DeleteFunc(m, func(key K, _ V) bool { return gone(key) })
}
