// Package follow is the leader's part of continuous sync. For each watching job, it assigns the
// subscription to a node, queues the changed keys, creates tasks for them, starts a pass after a gap
// and decides when a cutover has drained. See docs/dev/watch.md.
//
// This package is not a supported API; only api/client is.
package follow

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/internal/leaf/shortlived"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// roundInterval is how often a job's changes are collected and dispatched.
const roundInterval = 250 * time.Millisecond

// Config holds the dependencies of a Manager. All fields are required.
type Config struct {
	Machine interface{ Read(func(*fsm.State)) }
	Spool   record.Spool
	Clock   protocol.Clock
	Logger  *slog.Logger
	// Propose sets a command's time and commits it. It also fails if the command is rejected.
	Propose func(context.Context, fsm.Command) error
	// Nodes returns the nodes that have polled this leader, ordered by ID.
	Nodes func(*fsm.Job) []Node
}

// Manager serves all watching jobs for one term of a leader.
type Manager struct {
	cfg   Config
	added chan struct{} // wakes Run when watchers has a new entry

	mu       sync.Mutex
	watchers map[jobRef]*watcher // nil once Run has ended
}

// jobRef identifies a submitted job.
type jobRef struct{ id, nonce string }

// watcher holds the components that serve one job. Each runs in its own goroutine.
type watcher struct {
	intake     *intake
	dispatcher *dispatcher
	supervisor *supervisor
	stop       context.CancelFunc // nil until the watcher is started
}

// New returns a Manager, which is inactive until Run is called.
func New(cfg Config) *Manager {
	cfg.Spool = shortlived.Marking{Spool: cfg.Spool}
	return &Manager{cfg: cfg, added: make(chan struct{}, 1), watchers: map[jobRef]*watcher{}}
}

