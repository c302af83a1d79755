package scheduler

import (
	"bytes"
	"context"
	"reflect"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const (
	healthInterval = time.Second
	// minQuiet is the shortest time without progress that means anything, because nodes report only
	// with their polls.
	minQuiet = 5 * time.Second
	// causeSettles is how long a new cause must last before it replaces the recorded one.
	causeSettles = 10 * time.Second
	// movesPerByte is how often a task may read or write a byte of its work in flight, for the copy and
	// its verification, before further transfers stop counting as progress.
	movesPerByte = 6
	// maxReadAhead is how many bytes a task may read before it has work in flight to show for them.
	maxReadAhead = 64 << 20
)

// healthMonitor records in a job's Health what the job waits for, once it has gone without progress
// for RecordAfter. It writes nothing about a job that works, or that waits for its turn and is not late.
type healthMonitor struct {
	*leadership
	failures *failurePolicy
	memos    map[string]*healthMemo // by job ID, for the jobs that have work; guarded by mu
}

// healthMemo holds the leader's observations of a job since its last progress.
type healthMemo struct {
	nonce     []byte
	committed committedProgress
	marks     map[uint64]*taskMark // by task ID
	// inherited is the part of an earlier leader's Wait.Mark that the tasks have yet to reach again.
	inherited int64
	moved     int64 // bytes that the tasks have transferred

	wait      fsm.Wait      // up to date as of the last round
	quietFrom time.Time     // start of the observations
	quietAt   time.Duration // the same, by the monotonic clock
	causeAt   time.Duration // monotonic time at which wait.Cause.Code last changed
	lasting   bool          // whether the wait has lasted for RecordAfter
	hang      fsm.Cause     // the latest cause that named a hanging call or request

	buckets map[string]*bucketMemo // by child ID, for the running and failed buckets of a parent
}

// committedProgress holds the values in the state that show that a job has achieved something.
type committedProgress struct {
	progressed, resumed, finished int64
	accomplished                  int64 // the only sign of progress below fsm.HealthLevel
}

// taskMark is the most uncommitted work that a task has had at its current lower bound, on any node.
// Only work beyond it is progress, so neither a reassignment nor sending the same data again is.
type taskMark struct {
	from []byte
	line int64

	epoch       uint64
	leasedAt    time.Duration // monotonic time at which the epoch was first seen
	base, moved int64         // the lease's RunningTask.Moved when it reached the bound, and most recently
	objects     int64         // the most objects
	bytes, work int64         // the most bytes, and the most work of all kinds
}

func (hm *healthMonitor) run(ctx context.Context) {
	for range tick.Every(ctx, healthInterval) {
		cmds := hm.round()
		for i, o := range hm.batch.propose(ctx, cmds...) {
			if o.err != nil && ctx.Err() == nil {
				hm.cfg.Logger.Warn("cannot record what a job waits for, will retry", "job", waitingJob(cmds[i]), "error", o.err)
			}
		}
	}
}

// waitingJob returns the job that a command of round is about.
func waitingJob(cmd fsm.Command) string {
	if c, ok := cmd.(fsm.SetBucketWait); ok {
		return c.Job
	}
	return cmd.(fsm.SetWait).Job
}

// round observes the active jobs, and returns the commands that bring their records up to date.
func (hm *healthMonitor) round() (cmds []fsm.Command) {
	hm.mu.Lock()
	defer hm.mu.Unlock()
	now := hm.cfg.Clock.Now()
	hm.cfg.Machine.Read(func(state *fsm.State) {
		deleteKeys(hm.memos, func(id string) bool {
			job := state.Job(id)
			return job == nil || !bytes.Equal(job.Nonce, hm.memos[id].nonce) || !hasWork(job, now)
		})
		for _, job := range state.Active() {
			if job.Parent != "" {
				continue
			}
			record := job.HealthRecord()
			var wait *fsm.Wait
			if hasWork(job, now) {
				wait = hm.observe(state, job, record, now)
				if stuck := hm.observeBuckets(state, job, record, now); stuck != record.BucketWait {
					cmds = append(cmds, fsm.SetBucketWait{Job: job.ID, Nonce: job.Nonce, Wait: stuck})
				}
			}
			if wait != record.Wait {
				cmds = append(cmds, fsm.SetWait{Job: job.ID, Nonce: job.Nonce, Wait: wait})
			}
		}
	})
	return cmds
}

func (hm *healthMonitor) memoOf(job *fsm.Job) *healthMemo {
	if memo := hm.memos[job.ID]; memo != nil && bytes.Equal(memo.nonce, job.Nonce) {
		return memo
	}
	return nil
}

// observe updates the memo of a job that has work, and returns the wait that its record should have.
func (hm *healthMonitor) observe(state *fsm.State, job *fsm.Job, record fsm.Health, now time.Time) *fsm.Wait {
	mono, committed := hm.cfg.Clock.Monotonic(), committedOf(job, record, now)
	memo := hm.memos[job.ID]
	if memo == nil {
		memo = newHealthMemo(job, record, committed, now, mono)
		hm.memos[job.ID] = memo
	}
	advanced := committed.exceeds(memo.committed)
	memo.committed = committed
	if hm.markTasks(state, job, memo, now) || advanced {
		memo.wait, memo.quietFrom, memo.quietAt = fsm.Wait{Since: now.UnixNano(), At: now.UnixNano()}, now, mono
		memo.inherited, memo.moved, memo.lasting, memo.hang = 0, 0, false, fsm.Cause{}
		return nil
	}

	cause := hm.causeOf(state, job, now)
	if cause.Code != memo.wait.Cause.Code {
		memo.causeAt = mono
	}
	if cause.Code == fsm.CauseFileCall || cause.Code == fsm.CauseNoResponse {
		memo.hang = cause
		memo.hang.Buckets = nil // causeOf adds them.
	}
	memo.wait = accrue(memo.wait, now)
	memo.wait.Cause, memo.wait.Mark = cause, memo.mark()
	// The monotonic clock keeps a jump of the wall clock from stalling a job that works.
	if !memo.lasting && now.Sub(memo.quietFrom) >= RecordAfter(state) && mono-memo.quietAt >= minQuiet {
		memo.lasting = true
		if job.Limits.Window == "" { // The time before the observations had the same cause, as far as is known.
			earlier := accrue(fsm.Wait{Cause: cause, At: memo.wait.Since}, memo.quietFrom)
			memo.wait.Stuck, memo.wait.Queued = memo.wait.Stuck+earlier.Stuck, memo.wait.Queued+earlier.Queued
		}
	}
	switch {
	case !memo.lasting:
		return nil
	case cause.Code != "" && memo.outdates(state, job, record, now, mono):
		return new(memo.wait)
	}
	return record.Wait
}

// newHealthMemo returns the memo of a job that this leader has not observed yet. It continues the
// recorded wait, if there is one.
func newHealthMemo(job *fsm.Job, record fsm.Health, c committedProgress, now time.Time, mono time.Duration) *healthMemo {
	memo := &healthMemo{nonce: job.Nonce, committed: c, quietFrom: now, quietAt: mono, causeAt: mono}
	if record.Wait != nil {
		memo.wait, memo.inherited, memo.lasting = *record.Wait, record.Wait.Mark, true
		return memo
	}
	memo.wait = fsm.Wait{Since: now.UnixNano(), At: now.UnixNano()}
	switch {
	case job.Rests() && passHasWork(job, now):
		memo.wait.Since = min(max(plannedAt(job), record.Resumed, job.Finished), now.UnixNano())
	case !job.Rests() && job.Health != nil:
		memo.wait.Since = min(max(record.Progressed, record.Resumed, job.Started, job.Retried), now.UnixNano())
	}
	return memo
}

func committedOf(job *fsm.Job, record fsm.Health, now time.Time) committedProgress {
	counts := job.Counts
	if job.Watch != nil && !passHasWork(job, now) {
		counts = job.Watch.Counts
	}
	return committedProgress{record.Progressed, record.Resumed, job.Finished, fsm.Accomplished(counts)}
}

// exceeds reports whether a job has achieved anything since earlier. The start of a pass or a retry,
// which resets some values, is no achievement.
func (c committedProgress) exceeds(earlier committedProgress) bool {
	switch {
	case c.resumed != earlier.resumed: // An operator has restarted the timer.
		return true
	case c.finished > earlier.finished:
		return true
	}
	return c.progressed != earlier.progressed || c.accomplished > earlier.accomplished
}

// outdates reports whether the memo's wait should replace the recorded one.
func (memo *healthMemo) outdates(state *fsm.State, job *fsm.Job, record fsm.Health, now time.Time, mono time.Duration) bool {
	isLate := func(w fsm.Wait) bool { return conditionOfWait(job, w, StalledAfter(state), now) != fsm.ConditionOK }
	recorded, settled := record.Wait, mono-memo.causeAt >= min(causeSettles, RecordAfter(state))
	switch {
	case recorded == nil:
		// An open alert needs even a normal wait, which would otherwise look like a recovery.
		return !isExcused(memo.wait.Cause.Code) || isLate(memo.wait) || record.Alert != nil
	case isLate(memo.wait) && !isLate(*recorded):
		return true
	case recorded.Cause.Code != memo.wait.Cause.Code:
		return settled
	}
	return settled && now.Sub(time.Unix(0, recorded.At)) >= RecordAfter(state) && !reflect.DeepEqual(recorded.Cause, memo.wait.Cause)
}

// mark returns the value of Wait.Mark.
func (memo *healthMemo) mark() int64 {
	sum := memo.inherited
	for _, m := range memo.marks {
		sum += m.work
	}
	return sum
}

// workersOf returns the jobs whose tasks do what a job has to do now: its pass, or else its changes.
func workersOf(state *fsm.State, job *fsm.Job, now time.Time) []*fsm.Job {
	switch {
	case !passHasWork(job, now):
		return state.Followers(job)
	case job.State == fsm.Running && job.Unfinished > 0:
		return taskOwners(state, job)
	}
	return []*fsm.Job{job}
}

// markTasks raises the marks of a job's running tasks, and reports whether that is progress.
func (hm *healthMonitor) markTasks(state *fsm.State, job *fsm.Job, memo *healthMemo, now time.Time) (progress bool) {
	mono := hm.cfg.Clock.Monotonic()
	if memo.marks == nil {
		memo.marks = map[uint64]*taskMark{}
	}
	deleteKeys(memo.marks, func(id uint64) bool { return state.Task(id) == nil })
	for _, owner := range workersOf(state, job, now) {
		for t := range state.LeasedOf(owner.ID) {
			h := hm.sessions.reportOf(t)
			if h == nil {
				continue
			}
			s, m := hm.sessions[t.Node], memo.marks[t.ID]
			if m == nil {
				m = &taskMark{from: t.From, line: t.Line}
				memo.marks[t.ID] = m
			}
			memo.moved += m.track(t, h.Moved, mono)

			counts, inFlight := hm.sessions.liveProgress(t)
			objects := fsm.Accomplished(counts)
			if _, failing := s.failing[owner.ID]; objects == 0 && (failing || s.hasOutage(owner.ID)) {
				continue // The bytes belong to objects that cannot arrive.
			}
			m.bytes = max(m.bytes, counts.BytesCopied+inFlight.Worked+inFlight.Kept)
			transferred := h.Moved - m.base // For tasks that copy nothing, this counts the pages of listings.
			if t.Kind == fsm.RangeTask || t.Kind == fsm.ListTask || t.Kind == fsm.PartsTask {
				expected := max(estimateLeft(state, t).Bytes, inFlight.UnsizedBytes)
				transferred = min(transferred, movesPerByte*max(m.bytes, min(expected, maxReadAhead)))
			}
			gained := max(0, objects+m.bytes+transferred-m.work)
			if gained > memo.inherited && m.countsAsProgress(objects, s.troubles[owner.ID].Key != "", mono) {
				progress = true
			}
			m.objects = max(m.objects, objects)
			m.work, memo.inherited = m.work+gained, max(0, memo.inherited-gained)
		}
	}
	return progress
}

// track follows a task to its current lower bound and lease. moved is the RunningTask.Moved of that lease,
// and the result is its growth since the last call.
func (m *taskMark) track(t *fsm.Task, moved int64, mono time.Duration) (growth int64) {
	if m.line != t.Line || !bytes.Equal(m.from, t.From) {
		*m = taskMark{from: t.From, line: t.Line, epoch: m.epoch, leasedAt: m.leasedAt, base: moved, moved: m.moved}
	}
	if m.epoch != t.Epoch {
		m.epoch, m.leasedAt, m.base, m.moved = t.Epoch, mono, 0, 0
	}
	growth, m.moved = max(0, moved-m.moved), moved
	return growth
}

// countsAsProgress reports whether work beyond the mark is progress. objects is the number that the task
// has finished but not committed.
func (m *taskMark) countsAsProgress(objects int64, keyHangs bool, mono time.Duration) bool {
	switch {
	case mono-m.leasedAt < minQuiet: // Even a task that is about to hang first fills its buffers.
		return false
	case keyHangs: // The task starts further keys, which only get as far as that one did.
		return objects > m.objects
	}
	return true
}

// healthOf is like HealthOf, but also names the cause of a wait that is not recorded. The caller must
// hold mu.
func (hm *healthMonitor) healthOf(state *fsm.State, job *fsm.Job) Health {
	now := hm.cfg.Clock.Now()
	h := assess(state, job, job.HealthRecord(), now)
	switch {
	case job.Parent != "", !hasWork(job, now):
		return h
	case h.Sick() && h.Cause.Code != fsm.CauseChanges: // The status must agree with the alert.
		return h
	}
	cause := hm.causeOf(state, job, now)
	switch memo := hm.memoOf(job); {
	case cause.Code == "":
	case h.Sick():
		h.Cause = cause
	case memo != nil:
		h.Cause, h.Since = cause, memo.wait.Since
	default:
		h.Cause, h.Since = cause, now.UnixNano()
	}
	return h
}
