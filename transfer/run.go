package transfer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// taskEnv holds the dependencies of the work on one task. Work that needs another client, such as
// one part of an object, gets a copy.
type taskEnv struct {
	engine    *Engine
	job       *Job
	task      *Task
	lease     Lease
	committer Committer
	requests  request.Client // all requests to the job's stores go through this client
}

// with returns a copy of the environment that uses another client.
func (e *taskEnv) with(requests request.Client) *taskEnv {
	env := *e
	env.requests = requests
	return &env
}

// taskRun is the state of one running task.
type taskRun struct {
	*taskEnv
	*taskState
}

// taskState is the state that all views of a taskRun share.
type taskState struct {
	handler handler.Handler // processes the keys; see chooseHandler
	traits  handler.Traits  // the traits of handler
	live    liveCounts
}

// liveCounts holds the counts for the work that a task has done since its last advance.
type liveCounts struct {
	mu     sync.Mutex
	counts Counts
}

func newTaskRun(env *taskEnv) *taskRun { return &taskRun{env, new(taskState)} }

// with returns a view of the same run that uses another client.
func (t *taskRun) with(requests request.Client) *taskRun {
	return &taskRun{t.taskEnv.with(requests), t.taskState}
}

// Run runs one task, and commits the keys it has settled before returning.
//
// It returns nil if the task finished, in which case the last Advance had Done set, or if the
// committer asked it to yield. The error wraps ErrFenced if the lease was lost, and ErrStopped if
// the task was asked to stop. Any other error means that the task failed.
func (e *Engine) Run(ctx context.Context, job *Job, task Task, lease Lease, committer Committer) error {
	if err := lease.Check(); err != nil {
		return err
	}
	requests, release := e.hub.Open(e.requestConfig(), job.requestJob(), lease)
	defer release()
	began := time.Now()
	err := newTaskRun(&taskEnv{e, job, &task, lease, committer, job.withHistories(requests)}).run(ctx)
	if request.IsUnavailable(err) && requests.HadOutage(began) {
		// an outage is not the task's fault; it resumes later
		return fmt.Errorf("%w: %w", ErrStopped, err)
	}
	return err
}

func (t *taskRun) run(ctx context.Context) error {
	if t.job.isProtected() && t.job.WriteOnly {
		return errUnprotectable
	}
	if t.job.Histories != nil {
		if err := t.awaitLateWrites(ctx); err != nil {
			return err
		}
	}
	if t.job.Move != nil {
		t.job.recoverMoves()
	}
	t.handler = t.chooseHandler()
	t.traits = t.handler.Traits()
	switch t.task.Kind {
	case Scan:
		return t.scan(ctx)
	case Range:
		return t.copyRange(ctx)
	case List:
		if t.task.Changes != nil {
			return t.applyChanges(ctx)
		}
		if t.task.Delete {
			return t.deleteList(ctx)
		}
		if t.task.Move {
			return t.moveList(ctx)
		}
		return t.copyList(ctx)
	case Relist:
		return t.relist(ctx)
	case Parts:
		return t.sendShared(ctx)
	case Finish:
		return t.finishDestination(ctx)
	}
	return fmt.Errorf("unknown task kind %q", t.task.Kind)
}

// stopping reports whether the task was asked to end early.
func (e *taskEnv) stopping() bool {
	select {
	case <-e.lease.Stopping():
		return true
	default:
		return false
	}
}

// addLive adds c to the live counts and reports the new totals.
func (t *taskRun) addLive(c Counts) {
	if t.job.Traffic != nil {
		t.job.Traffic.Objects.Add(max(0, c.Copied+c.Skipped+c.Filtered+c.Vanished+c.Changed+c.Failed))
	}
	t.live.mu.Lock()
	defer t.live.mu.Unlock() // held during Progress, so that totals are reported in order
	t.live.counts = t.live.counts.Add(c)
	t.committer.Progress(t.live.counts)
}

