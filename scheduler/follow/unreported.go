package follow

import (
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/change"
	"github.com/bucketbrigade/brigade/clip"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// This file finds the changes that a pass has copied although no event reported them. One such
// change makes the feed incomplete. See "Incomplete feeds" in docs/dev/watch.md.

const (
	// maxAuditReads is the number of segments with copies that are read after a pass.
	maxAuditReads = 16
	maxSuspects   = 100
	// clockError is the possible error of a time on the source's clock. Stores report whole
	// seconds.
	clockError = time.Second
	// maxBusyWait is how long a conclusion waits for a feed that is never idle.
	maxBusyWait = time.Minute
	maxKeyText  = 200 // bytes of a key in a message
)

// audit is the supervisor's record of the passes that it has examined.
type audit struct {
	began bool
	// started is the Job.Started of the latest pass that was examined, or that began under another
	// leader.
	started int64
	// hasBaseline is set if that pass has succeeded and left no gap, so that every later change is
	// due an event.
	hasBaseline bool
	losses      int64 // reportedKeys.losses at that time

	// suspects holds keys that a pass has copied, and whose events may still be on their way.
	suspects []change.Change
	since    time.Duration // the monotonic time at which they were found
}

// eventDelay returns how long the event of a change may take to arrive.
func eventDelay(job *fsm.Job) time.Duration {
	switch kind := job.Watch.Feed.Kind; {
	case job.Cutover().Stage != "", kind == fsm.WatchMinIO: // A cutover relies on this limit.
		return QuietPeriod
	case kind == fsm.WatchSQS:
		return 5 * time.Minute
	}
	return 30 * time.Second
}

// reliesOnEvents reports whether a job could be in sync, or safe to switch, without another pass.
func reliesOnEvents(job *fsm.Job) bool {
	if !job.Following() || job.Watch.Feed.State != fsm.FeedLive {
		return false
	}
	return job.Cutover().Stage == "" || needsSample(job)
}

// auditPasses examines a pass that has just succeeded, and marks the feed as incomplete once an
// event is overdue. losses is the value of reportedKeys.losses before job was read. It reports
// whether a cutover must wait, because the job's feed is in doubt.
func (sv *supervisor) auditPasses(ctx context.Context, job *fsm.Job, nodes []Node, losses int64) (inDoubt bool, err error) {
	a := &sv.audit
	if !a.began {
		a.began, a.started = true, job.Started
	}
	if losses != a.losses {
		a.losses, a.hasBaseline, a.suspects = losses, false, nil
	}
	if !reliesOnEvents(job) {
		return false, nil
	}
	if job.State == fsm.Waiting && job.Started != a.started {
		err = sv.examinePass(ctx, job)
	}
	a.suspects = slices.DeleteFunc(a.suspects, sv.reported.mayHave)
	if err != nil || len(a.suspects) == 0 {
		return len(a.suspects) > 0, err
	}
	due := a.since + eventDelay(job)
	if !feedCaughtUp(job, nodes, due) && sv.Clock.Monotonic() < due+maxBusyWait {
		return true, nil
	}
	key := clip.Bytes(path.Join(a.suspects[0].Bucket, a.suspects[0].Key), maxKeyText, "…")
	status := protocol.FeedStatus{
		State: fsm.FeedPolling, Kind: job.Watch.Feed.Kind,
		Detail: fmt.Sprintf("a full pass copied %q, whose change no event had reported; "+
			"the source may receive replicas, or lose events", key),
	}
	return true, sv.setFeed(ctx, job, status)
}

// examinePass searches a successful pass for suspects, and makes it the baseline of the next one.
func (sv *supervisor) examinePass(ctx context.Context, job *fsm.Job) (err error) {
	a := &sv.audit
	if a.hasBaseline && len(a.suspects) == 0 {
		a.suspects, err = sv.unreportedCopies(ctx, job)
		a.since = sv.Clock.Monotonic()
	}
	a.started, a.hasBaseline = job.Started, job.Watch.Gap == nil
	sv.reported.age() // The keys from the whole of this pass remain.
	return err
}

// unreportedCopies returns some of the keys that a pass has copied after a recent change, and that
// no event has named so far.
func (e *jobEnv) unreportedCopies(ctx context.Context, job *fsm.Job) (keys []change.Change, err error) {
	reads := 0
	isCopy := func(g record.Group) bool { return g.Outcome == record.Copied }
	for _, owner := range e.owners() {
		if owner.Counts.Copied == 0 || owner.Started < job.Started {
			continue
		}
		err := manifest.Reader{Get: e.Spool.Get}.Walk(ctx, manifest.All(owner.Audit...), func(s fsm.Segment, _ int64) error {
			groups, err := record.DecodeTotals(s.Totals, s.Lines)
			hasNoCopies := err == nil && !slices.ContainsFunc(groups, isCopy)
			if hasNoCopies || reads == maxAuditReads {
				return nil
			}
			reads++
			return readRecords(ctx, e.Spool, s, func(r *record.Record) {
				key := change.Change{Bucket: e.lineOf(owner, r).Bucket, Key: r.RawKey()}
				if len(keys) < maxSuspects && isRecentChange(owner, r) && !e.reported.mayHave(key) {
					keys = append(keys, key)
				}
			})
		})
		if err != nil {
			return keys, fmt.Errorf("read the records of the last pass: %w", err)
		}
	}
	return keys, nil
}

// isRecentChange reports whether r is the copy of an object that was written after the job's
// previous pass began. Other copies have other causes, such as a deletion at the destination or an
// edit of the job.
func isRecentChange(job *fsm.Job, r *record.Record) bool {
	switch {
	case r.Outcome != record.Copied:
		return false
	case r.IsFolder(): // The time of a directory changes with its entries.
		return false
	case job.PrevStart == 0:
		return false
	}
	ended := time.Unix(0, job.PassClock+job.Finished-job.Started) // A file can have a time in the future.
	return r.ModTime.After(time.Unix(0, job.PrevStart).Add(clockError)) && r.ModTime.Before(ended.Add(clockError))
}