// Run serves the watching jobs until ctx is canceled, and waits for its goroutines.
func (m *Manager) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	ticker := time.NewTicker(roundInterval)
	defer ticker.Stop()
	for ctx.Err() == nil {
		m.update(ctx, &running)
		select {
		case <-ticker.C:
		case <-m.added:
		case <-ctx.Done():
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, w := range m.watchers {
		w.intake.close(protocol.ErrNotLeader)
	}
	m.watchers = nil
}

// update starts and stops watchers so that they match the state.
func (m *Manager) update(ctx context.Context, running *sync.WaitGroup) {
	m.mu.Lock()
	defer m.mu.Unlock()
	wanted := map[*watcher]bool{}
	m.cfg.Machine.Read(func(s *fsm.State) {
		for _, job := range s.Active() {
			if job.Watching() {
				wanted[m.watcherOf(job)] = true
			}
		}
	})
	for ref, w := range m.watchers {
		if w.stop == nil {
			w.start(ctx, running)
		}
		if !wanted[w] {
			w.intake.close(fsm.ErrJobState)
			w.stop()
			delete(m.watchers, ref)
		}
	}
}

// watcherOf returns a job's watcher, which it creates if necessary. The caller must hold mu.
func (m *Manager) watcherOf(job *fsm.Job) *watcher {
	ref := jobRef{job.ID, string(job.Nonce)}
	if m.watchers[ref] == nil {
		env := &jobEnv{Config: &m.cfg, id: job.ID, nonce: job.Nonce}
		d := &dispatcher{jobEnv: env}
		m.watchers[ref] = &watcher{intake: newIntake(env, &d.pressure), dispatcher: d, supervisor: newSupervisor(env)}
		wake(m.added)
	}
	return m.watchers[ref]
}

func (w *watcher) start(ctx context.Context, running *sync.WaitGroup) {
	ctx, w.stop = context.WithCancel(ctx)
	running.Go(func() { w.intake.run(ctx) })
	running.Go(func() { w.dispatcher.repeat(ctx, w.dispatcher.round) })
	running.Go(func() { w.supervisor.repeat(ctx, w.supervisor.round) })
}

// Submit queues changes for a job, and returns once they are stored in the cluster. While the
// job's queue is full, it waits briefly, and then stores a gap instead.
func (m *Manager) Submit(ctx context.Context, job *fsm.Job, s Submission) error {
	in, err := m.intakeOf(job)
	if err != nil {
		return err
	}
	return in.submit(ctx, s)
}

// intakeOf returns the intake of a job that has a subscription.
func (m *Manager) intakeOf(job *fsm.Job) (*intake, error) {
	if !job.Listening() {
		return nil, fsm.ErrJobState
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.watchers == nil {
		return nil, protocol.ErrNotLeader
	}
	return m.watcherOf(job).intake, nil
}

// holdsFeed reports whether a node's subscription is the current one of a job, which may be nil.
func holdsFeed(job *fsm.Job, node string, feed protocol.FeedID) bool {
	if job == nil || !job.Listening() {
		return false
	}
	return protocol.FeedOf(job) == feed && job.Watch.Feed.Node == node
}

// Report stores the report of a node's subscription. It returns fsm.ErrStaleEpoch if the
// subscription is no longer assigned to that node.
func (m *Manager) Report(ctx context.Context, node string, r *protocol.FeedReport) error {
	var job *fsm.Job
	m.cfg.Machine.Read(func(s *fsm.State) { job = s.Job(r.Job) })
	if !holdsFeed(job, node, r.FeedID) {
		return fsm.ErrStaleEpoch
	}
	in, err := m.intakeOf(job)
	if err == nil && r.Status != nil {
		err = in.setFeed(ctx, job, *r.Status)
	}
	if err != nil {
		return err
	}
	s := Submission{Dropped: r.Dropped, Gap: r.Gap}
	for _, c := range r.Changes {
		s.Changes = append(s.Changes, change.Change{Bucket: c.Bucket, Key: string(c.Key), NewestOnly: c.NewestOnly})
	}
	return in.submit(ctx, s)
}

// jobEnv gives the components of a watcher access to their job.
type jobEnv struct {
	*Config
	id       string
	nonce    []byte
	reported reportedKeys
}

// read calls f with the job, unless it no longer exists or has stopped watching.
func (e *jobEnv) read(f func(*fsm.State, *fsm.Job)) {
	e.Machine.Read(func(s *fsm.State) {
		if job := s.Job(e.id); job != nil && bytes.Equal(job.Nonce, e.nonce) && job.Watching() {
			f(s, job)
		}
	})
}

func (e *jobEnv) now() int64 { return e.Clock.Now().UnixNano() }

func (e *jobEnv) openGap(ctx context.Context, reason string) error {
	defer e.reported.losses.Add(1)
	return e.Propose(ctx, fsm.QueueChanges{Job: e.id, Nonce: e.nonce, Gap: reason})
}

// repeat calls round once per roundInterval until ctx is canceled, and once per holdInterval during a
// hold. It logs the first of consecutive errors.
func (e *jobEnv) repeat(ctx context.Context, round func(context.Context) error) {
	failing := false
	for ctx.Err() == nil {
		began, interval := time.Now(), roundInterval
		err := round(ctx)
		if err != nil && !failing && ctx.Err() == nil && !isOutdated(err) {
			e.Logger.Warn("cannot process the job's changes, will retry", "job", e.id, "error", err)
		}
		failing = err != nil
		e.read(func(_ *fsm.State, job *fsm.Job) {
			if job.Cutover().Holding() {
				interval = holdInterval
			}
		})
		tick.Sleep(ctx, interval-time.Since(began))
	}
}

// isOutdated reports whether a command was rejected because the state changed after it was read.
func isOutdated(err error) bool {
	return errors.Is(err, fsm.ErrJobState) || errors.Is(err, fsm.ErrOutdated) || errors.Is(err, fsm.ErrNoJob) ||
		errors.Is(err, fsm.ErrStaleEpoch) || errors.Is(err, fsm.ErrStaleFrom)
}

// wake signals a channel with a buffer of one, without blocking.
func wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// backoff returns the delay after the given number of consecutive failures, which is at least one.
func backoff(first, limit time.Duration, failures int) time.Duration {
	return min(first<<min(max(failures-1, 0), 16), limit)
}
