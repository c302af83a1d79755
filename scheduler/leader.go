package scheduler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/scheduler/outbox"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
)

// Log is this node's interface to the replicated log. Every method that takes a context returns
// when it is canceled.
type Log interface {
	// Apply commits one encoded entry and returns the state machine's result.
	Apply(ctx context.Context, entry []byte) (any, error)
	// Barrier blocks until the state machine has applied all previously committed entries.
	Barrier(ctx context.Context) error
	// LeaderCh delivers true when this node becomes the leader, and false when it loses leadership.
	// Several changes may be coalesced into one value.
	LeaderCh() <-chan bool
	// Term returns the current Raft term.
	Term() uint64
	// Verify confirms that this node is still in contact with a quorum.
	Verify(ctx context.Context) error
}

// Machine provides read access to this node's copy of the replicated state.
type Machine interface {
	Read(func(*fsm.State))
	// Changed returns a channel that is closed by the next Apply.
	Changed() <-chan struct{}
}

// LeaderConfig holds the dependencies and options of a Leader. Log, Machine, Spool and Logger are
// required.
type LeaderConfig struct {
	Log     Log
	Machine Machine
	Spool   transfer.Spool
	Logger  *slog.Logger
	Clock   protocol.Clock // nil means protocol.SystemClock
	Jitter  func() float64 // returns a random value in [0, 1) for backoff; nil means no jitter
	// Node is this node's ID, or "" for a standalone import. The leader's own worker gets fewer
	// tasks while other nodes accept work.
	Node string
	// Alive returns the IDs of the nodes that this node believes to be up, whether or not they have
	// called the leader. It may be nil.
	Alive func() []string
	// Called returns a node's display name. If it is nil, a prefix of the ID is used.
	Called func(id string) string
	// WorkerName returns a node's name in Status.Workers. If it is nil, Called is used.
	WorkerName func(id string) string
	// Departed reports whether a node is known to have left the cluster. It may be nil.
	Departed func(id string) bool
	// LowOnDisk returns the IDs of the live nodes whose data directories are nearly full. It may be nil.
	LowOnDisk func() []string
	// AbortUploads aborts the multipart uploads of a parent's children, before its next pass abandons
	// their unfinished passes. It may be nil.
	AbortUploads func(ctx context.Context, parent *fsm.Job) error
	// Locate returns the locations of a job whose last pass did not record them, or nil if they are
	// unknown. It must not block. It may be nil.
	Locate func(*fsm.Job) *fsm.Ends
	// Compare returns no error if two nodes see the same files at a path, and otherwise the reason to doubt it.
	// If it is nil, only the nodes of one machine share a file system of an unknown type.
	Compare func(context.Context, *fsm.Job, place.Comparison) (place.Findings, error)
	// OutstandingLimit is the number of unfinished copy tasks above which a job's scans are paused.
	// The default is 2,000.
	OutstandingLimit int
	// Retries is the maximum number of automatic retries for a pass with transient failures, unless
	// the job sets its own; 0 means none.
	Retries int
	// RetryAfter is the delay between the end of a pass and its first retry; 0 means 1 min. Later
	// retries wait longer.
	RetryAfter time.Duration
	// ArchivedEvery is the initial interval between checks for archived objects that are being
	// restored; 0 means 5 min.
	ArchivedEvery time.Duration
	// Notifier delivers the notices in the outbox. If it is nil, they are not delivered.
	Notifier outbox.Notifier
	// Critical reports whether a notice is exempt from the hourly cap on messages. If it is nil, no
	// notice is exempt.
	Critical func(*fsm.Notice) bool
	// Hold reports whether a pass that has no tasks left must not finish or start deleting yet. It is
	// called at least twice a second, and must not block. It may be nil.
	Hold func(*fsm.Job) bool
	// TaskStall is how long a task may go without progress before it is reassigned; 0 means 5 min.
	TaskStall time.Duration
	// TimeScale scales the lease times. It must equal that of every worker.
	TimeScale protocol.TimeScale
	// Standalone is true if no other node can call this leader.
	Standalone bool
}

// leaseTTL returns how long a node may go without calling before its tasks are reassigned.
func (c *LeaderConfig) leaseTTL() time.Duration { return c.TimeScale.Of(protocol.LeaseTTL) }

const (
	defaultOutstanding = 2000
	establishRetry     = time.Second
)

// nodeName returns the name to show for a node.
func (c *LeaderConfig) nodeName(node string) string {
	if c.Called != nil {
		return c.Called(node)
	}
	return node[:min(len(node), 12)]
}

// durationSetting returns the value of a cluster setting, or fallback if it is not a positive
// duration.
func durationSetting(state *fsm.State, name string, fallback time.Duration) time.Duration {
	d, _ := time.ParseDuration(state.Settings()[name]) // d is 0 after an error
	return positiveOr(d, fallback)
}

