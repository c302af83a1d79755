//go:build integration

package liveness

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// fillTime is how long a job that is about to hang may still read. Those bytes are progress, so a skip
// of the clock must not come before them.
const fillTime = 15 * time.Second

// ledger records what a job has done, and what can be expected of it under the active faults.
// observe updates it once per tick.
type ledger struct {
	state    *fsm.Job
	missing  []missingObject
	seen     int64         // job.writes at the last tick
	copying  bool          // an object has arrived since the last tick
	active   bool          // a store has served a request since the last tick
	readAt   time.Duration // the monotonic time at which the job last read a new object
	filling  bool          // that was recent, so its bytes may still be flowing into buffers
	pausedAt time.Time     // when the operator paused the job; zero if it is not paused

	faults  []*fault // the active faults that touch the job
	nodes   []*node  // the working nodes that may run the job
	current bool     // the job has its due success, and lacks no object that is due
	blocked bool     // the faults may prevent a success
	doable  int      // missing objects that are due, and that some node can copy
	owes    bool     // the job should be working now
	// excusedUntil is the time of the retry or pass that the job may wait for, or zero.
	excusedUntil time.Time
	// idleSince is the monotonic time since which the job has owed work without copying anything.
	idleSince time.Duration

	// These fields describe the time since the job was last current and untouched by faults.
	sick          bool
	wasBlocked    bool
	gotErrors     bool // some requests got error responses although the job was not blocked
	objectsFailed bool // error responses made some objects impossible to copy
	repairs       int  // the operator's commands since the job was last blocked

	sickAt     time.Time // when the job was last sick
	faultAt    time.Time // when a fault last touched the job
	stuckSince time.Time // when the job fell behind or last made progress
	duePass    uint64    // the pass that was running or due when the job fell behind

	alerted   bool        // there has been an alert, and no notification of recovery since
	alertedAt time.Time   // of the last alert
	alerts    []time.Time // since the job was last current
	clearedAt time.Time   // of the last notification of a recovery
	relapsed  bool        // the alert came soon after that
	// recoveredAt is when an alerted job was first current and free of faults again, or zero.
	recoveredAt time.Time

	violated [properties]bool // each property fails once per job
}

// missingObject is a source object whose current version is not at the destination.
type missingObject struct {
	bucket *bucket
	key    string
	due    time.Time // the start of the pass that has to copy it
}

func (m missingObject) arrived() bool {
	copied := m.bucket.destination.Get(m.key)
	return copied != nil && len(copied.Data) == len(m.bucket.source.Get(m.key).Data)
}

func (j *job) paused() bool { return !j.pausedAt.IsZero() }

// settled reports whether nothing more is expected of a job whose faults have ended.
func (j *job) settled() bool {
	return j.violated[progress] || j.current && (!j.alerted || j.violated[reporting])
}

// observe brings a job's ledger up to date.
func (w *world) observe(j *job) {
	now, before, wasCurrent := w.clock.Now(), j.state, j.current
	j.state, j.copying, j.active = w.stored(j), false, j.served.Swap(false)
	if writes := j.writes.Load(); writes != j.seen {
		missing := len(j.missing)
		j.missing = slices.DeleteFunc(j.missing, missingObject.arrived)
		j.seen, j.copying = writes, len(j.missing) < missing
	}
	s := j.state
	if before == nil || s.State != before.State || s.Pass != before.Pass {
		w.logf(j.id, "%s", summary(s))
	}

	j.current = j.isCurrent(now)
	w.applyFaults(j, now)
	j.excusedUntil = j.excuse(now)
	hasWork := j.doable > 0 || !j.current && !j.blocked
	j.owes = hasWork && !j.paused() && j.excusedUntil.IsZero() && !j.violated[progress]
	if j.copying || !j.owes {
		j.idleSince = max(j.idleSince, w.clock.Monotonic())
	}

	if !j.alerted || len(j.faults) > 0 || j.blocked {
		j.recoveredAt = time.Time{}
	} else if j.current && j.recoveredAt.IsZero() {
		j.recoveredAt = now
	}
	readNew := j.readNew.Swap(false)
	if readNew {
		j.readAt = w.clock.Monotonic()
	}
	j.filling = !j.current && s.State == fsm.Running && w.clock.Monotonic()-j.readAt < fillTime
	if j.current {
		j.alerts = nil
		return
	}
	if wasCurrent || before == nil {
		j.stuckSince, j.duePass = now, s.Pass+1
		if s.State == fsm.Running {
			j.duePass = s.Pass
		}
	} else if j.copying || readNew || j.paused() || s.Counts != before.Counts && s.Pass <= j.duePass && s.Retries == 0 {
		j.stuckSince = now // Listing and failing count as progress only in the first attempt.
	}
}

