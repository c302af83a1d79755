package scheduler

import (
	"bytes"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Retry policy for tasks. The backoff grows after each failed attempt, and a task is abandoned
// after maxAttempts consecutive attempts that made no progress.
const (
	maxAttempts   = 3
	firstBackoff  = time.Second
	backoffFactor = 8
	maxBackoff    = time.Minute
)

// failurePolicy decides whether a failed task attempt leads to a backoff, to giving up on the task,
// or to pausing the job.
type failurePolicy struct {
	cfg      *LeaderConfig
	mu       *sync.Mutex
	attempts map[uint64]*failedAttempts // by task ID, across leases
}

// failedAttempts counts a task's failed attempts at the same lower bound. An attempt that made
// progress resets the count even if it then failed, so that a long scan can survive more than
// maxAttempts failures.
type failedAttempts struct {
	from     []byte
	line     int64
	attempts int
	since    time.Duration // monotonic time at which this leader saw the first of these failures
	reason   string        // the latest error, without request IDs
}

// stamp fills in the fields of a worker's command that only the leader may set: the time, the
// backoff, and whether to give up.
func (fp *failurePolicy) stamp(cmd fsm.Command) fsm.Command {
	now := fp.cfg.Clock.Now().UnixNano()
	cmd = fsm.Stamp(cmd, now)
	c, failed := cmd.(fsm.FailTask)
	if !failed {
		return cmd
	}
	if isDisorder(c.Class) {
		return c // the state machine decides, and the attempt does not count
	}
	failures := fp.countFailure(c.Task, c.Reason)
	if isSegmentLoss(c.Class) {
		return fp.stampLoss(c, failures)
	}
	attempts := failures.attempts
	c.NotBefore = now + int64(backoff(attempts, fp.cfg.Jitter()))
	// Missing credentials or permissions affect every task of the job, and only an operator can fix
	// them.
	c.Pause = c.Pause || attempts >= maxAttempts && (c.Class == string(store.Auth) || fp.stopsOnError(&c))
	c.GiveUp = attempts >= maxAttempts && !c.Pause
	if c.Pause {
		c.NotBefore = 0 // the operator decides when the job resumes
	}
	return c
}

// isDisorder reports whether a failure of this class means that a store listed out of order.
func isDisorder(class string) bool {
	return class == fsm.SourceOrderClass || class == fsm.DestinationOrderClass
}

// stopsOnError reports whether the failure should pause the job instead of giving up on the task.
// That is the case if the job has on_error: stop and retrying cannot help.
func (fp *failurePolicy) stopsOnError(c *fsm.FailTask) (stops bool) {
	fp.cfg.Machine.Read(func(state *fsm.State) {
		if t := state.Task(c.Task); t != nil {
			stops = state.Job(t.Job).Limits.StopOnError && !isTransient(c.Class)
		}
	})
	return stops
}

// countFailure records a failed attempt, and returns the task's consecutive failures without
// progress.
func (fp *failurePolicy) countFailure(task uint64, reason string) failedAttempts {
	t := readTask(fp.cfg.Machine, task)
	if t == nil {
		return failedAttempts{attempts: 1}
	}
	now := fp.cfg.Clock.Monotonic()
	fp.mu.Lock()
	defer fp.mu.Unlock()
	switch last := fp.attempts[task]; {
	case last == nil:
		// Count attempts under earlier leaders too, since nothing shows that they made progress.
		fp.attempts[task] = &failedAttempts{from: t.From, line: t.Line, attempts: min(t.Attempt, maxAttempts-2), since: now}
	case last.line != t.Line || !bytes.Equal(last.from, t.From):
		fp.attempts[task] = &failedAttempts{from: t.From, line: t.Line, since: now}
	}
	fp.attempts[task].attempts++
	fp.attempts[task].reason = store.WithoutRequestIDs(reason)
	return *fp.attempts[task]
}

// latestError returns the error of a task's latest failed attempt, or "" if this leader has seen none.
// The caller must hold mu.
func (fp *failurePolicy) latestError(task uint64) string {
	if failed := fp.attempts[task]; failed != nil {
		return failed.reason
	}
	return ""
}

// backoff returns how long a task waits after n failed attempts: 1 s, 8 s, and then about a minute.
// jitter, in [0, 1), scales the delay by 0.5 to 1.5. The result is clamped to between 1 s and 1
// min.
func backoff(n int, jitter float64) time.Duration {
	d := firstBackoff
	for i := 1; i < n && d < maxBackoff; i++ {
		d *= backoffFactor
	}
	return min(max(time.Duration(float64(d)*(0.5+jitter)), firstBackoff), maxBackoff)
}

const (
	// holderGrace is how long a task whose segment is missing waits for unavailable nodes that may
	// have a copy. After that, the job starts a new pass or pauses. The delay is long enough for a
	// restart or a short partition.
	holderGrace = time.Minute
	// maxLostBackoff is the maximum backoff for a task whose segment is missing.
	maxLostBackoff = 5 * time.Second
)

const (
	listLostRemedy = "upload the list again with brigade ctl edit JOB --set filter.keys_from=FILE " +
		"(for URLs: --set source.url=urllist:FILE), then run brigade ctl continue JOB"
	segmentLostRemedy = "the next pass will find these keys by listing the source; if no pass starts, run brigade ctl run JOB"
)

// SharedSpool is a spool whose segments may be stored on other nodes. If LeaderConfig.Spool
// implements it, tasks wait for nodes that are down before their segments are considered lost.
type SharedSpool interface {
	// HoldersAway reports whether any node that may have segments is down.
	HoldersAway() bool
}

// isSegmentLoss reports whether a failure of this class means that the spool could not supply a segment.
func isSegmentLoss(class string) bool {
	return class == string(record.SegmentLost) || class == string(record.ListLost)
}

// stampLoss decides what happens to a task that could not read a segment. If the segment is part of
// a key list that the user uploaded, the job is paused, because only the user can replace it.
// Otherwise the task is abandoned, and FinishPass recovers its keys. In both cases the task first
// waits for nodes that are down, unless it will be retried anyway.
func (fp *failurePolicy) stampLoss(c fsm.FailTask, failed failedAttempts) fsm.FailTask {
	now := fp.cfg.Clock.Monotonic()
	spent := failed.attempts >= maxAttempts
	listLost := c.Class == string(record.ListLost)
	if spent && now-failed.since < holderGrace && (listLost || fp.isLastTry(c.Task)) {
		shared, ok := fp.cfg.Spool.(SharedSpool)
		spent = !ok || !shared.HoldersAway()
	}
	c.Pause, c.GiveUp = spent && listLost, spent && !listLost
	c.NotBefore = c.At + int64(min(time.Duration(failed.attempts)*firstBackoff, maxLostBackoff))
	switch {
	case c.Pause:
		c.NotBefore, c.Reason = 0, "the list that was uploaded with the job has been lost: no node has an intact copy"
		// An import needs no advice, because restarting it stores the list again.
		if fp.cfg.Node != "" {
			c.Reason += "; " + listLostRemedy
		}
	case c.GiveUp:
		c.Reason = "no node has the task's list of keys; " + segmentLostRemedy + " (" + c.Reason + ")"
	}
	return c
}

// isLastTry reports whether giving up on the task because of a lost segment would lead to a new
// pass.
func (fp *failurePolicy) isLastTry(task uint64) (last bool) {
	fp.cfg.Machine.Read(func(state *fsm.State) {
		if t := state.Task(task); t != nil {
			last = state.Job(t.Job).LostRetried
		}
	})
	return last
}

// failedLeases returns the leases of the FailTask commands in cmds.
func failedLeases(cmds []fsm.Command) (tasks []fsm.TaskEpoch) {
	for _, cmd := range cmds {
		if c, ok := cmd.(fsm.FailTask); ok {
			tasks = append(tasks, fsm.TaskEpoch{Task: c.Task, Epoch: c.Epoch})
		}
	}
	return tasks
}

// logFailure logs the outcome of a FailTask command. It ignores other commands.
func (fp *failurePolicy) logFailure(of map[fsm.TaskEpoch]assignee, cmd fsm.Command) {
	c, ok := cmd.(fsm.FailTask)
	h, known := of[fsm.TaskEpoch{Task: c.Task, Epoch: c.Epoch}]
	if !ok || !known {
		return
	}
	log := fp.cfg.Logger.With("job", h.job, "task", c.Task, "node", h.node, "class", c.Class, "reason", c.Reason)
	switch {
	case isDisorder(c.Class):
		log.Warn("a store lists keys out of order, switching it to list_order=none")
	case c.Pause:
		log.Warn("task failed permanently, pausing its job")
	case c.GiveUp:
		log.Warn("task abandoned after repeated failures")
	default:
		log.Info("task attempt failed, will retry", "in", time.Duration(c.NotBefore-c.At).Round(time.Millisecond))
	}
}
