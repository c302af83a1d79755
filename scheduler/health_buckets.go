package scheduler

import (
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// bucketMemo holds the leader's observations of one bucket of a parent job.
type bucketMemo struct {
	tasks        healthMemo // for markTasks and quietCause
	accomplished int64
	quietAt      time.Duration // monotonic time of the bucket's last progress
	// wait has the latest fault since then. Its Stuck is how long faults have lasted while the parent worked.
	wait   fsm.Wait
	faulty bool // whether the last round found a fault
}

// observeBuckets returns the BucketWait that a job's record should have. A bucket is stuck once faults
// have held it up for StalledAfter, and stays so until it makes progress. It must follow observe.
func (hm *healthMonitor) observeBuckets(state *fsm.State, job *fsm.Job, record fsm.Health, now time.Time) *fsm.Wait {
	parent, recorded := hm.memos[job.ID], record.BucketWait
	earlier := parent.buckets
	parent.buckets = nil
	if !job.IsParent() || job.State != fsm.Running {
		return recorded
	}
	parent.buckets = map[string]*bucketMemo{}
	var stuck *fsm.Wait
	for _, child := range unfinishedBuckets(state, job, recorded) {
		memo := earlier[child.ID]
		if memo == nil {
			memo = hm.newBucketMemo(child, recorded, now)
		}
		parent.buckets[child.ID] = memo
		hm.observeBucket(state, child, memo, !parent.lasting, now)
		if time.Duration(memo.wait.Stuck) < StalledAfter(state) {
			continue
		}
		if stuck == nil {
			stuck = new(memo.wait)
			stuck.Cause.Buckets, stuck.Cause.MoreBuckets = nil, 0
		}
		stuck.Cause.Buckets = append(stuck.Cause.Buckets, child.Child.Bucket.Source)
	}
	if stuck == nil {
		return nil
	}
	stuck.Cause = stuck.Cause.Clipped()
	if recorded != nil && slices.Equal(recorded.Cause.Buckets, stuck.Cause.Buckets) {
		return recorded
	}
	return stuck
}

// unfinishedBuckets returns the children of a parent that are running, or that have failed as a whole.
// Single failed objects are left to the end of the pass, which may retry them, unless their bucket was
// stuck: its failure must not look like a recovery.
func unfinishedBuckets(state *fsm.State, job *fsm.Job, recorded *fsm.Wait) []*fsm.Job {
	children := slices.Clone(state.RunningChildren(job.ID))
	if job.Buckets.Failed == 0 {
		return children
	}
	for _, child := range state.Children(job.ID) {
		whole := child.Class != "" || child.TasksLost > 0
		if child.Child.State == fsm.BucketFailed && (whole || namesBucket(recorded, child)) {
			children = append(children, child)
		}
	}
	return children
}

// namesBucket reports whether a wait, which may be nil, is about the bucket of a child.
func namesBucket(w *fsm.Wait, child *fsm.Job) bool {
	return w != nil && slices.Contains(w.Cause.Buckets, child.Child.Bucket.Source)
}

// newBucketMemo returns the memo of a child that this leader has not observed yet. It continues the
// recorded wait, if that names the child's bucket.
func (hm *healthMonitor) newBucketMemo(child *fsm.Job, recorded *fsm.Wait, now time.Time) *bucketMemo {
	memo := &bucketMemo{
		accomplished: fsm.Accomplished(child.Counts), quietAt: hm.cfg.Clock.Monotonic(),
		wait: fsm.Wait{Since: now.UnixNano()},
	}
	if namesBucket(recorded, child) {
		memo.wait, memo.tasks.inherited = *recorded, recorded.Mark
	}
	return memo
}

// observeBucket updates the memo of a child. Time counts only if parentWorks, because the parent's own
// wait covers the faults that hold up all buckets.
func (hm *healthMonitor) observeBucket(state *fsm.State, child *fsm.Job, memo *bucketMemo, parentWorks bool, now time.Time) {
	mono, accomplished := hm.cfg.Clock.Monotonic(), fsm.Accomplished(child.Counts)
	marked := child.State == fsm.Running && hm.markTasks(state, child, &memo.tasks, now)
	if marked || accomplished > memo.accomplished {
		*memo = bucketMemo{tasks: healthMemo{marks: memo.tasks.marks}, quietAt: mono, wait: fsm.Wait{Since: now.UnixNano()}}
	}
	memo.accomplished = accomplished
	if mono-memo.quietAt < minQuiet {
		return
	}
	cause, wasFaulty := hm.bucketCause(state, child, memo), memo.faulty
	heldUp := isBucketFault(cause.Code) || failsToOpen(cause)
	memo.faulty = parentWorks && heldUp
	if memo.faulty && wasFaulty {
		memo.wait.Cause = cause
		memo.wait = accrue(memo.wait, now)
	}
	memo.wait.At, memo.wait.Mark = now.UnixNano(), memo.tasks.mark()
}

// bucketCause explains why a child makes no progress.
func (hm *healthMonitor) bucketCause(state *fsm.State, child *fsm.Job, memo *bucketMemo) fsm.Cause {
	if child.Child.State == fsm.BucketFailed {
		return fsm.Cause{Code: fsm.CauseFailed, Class: child.Class, Detail: child.Reason}
	}
	cause, works := hm.runningCause(state, child)
	switch {
	case works:
		cause = hm.quietCause(child, &memo.tasks, cause.Nodes)
	case cause.Code == "":
		cause = hm.idleCause(state, child)
	}
	return hm.withoutLocalNode(cause)
}

// isBucketFault reports whether a cause is more than a bucket's wait for its turn behind the others.
func isBucketFault(code fsm.CauseCode) bool {
	switch code {
	case "", fsm.CauseUnknown, fsm.CausePreflight, fsm.CauseBucketSetup:
		return false
	}
	return !isExcused(code)
}

// failsToOpen reports whether an error is prolonging the steps that each bucket passes through.
func failsToOpen(cause fsm.Cause) bool {
	opens := cause.Code == fsm.CausePreflight || cause.Code == fsm.CauseBucketSetup
	return opens && cause.Detail != ""
}
