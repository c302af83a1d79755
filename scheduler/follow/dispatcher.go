package follow

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	// rewriteAbove is the number of batches with pending keys above which they are rewritten.
	rewriteAbove = fsm.MaxChangeBatches / 4
	// followerIdle is how long a follower without work keeps its stores open.
	followerIdle = time.Minute
	// followerPause is how long a follower stays paused after an error, such as a full destination.
	followerPause = 10 * time.Second
)

// dispatcher moves a job's keys from batches to tasks, and settles them with the tasks' records.
type dispatcher struct {
	*jobEnv
	pressure pressure

	// queue is nil if it must be rebuilt from the state. Any error discards it, because the outcome of
	// a command may be unknown.
	queue     *queue
	followers map[string]*followerMemo // by bucket
	// unread holds the segments of the inherited tasks whose keys are unknown.
	unread map[string]bool
	// newBuckets holds, for each bucket without a child, the job's pass when it was first seen.
	newBuckets map[string]uint64
	// passDeletions holds, for each bucket, the progress of its pass's deletions in the last round.
	passDeletions map[string]deletionProgress
	revision      uint64           // the job's revision in the last round
	stage         fsm.CutoverStage // its stage in the last round
	finished      int64            // the end of its pass in the last round
	summary       fsm.QueueSummary // as last committed
}

// deletionProgress changes whenever a pass deletes objects.
type deletionProgress struct{ began, deleted int64 }

// followerMemo holds the recent history of one follower.
type followerMemo struct {
	lastBusy, lastRunning time.Duration // monotonic times
	gapOpened             bool          // whether a pause has opened a gap since the last record
}

// followerView is a follower and its tasks at one moment.
type followerView struct {
	job, owner *fsm.Job
	bucket     string
	tasks      []*fsm.Task // without those that send parts
}

func (d *dispatcher) view() (job *fsm.Job, followers []followerView) {
	d.read(func(s *fsm.State, root *fsm.Job) {
		job = root
		for _, f := range s.Followers(root) {
			v := followerView{job: f, owner: s.Job(f.Owner)}
			v.tasks = slices.DeleteFunc(slices.Collect(s.TasksOf(f.ID)), func(t *fsm.Task) bool { return t.Changes == nil && !t.Move })
			if f.Child != nil {
				v.bucket = f.Child.Bucket.Source
			}
			followers = append(followers, v)
		}
	})
	return job, followers
}

func (d *dispatcher) round(ctx context.Context) error {
	job, followers := d.view()
	if job == nil || !job.Following() {
		d.reset()
		return nil
	}
	if d.pressure.overflow.Swap(false) {
		return d.discard(ctx, job)
	}
	err := d.advance(ctx, job, followers)
	if err != nil {
		d.reset()
		return err
	}
	d.pressure.bytes.Store(d.queue.bytes)
	return nil
}

func (d *dispatcher) reset() {
	d.queue = nil
	d.pressure.bytes.Store(0)
}

// discard replaces all pending changes with a gap.
func (d *dispatcher) discard(ctx context.Context, job *fsm.Job) error {
	d.reset()
	cmd := fsm.TrimChanges{Job: d.id, Nonce: d.nonce, Through: job.Watch.LastBatch, Gap: overflowReason}
	for i := range job.Watch.Batches {
		cmd.Remove = append(cmd.Remove, job.Watch.Batches[i].ID)
	}
	d.Logger.Warn("too many changes are pending; a full pass replaces them", "job", d.id)
	return d.Propose(ctx, cmd)
}

