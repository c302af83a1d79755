package follow

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// Limits on the pending changes of one job. Beyond them, a full pass replaces the queue.
const (
	MaxQueueKeys  = 250_000
	MaxQueueBytes = 64 << 20 // total length of the keys
)

const (
	// maxGroupBytes is the size at which a group takes no more submissions.
	maxGroupBytes = 4 << 20
	// maxBackpressure is how long a submission waits for room. Some senders time out after 3 s.
	maxBackpressure = 2 * time.Second
	roomPoll        = 50 * time.Millisecond
	// After a commit, the next group stays open for this long per concurrent sender, up to a limit. A
	// sender that waits for each response is therefore not slowed down.
	groupDelay, maxGroupDelay = 20 * time.Millisecond, 200 * time.Millisecond

	overflowReason = "too many changes were pending"
)

// Submission holds what a feed or the API has received for a job.
type Submission struct {
	Changes []change.Change // at most change.MaxBatch
	Dropped int64           // the number of unusable events
	Gap     string          // if set, the reason why changes may have been missed
}

// pressure connects a job's intake and its dispatcher.
type pressure struct {
	bytes    atomic.Int64 // total length of the queued keys
	overflow atomic.Bool  // asks the dispatcher to discard its queue
}

// intake stores submissions as batches. Concurrent submissions share one segment and one command.
type intake struct {
	*jobEnv
	pressure *pressure
	opened   chan struct{} // signals a new group

	mu     sync.Mutex
	open   *group // nil if no submission is waiting
	closed error  // set once no more groups are committed
}

// group holds the submissions that are committed together.
type group struct {
	lines   []batchLine
	bytes   int
	senders int
	dropped int64
	gap     string

	done chan struct{} // closed once err is set
	err  error
}

func newIntake(env *jobEnv, p *pressure) *intake {
	return &intake{jobEnv: env, pressure: p, opened: make(chan struct{}, 1)}
}

func (in *intake) submit(ctx context.Context, s Submission) error {
	if len(s.Changes) == 0 && s.Dropped == 0 && s.Gap == "" {
		return nil
	}
	in.reported.add(s.Changes)
	arrived, deadline := in.now(), in.Clock.Monotonic()+maxBackpressure
	for {
		g, err := in.join(s, arrived)
		if err != nil {
			return err
		}
		if g != nil {
			return g.wait(ctx)
		}
		// A sender that gives up may never send the event again, so it gets a gap too.
		if !tick.Sleep(ctx, roomPoll) || in.Clock.Monotonic() >= deadline {
			s.Changes, s.Gap = nil, overflowReason
			in.pressure.overflow.Store(true)
		}
	}
}

// join adds a submission to the open group. It returns nil if there is no room for its changes.
func (in *intake) join(s Submission, arrived int64) (*group, error) {
	full := in.pressure.bytes.Load() >= MaxQueueBytes
	in.read(func(_ *fsm.State, job *fsm.Job) {
		full = full || job.Watch.Queue.Keys >= MaxQueueKeys || len(job.Watch.Batches) >= fsm.MaxChangeBatches*3/4
	})
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.closed != nil || len(s.Changes) > 0 && (full || in.open != nil && in.open.bytes >= maxGroupBytes) {
		return nil, in.closed
	}
	if in.open == nil {
		in.open = &group{done: make(chan struct{})}
		wake(in.opened)
	}
	in.open.add(s, arrived)
	return in.open, nil
}

func (g *group) add(s Submission, arrived int64) {
	const lineOverhead = 64
	g.senders++
	g.dropped += s.Dropped
	g.gap = cmp.Or(g.gap, s.Gap)
	for _, c := range s.Changes {
		if len(c.Key) > change.MaxKey || c == (change.Change{}) || c.Bucket != "" && !fsm.ValidBucketName(c.Bucket) {
			g.dropped++
			continue
		}
		g.lines = append(g.lines, batchLine{Bucket: c.Bucket, Key: []byte(c.Key), Since: arrived, NewestOnly: c.NewestOnly})
		g.bytes += lineOverhead + len(c.Bucket) + len(c.Key)
	}
}

func (g *group) wait(ctx context.Context) error {
	select {
	case <-g.done:
		return g.err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// run commits groups until ctx is canceled.
func (in *intake) run(ctx context.Context) {
	for {
		select {
		case <-in.opened:
		case <-ctx.Done():
			return
		}
		in.mu.Lock()
		g := in.open
		in.open = nil
		in.mu.Unlock()
		if g == nil {
			continue
		}
		g.err = in.commit(ctx, g)
		if g.err != nil && ctx.Err() != nil {
			g.err = protocol.ErrNotLeader
		}
		close(g.done)
		tick.Sleep(ctx, min(time.Duration(g.senders-1)*groupDelay, maxGroupDelay))
	}
}

func (in *intake) commit(ctx context.Context, g *group) error {
	cmd := fsm.QueueChanges{Job: in.id, Nonce: in.nonce, Dropped: g.dropped, Gap: g.gap}
	batches, err := writeBatches(ctx, in.Spool, g.lines)
	if err != nil {
		cmd.Gap = protocol.OneLine("changes could not be stored: " + err.Error())
	}
	cmd.Batches, cmd.LastKey = batches, in.lastKey(g.lines)
	if cmd.Gap != "" {
		defer in.reported.losses.Add(1)
	}
	return in.Propose(ctx, cmd)
}

// lastKey returns fsm.QueueChanges.LastKey. Only a cutover needs it.
func (in *intake) lastKey(lines []batchLine) []byte {
	wanted := false
	in.Machine.Read(func(s *fsm.State) {
		job := s.Job(in.id)
		wanted = job != nil && job.Cutover().Stopped != 0
	})
	if !wanted || len(lines) == 0 {
		return nil
	}
	last := lines[len(lines)-1]
	if last.Bucket == "" {
		return last.Key
	}
	return append([]byte(last.Bucket+"/"), last.Key...)
}

// close fails the open group and all later submissions.
func (in *intake) close(err error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.closed = err
	if g := in.open; g != nil {
		in.open, g.err = nil, err
		close(g.done)
	}
}
