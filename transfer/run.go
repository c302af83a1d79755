package transfer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// taskEnv holds the dependencies of the work on one task. Work that needs another client, such as
// one part of an object, gets a copy.
type taskEnv struct {
	engine    *Engine
	job       *Job
	policy    policy // the policy of job; see setJob
	task      *Task
	lease     Lease
	committer Committer
	requests  request.Client // all requests to the job's stores go through this client
}

// newEnv returns the environment of a task. requests must be a client for the job's stores.
func (e *Engine) newEnv(job *Job, task *Task, lease Lease, committer Committer, requests request.Client) *taskEnv {
	env := &taskEnv{engine: e, task: task, lease: lease, committer: committer, requests: job.withHistories(requests)}
	env.setJob(job)
	return env
}

// setJob makes the environment work for job.
func (e *taskEnv) setJob(job *Job) { e.job, e.policy = job, job.choosePolicy() }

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
	objects objectHandler   // the part of handler that is for the keys that exist at the source
	traits  handler.Traits  // the traits of handler
	live    liveCounts
}

func newTaskRun(env *taskEnv) *taskRun {
	t := &taskRun{env, new(taskState)}
	t.chooseHandler()
	return t
}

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
	err := newTaskRun(e.newEnv(job, &task, lease, committer, requests)).run(ctx)
	if request.IsUnavailable(err) && requests.HadOutage(began) {
		// an outage is not the task's fault; it resumes later
		return fmt.Errorf("%w: %w", ErrStopped, err)
	}
	return err
}

func (t *taskRun) run(ctx context.Context) error {
	if t.policy.protected && t.job.WriteOnly {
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

func (e *Engine) requestConfig() request.Config {
	return request.Config{
		Now: e.Now, Jitter: e.Jitter, Sleep: e.Sleep, Log: e.Log, Meter: &e.Meter, Observer: e.Watcher,
		Slots: e.Slots, Memory: e.Memory, Load: e.Load, StartAt: e.StartAt,
		// Allow enough bodies that the link stays busy when one ends, but no more than an eighth of
		// the node's slots.
		MinBodies: int(max(1, min(4, e.concurrency/8))),
	}
}

// requestJob returns the description of the job's stores that package request needs.
func (job *Job) requestJob() request.Job {
	streak := &job.copies.streak
	return request.Job{
		ID: job.ID, Key: job, Writes: job.Type == TypeCopy, Traffic: job.Traffic,
		Source: request.Side{Store: job.Source, Endpoint: job.SourceEndpoint, Layer: streakLayer{streak, store.RoleSource}},
		Destination: request.Side{
			Store: job.Destination, Endpoint: job.DestinationEndpoint, Layer: streakLayer{streak, store.RoleDestination},
		},
	}
}

// withHistories returns a client whose stores show each history as one object, if the job has
// histories.
func (job *Job) withHistories(requests request.Client) request.Client {
	if job.Histories == nil {
		return requests
	}
	return requests.WithStores(history.NewKeys(job.Histories.Source), history.NewKeys(job.Histories.Destination))
}