func (d *dispatcher) advance(ctx context.Context, job *fsm.Job, followers []followerView) error {
	rebuilding := d.queue == nil
	if rebuilding {
		d.queue, d.followers, d.newBuckets = newQueue(), map[string]*followerMemo{}, map[string]uint64{}
		d.passDeletions, d.summary = map[string]deletionProgress{}, job.Watch.Queue
	}
	d.summary.Held = job.Watch.Queue.Held // An approval resets it.
	for i := range followers {
		if err := d.collect(ctx, &followers[i], len(followers) >= fsm.MaxFollowers); err != nil {
			return err
		}
	}
	if rebuilding {
		d.adopt(ctx, followers)
	}
	d.requeueAbandoned(followers)
	if err := d.load(ctx, job); err != nil {
		return err
	}
	if job.Revision != d.revision || job.Cutover().Stage != d.stage {
		d.revision, d.stage = job.Revision, job.Cutover().Stage
		d.queue.retryNow()
	}
	if job.Cutover().Holding() { // They have stopped changing, and applications are waiting.
		d.queue.retryChanged()
	}
	if job.Rests() && job.Finished != d.finished {
		// Someone may have deleted the held keys, and run a pass to confirm that.
		d.finished = job.Finished
		d.queue.recheckExtras(d.Clock.Monotonic())
	}
	blocked, err := d.dispatch(ctx, job)
	if err != nil {
		return err
	}
	return d.trim(ctx, blocked)
}

// collect settles the keys in a follower's new records. It also resumes a follower that an error
// has paused, and removes one that is idle. If crowded is set, another bucket may need its place.
func (d *dispatcher) collect(ctx context.Context, f *followerView, crowded bool) (err error) {
	now := d.Clock.Monotonic()
	memo := cmp.Or(d.followers[f.bucket], &followerMemo{lastBusy: now, lastRunning: now})
	d.followers[f.bucket] = memo
	if f.job.Unfinished > 0 || len(f.job.Audit) > 0 {
		memo.lastBusy = now
	}
	if err := d.checkDirectories(ctx, f.job, memo); err != nil {
		return err
	}
	if f.job.State == fsm.Running {
		memo.lastRunning = now
	} else if f.job.PausedByError() && now-memo.lastRunning >= followerPause {
		memo.lastRunning = now
		_ = d.Propose(ctx, fsm.ContinueJob{Job: f.job.ID, Nonce: d.nonce}) // a later round tries again
	}
	cmd := fsm.CollectChanges{Job: f.job.ID, Nonce: d.nonce, Count: len(f.job.Audit)}
	cmd.Retire = f.job.Unfinished == 0 && (crowded || now-memo.lastBusy >= followerIdle)
	if cmd.Count == 0 && len(f.job.LostRanges) == 0 && !cmd.Retire {
		return nil
	}
	for _, segment := range f.job.Audit {
		cmd.First = f.job.Audit[0].Name
		err := readRecords(ctx, d.Spool, segment, func(r *record.Record) {
			if !f.job.Limits.Move || !d.queue.awaitMove(f.bucket, r, segment) {
				d.queue.applyRecord(f.bucket, r, now)
			}
		})
		if err != nil && ctx.Err() == nil {
			d.Logger.Warn("cannot read the results of changes; their keys will be checked again", "job", d.id, "error", err)
		}
	}
	if d.queue.sampleDiffers { // The gap must be open before the job can count as drained.
		if err := d.openGap(ctx, "objects at the destination were changed or deleted by someone else"); err != nil {
			return err
		}
		d.queue.sampleDiffers = false
	}
	cmd.Merge, err = mergeRecords(ctx, d.Spool, f.owner)
	if err != nil {
		return err
	}
	if cmd.Retire {
		delete(d.followers, f.bucket)
	}
	return d.Propose(ctx, cmd)
}

// checkDirectories opens a gap if a follower may be paused because one of its directories was
// replaced. Only a new pass can accept another directory.
func (d *dispatcher) checkDirectories(ctx context.Context, follower *fsm.Job, memo *followerMemo) error {
	if len(follower.Audit) > 0 {
		memo.gapOpened = false
	}
	misplaced := follower.Places != nil && follower.PausedByError() && follower.Class == string(store.Misconfigured)
	if !misplaced || memo.gapOpened {
		return nil
	}
	memo.gapOpened = true
	return d.openGap(ctx, "one of the job's directories may have been replaced")
}

// adopt marks the keys of existing tasks in a new queue. They have no arrival, so a batch that names
// one of them gets an attempt of its own.
func (d *dispatcher) adopt(ctx context.Context, followers []followerView) {
	d.unread = map[string]bool{}
	for i := range followers {
		for _, t := range followers[i].tasks {
			line := int64(0)
			err := readRecords(ctx, d.Spool, *t.Segment, func(r *record.Record) {
				if line >= t.Line && line < t.EndLine {
					d.queue.entryOf(followers[i].bucket, r.RawKey()).task = string(t.Segment.Name)
				}
				line++
			})
			if err != nil {
				d.unread[string(t.Segment.Name)] = true
			}
		}
	}
}