func (j *job) isCurrent(now time.Time) bool {
	s := j.state
	switch {
	case s.State != fsm.Succeeded && s.State != fsm.Waiting, s.NextAt != 0 && s.NextAt <= now.UnixNano():
		return false
	case j.kind == watching && (s.Watch.Feed.State != fsm.FeedLive || s.Watch.Gap != nil || s.Watch.OldestChange() != 0):
		return false
	case j.kind == polling && now.Sub(time.Unix(0, s.Finished)) >= maxPollGap:
		return false
	}
	return !slices.ContainsFunc(j.missing, func(m missingObject) bool { return !m.due.After(now) })
}

// applyFaults works out what the active faults leave possible for a job.
func (w *world) applyFaults(j *job, now time.Time) {
	j.faults, j.nodes = j.faults[:0], j.nodes[:0]
	for _, f := range w.stores.faults() {
		if f.touches(j) {
			j.faults = append(j.faults, f)
		}
	}
	for _, n := range w.cluster.nodes {
		if n.working && cmp.Or(j.placement, n.id) == n.id {
			j.nodes = append(j.nodes, n)
		}
	}
	j.blocked = !j.anyNodeAvoids(func(f *fault, node string) bool { return f.on(node) })
	j.doable = 0
	for _, m := range j.missing {
		if !m.due.After(now) && j.anyNodeAvoids(func(f *fault, node string) bool {
			return f.hits(node, target{f.store, m.bucket.name, m.key})
		}) {
			j.doable++
		}
	}

	if j.sick {
		j.sickAt = now
	}
	if len(j.faults) > 0 || j.blocked {
		j.sick, j.sickAt, j.faultAt = true, now, now
	} else if j.current {
		j.sick, j.wasBlocked, j.gotErrors, j.objectsFailed = false, false, false, false
	}
	if j.blocked {
		j.wasBlocked, j.repairs = true, 0
	}
	for _, f := range j.faults {
		// A bucket that responds 500 to everything is an outage, unless its job has other buckets.
		lasting := f.effect == denies || f.effect == rejectsKey || f.effect == fails && (f.prefix != "" || j.allBuckets)
		j.objectsFailed = j.objectsFailed || lasting && j.blocked
		j.gotErrors = j.gotErrors || f.effect == throttles || lasting && f.node != ""
	}
}

// anyNodeAvoids reports whether the job has a node on which no fault hits. Throttling only delays.
func (j *job) anyNodeAvoids(hits func(f *fault, node string) bool) bool {
	return slices.ContainsFunc(j.nodes, func(n *node) bool {
		return !slices.ContainsFunc(j.faults, func(f *fault) bool { return f.effect != throttles && hits(f, n.id) })
	})
}

// excuse returns the time of the automatic retry or scheduled pass that a job may wait for because
// its objects have failed, or zero. While some objects cannot be copied, the others have no excuse.
func (j *job) excuse(now time.Time) time.Time {
	s, next := j.state, int64(0)
	recovering := j.objectsFailed && !j.blocked && now.Sub(j.faultAt) < day+time.Hour
	switch {
	case j.current || !s.Rests():
	case s.RetryAt != 0 && (recovering || j.gotErrors) && time.Unix(0, s.RetryAt).Sub(now) <= longestRetry:
		next = s.RetryAt
		if s.NextAt != 0 {
			next = min(next, s.NextAt)
		}
	case recovering:
		next = s.NextAt
	}
	if next <= now.UnixNano() {
		return time.Time{}
	}
	return time.Unix(0, next)
}

// nextStop returns the time up to which the wall clock may skip for a job's sake, at most limit.
func (j *job) nextStop(now, limit time.Time) time.Time {
	recovering := j.alerted && !j.recoveredAt.IsZero() && !j.violated[reporting]
	if recovering {
		limit = earlier(limit, j.recoveryDue())
	}
	switch {
	case j.paused():
		return limit
	case j.owes, j.filling, recovering && now.Sub(j.recoveredAt) < reactionTime:
		return now
	case !j.current && j.kind == polling && j.state.State == fsm.Waiting && j.state.NextAt == 0:
		return now // The polling interval is measured by the monotonic clock.
	case j.current && j.kind == polling:
		return earlier(limit, time.Unix(0, j.state.Finished).Add(maxPollGap))
	case j.current && j.state.NextAt != 0:
		return earlier(limit, time.Unix(0, j.state.NextAt))
	case j.current:
		return limit
	case !j.excusedUntil.IsZero():
		limit = earlier(limit, j.excusedUntil)
	}
	if j.violated[reporting] {
		return limit
	}
	return earlier(limit, j.alertDue())
}

// summary describes a stored job in one line.
func summary(s *fsm.Job) string {
	text := fmt.Sprintf("%s, pass %d, %d listed, %d copied, %d failed",
		s.State, s.Pass, s.Counts.Listed, s.Counts.Copied, s.Counts.Failed)
	if s.RetryAt != 0 {
		text += ", retry on " + stamp(time.Unix(0, s.RetryAt))
	}
	if s.NextAt != 0 {
		text += ", next pass on " + stamp(time.Unix(0, s.NextAt))
	}
	if s.Reason != "" {
		text += fmt.Sprintf(" (%s: %.200s)", s.Class, s.Reason)
	}
	return text
}
