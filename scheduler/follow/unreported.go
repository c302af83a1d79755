package follow

import (
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// This file finds the changes that a pass has applied although no event reported them. One such
// change makes the feed incomplete. See "Incomplete feeds" in docs/dev/watch.md.

const (
	// maxAuditReads is the number of segments with copies or deletions that are read after a pass.
	maxAuditReads = 16
	// maxSuspects limits the suspects of a pass, and the keys that one owner looks up in the
	// baseline.
	maxSuspects = 100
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
	started  int64
	baseline *baseline // that pass; nil if it left a gap, or events may have been lost since
	losses   int64     // reportedKeys.losses when the baseline was last checked

	// suspects holds changes that a pass has applied, and whose events may still be on their way.
	suspects []suspect
	since    time.Duration // the monotonic time at which they were found
}

// suspect is a key that a pass has copied or deleted, and that no event has named so far.
type suspect struct {
	change.Change
	outcome record.Outcome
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
		a.losses, a.baseline, a.suspects = losses, nil, nil
	}
	if !reliesOnEvents(job) {
		return false, nil
	}
	if job.State == fsm.Waiting && job.Started != a.started {
		err = sv.examinePass(ctx, job)
	}
	a.suspects = slices.DeleteFunc(a.suspects, func(s suspect) bool { return sv.reported.mayHave(s.Change) })
	if err != nil || len(a.suspects) == 0 {
		return len(a.suspects) > 0, err
	}
	due := a.since + eventDelay(job)
	if !feedCaughtUp(job, nodes, due) && sv.Clock.Monotonic() < due+maxBusyWait {
		return true, nil
	}
	first := a.suspects[0]
	key := clip.Bytes(path.Join(first.Bucket, first.Key), maxKeyText, "…")
	status := protocol.FeedStatus{
		State: fsm.FeedPolling, Kind: job.Watch.Feed.Kind,
		Detail: fmt.Sprintf("a full pass %s %q, whose change no event had reported; "+
			"the source may receive replicas, or lose events", first.outcome, key),
	}
	return true, sv.setFeed(ctx, job, status)
}

// examinePass searches a successful pass for suspects, and makes it the baseline of the next one.
func (sv *supervisor) examinePass(ctx context.Context, job *fsm.Job) (err error) {
	a, owners := &sv.audit, sv.owners()
	if a.baseline != nil && len(a.suspects) == 0 {
		a.suspects, err = sv.findSuspects(ctx, job, owners)
		a.since = sv.Clock.Monotonic()
	}
	a.started, a.baseline = job.Started, nil
	if job.Watch.Gap == nil {
		a.baseline = newBaseline(job, owners)
	}
	sv.reported.age() // The keys from the whole of this pass remain.
	return err
}

// findSuspects returns some of the keys that have changed at the source since the baseline,
// according to a pass, and that no event has named so far.
func (sv *supervisor) findSuspects(ctx context.Context, job *fsm.Job, owners []*fsm.Job) ([]suspect, error) {
	var suspects []suspect
	reads, previous := 0, baselineReader{spool: sv.Spool}
	for _, owner := range owners {
		if owner.Counts.Copied+owner.Counts.Deleted == 0 || owner.Started < job.Started {
			continue
		}
		var undated []suspect // only the baseline can show whether these have changed
		err := sv.readWrites(ctx, owner, &reads, func(r *record.Record) {
			s := suspect{change.Change{Bucket: sv.lineOf(owner, r).Bucket, Key: r.RawKey()}, r.Outcome}
			switch {
			case sv.reported.mayHave(s.Change):
			case isRecentChange(owner, r):
				suspects = addSuspect(suspects, s)
			default:
				undated = addSuspect(undated, s)
			}
		})
		if err != nil {
			return suspects, fmt.Errorf("read the records of the last pass: %w", err)
		}
		records, ok := sv.audit.baseline.recordsFor(job, owner)
		if !ok || len(undated) == 0 {
			continue
		}
		before := previous.lookUp(ctx, records, keysOf(undated))
		for _, s := range undated {
			isNew := s.outcome == record.Copied && before[s.Key] == absent
			isGone := s.outcome == record.Deleted && before[s.Key] == mirrored
			if isNew || isGone {
				suspects = addSuspect(suspects, s)
			}
		}
	}
	return suspects, nil
}

func addSuspect(list []suspect, s suspect) []suspect {
	if len(list) == maxSuspects {
		return list
	}
	return append(list, s)
}

func keysOf(list []suspect) (keys []string) {
	for _, s := range list {
		keys = append(keys, s.Key)
	}
	return keys
}

// readWrites calls f for the records of an owner's pass for which mayMirrorChange holds. It counts
// the segments that it reads in reads, and skips those beyond maxAuditReads.
func (e *jobEnv) readWrites(ctx context.Context, owner *fsm.Job, reads *int, f func(*record.Record)) error {
	isWrite := func(g record.Group) bool { return g.Outcome == record.Copied || g.Outcome == record.Deleted }
	return manifest.Reader{Get: e.Spool.Get}.Walk(ctx, manifest.All(owner.Audit...), func(s fsm.Segment, _ int64) error {
		groups, err := record.DecodeTotals(s.Totals, s.Lines)
		hasNoWrites := err == nil && !slices.ContainsFunc(groups, isWrite)
		if hasNoWrites || *reads == maxAuditReads {
			return nil
		}
		*reads++
		return readRecords(ctx, e.Spool, s, func(r *record.Record) {
			if mayMirrorChange(r) {
				f(r)
			}
		})
	})
}

// mayMirrorChange reports whether r is a copy or deletion that a change at the source can have
// caused.
func mayMirrorChange(r *record.Record) bool {
	switch {
	case r.IsFolder(): // A directory appears, changes and vanishes with its entries.
		return false
	case r.Outcome == record.Deleted: // An object can outgrow a filter without changing.
		return r.WasMissingAtSource()
	}
	return r.Outcome == record.Copied
}

// isRecentChange reports whether r is the copy of an object that was written after the job's
// previous pass began. Other copies may have other causes, such as a deletion at the destination or
// an edit of the job.
func isRecentChange(job *fsm.Job, r *record.Record) bool {
	switch {
	case r.Outcome != record.Copied:
		return false
	case job.PrevStart == 0:
		return false
	}
	ended := time.Unix(0, job.PassClock+job.Finished-job.Started) // A file can have a time in the future.
	return r.ModTime.After(time.Unix(0, job.PrevStart).Add(clockError)) && r.ModTime.Before(ended.Add(clockError))
}