// requeueAbandoned retries the keys whose task has ended without a readable record for them.
func (d *dispatcher) requeueAbandoned(followers []followerView) {
	type taskRef struct{ bucket, segment string }
	outstanding, reasons := map[taskRef]bool{}, map[string]string{}
	for i := range followers {
		f := &followers[i]
		for _, t := range f.tasks {
			outstanding[taskRef{f.bucket, string(t.Segment.Name)}] = true
		}
		if len(f.job.LostRanges) > 0 {
			reasons[f.bucket] = f.job.LostRanges[0].Reason
		}
	}
	for bucket, keys := range d.queue.buckets {
		for _, e := range keys {
			if e.task != "" && !outstanding[taskRef{bucket, e.task}] {
				d.queue.fail(bucket, e, string(store.Transient), cmp.Or(reasons[bucket], "its task ended early"), d.Clock.Monotonic())
			}
		}
	}
}

// load adds the keys of new batches to the queue. A batch that cannot be read becomes a gap.
func (d *dispatcher) load(ctx context.Context, job *fsm.Job) error {
	q := d.queue
	for _, b := range job.Watch.Batches {
		if _, known := q.batches[b.ID]; known {
			continue
		}
		q.batches[b.ID] = 0
		err := readLines(ctx, d.Spool, b.Segment, func(text []byte) error {
			var line batchLine
			err := json.Unmarshal(text, &line)
			if err == nil {
				q.add(b.ID, &line)
			}
			return err
		})
		if err != nil {
			err = d.openGap(ctx, "a batch of changes was lost")
		}
		if err != nil {
			return err
		}
	}
	q.through = job.Watch.LastBatch
	return nil
}

// trim removes the settled batches from the state, and stores the summary of the queue. The argument
// describes the keys that could not be dispatched.
func (d *dispatcher) trim(ctx context.Context, blocked blockage) (err error) {
	q := d.queue
	cmd := fsm.TrimChanges{Job: d.id, Nonce: d.nonce, Remove: q.batchIDs(false), Queue: q.summary(), Through: q.through}
	cmd.Queue.Held, cmd.Queue.Problem = blocked.held, cmp.Or(blocked.problem, cmd.Queue.Problem)
	cmd.Queue.Slowest = q.slowest(d.now())
	if blocked.waiting > 0 && cmd.Queue.Failing > 0 {
		cmd.Queue.Problem = fmt.Sprintf("deletions wait until no key is failing (%d so far): %s", blocked.waiting, cmd.Queue.Problem)
	}
	var lines []batchLine
	if q.damaged || len(q.batches)-len(cmd.Remove) > rewriteAbove {
		lines, cmd.Remove, q.damaged = q.lines(), q.batchIDs(true), false
		cmd.Batches, err = writeBatches(ctx, d.Spool, lines)
	}
	if err != nil || len(cmd.Remove) == 0 && reflect.DeepEqual(cmd.Queue, d.summary) {
		return err
	}
	if err := d.Propose(ctx, cmd); err != nil {
		return err
	}
	d.summary = cmd.Queue
	for _, id := range cmd.Remove {
		delete(q.batches, id)
	}
	for _, b := range cmd.Batches {
		id := d.batchID(b.Segment)
		if id == 0 {
			return fsm.ErrOutdated
		}
		q.move(id, lines[:b.Segment.Lines])
		lines = lines[b.Segment.Lines:]
	}
	return nil
}

// batchID returns the ID that the state has given to a batch, or 0 if it does not have the batch.
func (d *dispatcher) batchID(segment fsm.Segment) (id uint64) {
	d.read(func(_ *fsm.State, job *fsm.Job) {
		for _, b := range job.Watch.Batches {
			if bytes.Equal(b.Segment.Name, segment.Name) {
				id = b.ID
			}
		}
	})
	return id
}
