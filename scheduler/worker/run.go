package worker

import (
	"context"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// run executes a task, from opening its job to sending its final command.
func (w *Worker) run(ctx context.Context, t *leasedTask) {
	ctx = w.retrying.Track(ctx, t.job.ID)
	key := protocol.KeyOf(&t.job, t.job.Pass)
	opened, err := w.open(ctx, key, &t.job)
	if err != nil {
		w.releaseWithPreflight(ctx, t, protocol.FailedPreflight(key, t.job.Revision, err))
		return
	}
	defer w.jobs.release(opened)
	// The leader has also checked the directories, but only against this node's last report.
	report := opened.preflightReport(key, t.job.Revision)
	report.Sender = w.cfg.Node
	if place.Check(&t.job, t.job.Pass, report) != nil {
		w.releaseWithPreflight(ctx, t, report)
		return
	}
	job := opened.forPass(&t.job, &w.cfg)
	t.created = createdDirectory(&t.job, job)
	err = opened.loadBacklog(ctx, w.cfg.Spool, &t.job, w.cfg.Logger)
	if err == nil {
		w.cfg.Logger.Debug("task started", "job", t.job.ID, "task", t.lease.Task)
		err = w.runEngine(ctx, job, t)
	}
	if side := job.Order.Side(err); side != "" {
		err = &store.Error{Op: "list", Class: orderClasses[side], Err: fmt.Errorf("the %s lists keys out of order", side)}
	}
	if errors.Is(err, transfer.ErrOtherFiles) {
		w.releaseWithPreflight(ctx, t, protocol.FailedPreflight(key, t.job.Revision, w.doubt(key, sourceError{err}, otherFilesDoubt)))
		return
	}
	w.finish(ctx, t, err)
}

// createdDirectory returns a job's destination if that is a directory which did not exist when the
// pass began, and nil otherwise. The job's places cannot show that such a directory was replaced.
func createdDirectory(j *fsm.Job, opened *transfer.Job) store.Identifier {
	recorded, err := place.Read(j.Places)
	if err != nil || recorded.Destination == nil || recorded.Destination.Inode != 0 || j.IsFollower() {
		return nil
	}
	dir, _ := opened.Destination.(store.Identifier)
	return dir
}

// orderClasses holds the error classes that make the state machine switch a store to
// list_order=none.
var orderClasses = map[store.Role]store.Class{
	store.RoleSource: fsm.SourceOrderClass, store.RoleDestination: fsm.DestinationOrderClass,
}

// open opens a job, and reopens it if one of its paths now resolves to a different directory.
// Running tasks keep using the stores that they already have open.
func (w *Worker) open(ctx context.Context, key protocol.JobKey, job *fsm.Job) (_ *openJob, err error) {
	defer func() { err = protocol.MarkOutage(job, key, err) }()
	opened, err := w.jobs.acquire(ctx, key, job)
	if err != nil {
		return nil, err
	}
	if moved := opened.checkPlaces(ctx); moved != nil {
		w.cfg.Logger.Warn("the job's source or destination changed since it was opened, reopening both", "job", job.ID, "reason", moved)
		if w.needsEvidence(job) {
			_ = w.doubt(key, moved, remountDoubt) // It is returned below.
		}
		w.jobs.invalidate(key, opened)
		w.jobs.release(opened)
		if opened, err = w.jobs.acquire(ctx, key, job); err != nil {
			return nil, err
		}
	}
	if err := w.doubtAbout(key); err != nil {
		w.jobs.release(opened)
		return nil, err
	}
	// A change must not go to a new directory, which the job's feed would not hold.
	if to := opened.preflight.Destination; job.IsFollower() && to != nil && to.Missing > 0 {
		w.jobs.invalidate(key, opened)
		w.jobs.release(opened)
		return nil, &store.Error{Op: "open", Class: store.Misconfigured, Err: errors.New("the destination directory is missing")}
	}
	return opened, nil
}

// releaseWithPreflight releases a task and reports why this node cannot work on its job. Both are
// sent in one call, so that the leader does not assign the task to this node again.
func (w *Worker) releaseWithPreflight(ctx context.Context, t *leasedTask, report protocol.Preflight) {
	if ctx.Err() != nil {
		return
	}
	data, err := fsm.Encode(fsm.ReleaseTasks{Tasks: []fsm.TaskEpoch{t.lease}})
	if err == nil {
		err = t.send(ctx, protocol.SyncRequest{Commands: [][]byte{data}, Preflights: []protocol.Preflight{report}})
	}
	w.logEnd(t, err)
}

// finish sends the task's final command, if one is needed.
func (w *Worker) finish(ctx context.Context, t *leasedTask, err error) {
	if ctx.Err() != nil || errors.Is(err, transfer.ErrFenced) {
		return // the lease is lost or the worker is exiting, so the leader will revoke the task
	}
	t.mu.Lock()
	done, ahead := t.done, t.ahead
	t.mu.Unlock()
	w.logEnd(t, t.returnQuota(ctx))
	var cmd fsm.Command
	switch {
	case done:
		if err != nil {
			w.cfg.Logger.Warn("task returned an error after it had finished", "job", t.job.ID, "task", t.lease.Task, "error", err)
		}
		return
	case err == nil, errors.Is(err, transfer.ErrStopped):
		cmd = fsm.ReleaseTasks{Tasks: []fsm.TaskEpoch{t.lease}, Ahead: ahead}
	case w.cfg.Unable(err) == BlameJob:
		w.releaseWithPreflight(ctx, t, protocol.FailedPreflight(protocol.KeyOf(&t.job, t.job.Pass), t.job.Revision, err))
		return
	case w.cfg.Unable(err) == BlameNode:
		cmd = fsm.ReleaseTasks{Tasks: []fsm.TaskEpoch{t.lease}}
	default:
		fail := fsm.FailTask{Task: t.lease.Task, Epoch: t.lease.Epoch, Class: string(store.ClassOf(err)), Reason: protocol.ErrorLine(err.Error())}
		if jobErr, ok := errors.AsType[*transfer.JobError](err); ok {
			fail.Class, fail.Pause = string(jobErr.Class), true
		}
		cmd = fail
	}
	w.logEnd(t, t.commit(ctx, cmd))
}

// logEnd logs a failure to send a task's final command. The leader revokes such a task
// automatically.
func (w *Worker) logEnd(t *leasedTask, err error) {
	if err != nil && !errors.Is(err, transfer.ErrFenced) && !errors.Is(err, context.Canceled) {
		w.cfg.Logger.Warn("cannot report the end of a task to the leader", "job", t.job.ID, "task", t.lease.Task, "error", err)
	}
}

// runEngine runs a task in the engine. If the task's segment is a manifest, as it can be for a
// retry of failed keys, its lines are those of the listed segments in order. Each segment is then
// passed to the engine as a separate list.
func (w *Worker) runEngine(ctx context.Context, job *transfer.Job, t *leasedTask) error {
	task, err := protocol.EngineTask(&t.task)
	if err != nil {
		return err
	}
	task.Group, task.Priority, task.ConfirmsDirs = t.job.Root(), t.job.Priority, t.confirmsDirs
	task.Markers, task.PassObjects = transfer.MarkerRule(t.markers), t.job.Counts.Listed
	if w.level.Load() >= 8 {
		task.SourceDirs = new(protocol.EngineDirs(t.job.SourceDirs))
	}
	if task.Delete {
		task.Spares, task.Approved = t.job.WhyNoMoreDeleted(), t.job.DeletionsApproved()
	}
	if task.Kind == transfer.Finish {
		task.Finishing = t.finishing(ctx)
		if t.job.MayStillDelete() {
			task.Spares = "the pass may still delete objects"
		}
	}
	run := func(task transfer.Task, committer transfer.Committer) error {
		return catchPanic(w.cfg.Logger, job.ID, task.ID, func() error { return w.cfg.Runner.Run(ctx, job, task, t, committer) })
	}
	if t.task.Segment == nil || !t.task.Segment.Manifest {
		return run(task, t)
	}
	segments, err := manifest.Read(ctx, w.cfg.Spool, *t.task.Segment)
	if err != nil {
		return record.SpoolError(ctx, "read the task's key list", record.SegmentLost, err)
	}
	total := int64(0)
	for _, s := range segments {
		total += s.Lines
	}
	if task.EndLine > total {
		return fmt.Errorf("the task ends at line %d, but its manifest ends at line %d", task.EndLine, total)
	}
	base := int64(0)
	for _, s := range segments {
		end := min(base+s.Lines, task.EndLine)
		if end > task.Line {
			part := task
			part.Line, part.EndLine = task.Line-base, end-base
			if part.Segment, err = protocol.EngineSegment(s); err != nil {
				return err
			}
			committer := &segmentCommitter{leasedTask: t, base: base, last: end == task.EndLine}
			if err := run(part, committer); err != nil || !committer.done {
				return err
			}
			task.Line = end
		}
		base += s.Lines
	}
	return nil
}

// segmentCommitter is the committer for one segment of a manifest. It converts line numbers to be
// relative to the start of the manifest, and finishes the task only with the last segment.
type segmentCommitter struct {
	*leasedTask
	base int64 // number of lines before this segment
	last bool
	done bool // whether this segment is finished
}

// Advance implements transfer.Committer.
func (l *segmentCommitter) Advance(ctx context.Context, a transfer.Advance) (yield bool, err error) {
	ends := a.Done
	a.FromLine += l.base
	a.ToLine += l.base
	a.Done = ends && l.last
	if ends && !l.last && a.FromLine == a.ToLine && a.Counts == (transfer.Counts{}) {
		l.done = true // the whole segment was already settled
		return l.yield.Load(), nil
	}
	if yield, err = l.leasedTask.Advance(ctx, a); err == nil {
		l.done = ends
	}
	return yield, err
}