func positiveOr[T int | time.Duration](v, fallback T) T { return cmp.Or(max(v, 0), fallback) }

// Leader assigns tasks to workers while this node is the Raft leader.
type Leader struct {
	cfg LeaderConfig

	mu         sync.Mutex
	leadership *leadership   // nil until leadership is established
	elected    bool          // whether this node is the Raft leader, even if not yet established
	changed    chan struct{} // closed and replaced when leadership or elected changes
}

// NewLeader returns a Leader, which is inactive until Run is called.
func NewLeader(cfg LeaderConfig) *Leader {
	if cfg.Clock == nil {
		cfg.Clock = protocol.SystemClock{}
	}
	if cfg.Jitter == nil {
		cfg.Jitter = func() float64 { return 0 }
	}
	cfg.OutstandingLimit = positiveOr(cfg.OutstandingLimit, defaultOutstanding)
	cfg.RetryAfter = positiveOr(cfg.RetryAfter, time.Minute)
	cfg.ArchivedEvery = positiveOr(cfg.ArchivedEvery, defaultArchivedEvery)
	cfg.TaskStall = positiveOr(cfg.TaskStall, defaultTaskStall)
	if cfg.WorkerName == nil {
		cfg.WorkerName = cfg.Called
	}
	protocol.RequireFields(cfg, "Node", "Alive", "Called", "Departed", "LowOnDisk", "Retries", "Notifier", "Critical", "Hold", "AbortUploads",
		"WorkerName", "Compare", "Locate", "TimeScale", "Standalone")
	return &Leader{cfg: cfg, changed: make(chan struct{})}
}

// Run starts and stops scheduling as this node gains and loses Raft leadership, until ctx is
// canceled. All of its goroutines have exited when it returns.
func (l *Leader) Run(ctx context.Context) error {
	stop := func() {}
	defer func() { stop() }()
	for {
		select {
		case <-ctx.Done():
			return nil
		case leads := <-l.cfg.Log.LeaderCh():
			stop()
			stop = func() {}
			if leads {
				stop = l.lead(ctx)
			}
		}
	}
}

// lead starts a leadership in the background. The returned function stops it and waits for it to
// exit.
func (l *Leader) lead(parent context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(parent)
	var wg sync.WaitGroup
	l.setLeadership(nil, true)
	wg.Go(func() {
		r := l.establish(ctx)
		if r == nil {
			return
		}
		l.setLeadership(r, true)
		l.cfg.Logger.Info("this node is now the leader", "term", r.term)
		r.run(ctx)
		l.cfg.Logger.Info("this node is no longer the leader", "term", r.term)
	})
	return func() {
		l.setLeadership(nil, false)
		cancel()
		wg.Wait()
	}
}

// setLeadership updates the leadership status and wakes the goroutines that are waiting for a
// change.
func (l *Leader) setLeadership(r *leadership, elected bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.leadership, l.elected = r, elected
	close(l.changed)
	l.changed = make(chan struct{})
}

// establish waits until the state is up to date, and rebuilds the leases from it. It retries until
// it succeeds, or returns nil if ctx is canceled first.
func (l *Leader) establish(ctx context.Context) *leadership {
	for {
		err := l.cfg.Log.Barrier(ctx)
		if err == nil {
			err = raiseLevel(ctx, &l.cfg)
		}
		if err == nil {
			return newLeadership(ctx, &l.cfg)
		}
		if ctx.Err() != nil {
			return nil
		}
		l.cfg.Logger.Warn("cannot establish leadership, will retry", "error", err)
		if !tick.Sleep(ctx, establishRetry) {
			return nil
		}
	}
}

// established returns the current leadership, or nil if this node is not an established leader.
func (l *Leader) established() *leadership {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.leadership
}

// Established reports whether this node is the leader and has applied all entries of earlier terms.
func (l *Leader) Established() bool { return l.established() != nil }