// subtractLive removes the counts that an advance has committed from the live counts.
func (t *taskRun) subtractLive(c Counts) {
	t.live.mu.Lock()
	defer t.live.mu.Unlock()
	t.live.counts = t.live.counts.Sub(c)
	t.committer.Progress(t.live.counts)
}

// relist lists a range of the source again and commits its object count, size and digest.
func (t *taskRun) relist(ctx context.Context) error {
	p := listing.NewPager(t.listed(t.requests.Source()), store.ListOptions{From: t.task.From, To: t.task.To, Whole: true})
	defer p.Close()
	a := Advance{From: t.task.From, To: t.task.To, Done: true}
	for {
		if t.stopping() {
			return ErrStopped
		}
		err := p.Fill(ctx)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return fmt.Errorf("source: %w", err)
		}
		for i := range p.Page {
			a.Objects++
			a.Bytes += p.Page[i].Size
			a.Digest = a.Digest.Add(checksum.DigestOf(&p.Page[i]))
		}
		p.Page = nil
	}
	_, err := t.committer.Advance(ctx, a)
	return err
}

// settle returns the counts and record for a key with the given outcome.
func (t *taskRun) settle(o *store.Object, outcome record.Outcome, reason string) *keyResult {
	s := new(keyResult) // settle is inlined, so a scan can keep s on its stack
	t.settleInto(s, o, outcome, reason)
	return s
}

func (t *taskRun) settleInto(s *keyResult, o *store.Object, outcome record.Outcome, reason string) {
	s.Record, s.Counts.BytesFound = t.record(o), o.Size
	if outcome == record.Copied && reason == "" && t.job.Carried.Failed(o.Key) {
		reason = copiedAgain
	}
	s.Record.Outcome, s.Record.Reason = outcome, reason
	switch outcome {
	case record.Skipped:
		s.Counts.Skipped, s.Counts.BytesSkipped = 1, o.Size
	case record.Filtered:
		s.Counts.Filtered = 1
		if s.Record.IsConflict() {
			s.Counts.Conflicts = 1
		} else if s.Record.IsKeptDifferent() {
			s.Counts.Kept = 1
		}
	case record.Vanished:
		s.Counts.Vanished = 1
	case record.Changed:
		s.Counts.Changed = 1
	case record.Failed:
		s.Counts.Failed = 1
	}
}

// fail returns the result for a failed key.
func (t *taskRun) fail(o *store.Object, class, reason string) *keyResult {
	s := t.settle(o, record.Failed, reason)
	s.Record.Class, s.Class = class, class
	return s
}

func (t *taskRun) record(o *store.Object) record.Record {
	r := record.Record{
		Size: o.Size, ModTime: record.ValidTime(o.ModTime), Version: o.ETag, Task: t.task.ID, Epoch: t.task.Epoch,
		Node: t.engine.Name, Nonce: t.job.Nonce, At: time.UnixMilli(t.engine.Now().UnixMilli()).UTC(),
	}
	r.SetKey(o.Key)
	if o.Kind == store.KindSymlink { // a link's content is its target
		r.Sums = checksum.Sum(checksum.Set{CRC64NVME: true}, []byte(o.Target)).Hex()
	}
	return r
}

const classMissing, classDiffers = handler.ClassMissing, handler.ClassDiffers

// isPanic reports whether an error comes from a panic.
func isPanic(err error) bool {
	var p *store.Panic
	return errors.As(err, &p)
}

// logPanic logs the stack of a recovered panic that does not end the task, and so would not be
// reported anywhere else.
func (t *taskRun) logPanic(err *error) {
	var p *store.Panic
	if errors.As(*err, &p) {
		t.engine.Log.Error("panic in a background goroutine; the task continues, but please report this bug", "job", t.job.ID, "task", t.task.ID, "panic", p.Error(),
			"stack", string(p.Stack))
	}
}

// inParallel calls work for each of count parts of an object; see request.Client.Parallel.
func (e *taskEnv) inParallel(ctx context.Context, count int, work func(context.Context, request.Client, int) error) error {
	return e.requests.Parallel(ctx, count, e.engine.Tuning.PartSize, work)
}