// awaitLeadership returns the current leadership. If this node has been elected but is not
// established yet, it blocks for up to wait. Otherwise it returns protocol.ErrNotLeader.
func (l *Leader) awaitLeadership(ctx context.Context, wait time.Duration) (*leadership, error) {
	var expired <-chan time.Time
	if wait > 0 {
		expired = time.After(wait)
	}
	for {
		l.mu.Lock()
		r, elected, turned := l.leadership, l.elected, l.changed
		l.mu.Unlock()
		if r != nil {
			return r, nil
		}
		if !elected || wait <= 0 {
			return nil, protocol.ErrNotLeader
		}
		select {
		case <-turned:
		case <-expired:
			return nil, protocol.ErrNotLeader
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// Ready blocks until this node is the leader and has rebuilt its leases, or until ctx is canceled.
func (l *Leader) Ready(ctx context.Context) error {
	for {
		l.mu.Lock()
		r, turned := l.leadership, l.changed
		l.mu.Unlock()
		if r != nil {
			return nil
		}
		select {
		case <-turned:
		case <-ctx.Done():
			return fmt.Errorf("wait for leadership: %w", context.Cause(ctx))
		}
	}
}

// Propose sets the current time in a command, commits it, and returns the state machine's result.
// If the state machine rejects the command, the reason is in Result.Err. A non-nil error means that
// the outcome is unknown, or that the command could not be encoded. If the leadership was lost during
// the commit, the error wraps protocol.ErrNotLeader.
func (l *Leader) Propose(ctx context.Context, cmd fsm.Command) (fsm.Result, error) {
	r, err := l.awaitLeadership(ctx, protocol.MaxWait)
	if err != nil {
		return fsm.Result{}, err
	}
	o := r.batch.propose(ctx, fsm.Stamp(cmd, l.cfg.Clock.Now().UnixNano()))[0]
	if _, failed := errors.AsType[*commitError](o.err); failed {
		return o.result, leadershipLost{o.err}
	}
	return o.result, o.err
}

// Wait blocks until the function until returns true for the job, and then returns the job. It
// returns fsm.ErrNoJob if the job does not exist or is removed.
func (l *Leader) Wait(ctx context.Context, id string, until func(*fsm.Job) bool) (*fsm.Job, error) {
	for {
		changed := l.cfg.Machine.Changed()
		job := readJob(l.cfg.Machine, id)
		if job == nil {
			return nil, fmt.Errorf("wait for job %q: %w", id, fsm.ErrNoJob)
		}
		if until(job) {
			return job, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, fmt.Errorf("wait for job %q: %w", id, context.Cause(ctx))
		}
	}
}

func readJob(m Machine, id string) (job *fsm.Job) {
	m.Read(func(s *fsm.State) { job = s.Job(id) })
	return job
}

func readTask(m Machine, id uint64) (t *fsm.Task) {
	m.Read(func(s *fsm.State) { t = s.Task(id) })
	return t
}

// Verify confirms that this node is still the leader, so that its state includes every change that
// was acknowledged before the call. If it is not, the error wraps protocol.ErrNotLeader.
func (l *Leader) Verify(ctx context.Context) error {
	r, err := l.awaitLeadership(ctx, protocol.MaxWait)
	if err != nil {
		return err
	}
	return r.leases.verifyQuorum(ctx, nil)
}

// levelInterval is how often the leader checks whether all nodes support a higher feature level.
const levelInterval = time.Second

// levelLog is a Log that reports the highest feature level that all nodes support, and a node that
// prevents a higher one. With other logs, the level is raised only to fsm.MinLevel.
type levelLog interface {
	Level() (level int, held string)
}

// levelOf returns the feature level of this node's copy of the state.
func levelOf(m Machine) (level int) {
	m.Read(func(s *fsm.State) { level = s.Level() })
	return level
}

// raiseLevel raises the state to the highest level that all nodes support and the max_level setting
// allows, but at least to fsm.MinLevel. The leader's other code relies on that.
func raiseLevel(ctx context.Context, cfg *LeaderConfig) error {
	var now, allowed int
	var isNew bool // the state has nothing that an older version would be needed for
	cfg.Machine.Read(func(s *fsm.State) {
		now, allowed = s.Level(), s.LevelAllowed()
		isNew = now == 0 && len(s.Jobs()) == 0
	})
	to := fsm.MinLevel
	if log, ok := cfg.Log.(levelLog); ok {
		common, _ := log.Level()
		to = max(to, min(common, allowed, fsm.MaxLevel))
	}
	if to <= now {
		return nil
	}
	entry, err := fsm.EncodeAt(now, fsm.RaiseLevel{Level: to})
	if err != nil {
		return err
	}
	response, err := cfg.Log.Apply(ctx, entry)
	if err != nil {
		return fmt.Errorf("raise the cluster's feature level: %w", err)
	}
	if r, ok := response.(fsm.Result); !ok || r.Err != nil {
		return fmt.Errorf("raise the cluster's feature level: unexpected response %v", response)
	}
	message := "raised the cluster's feature level"
	if !isNew {
		message += "; new features are enabled, and older versions can no longer read the state"
	}
	cfg.Logger.Info(message, "feature_level", to)
	return nil
}

// watchLevel raises the feature level once the last node has been upgraded. Until then, it logs
// which node is holding the level back, whenever that changes.
func (r *leadership) watchLevel(ctx context.Context) {
	log, ok := r.cfg.Log.(levelLog)
	if !ok {
		return
	}
	logged := ""
	for range tick.NowAndEvery(ctx, levelInterval) {
		if err := raiseLevel(ctx, r.cfg); err != nil && ctx.Err() == nil {
			r.cfg.Logger.Warn("cannot raise the cluster's feature level", "error", err)
		}
		if level, held := log.Level(); level < fsm.MaxLevel && held != logged {
			r.cfg.Logger.Info("new features stay disabled until this node is upgraded", "node", held, "feature_level", level)
			logged = held
		}
	}
}
