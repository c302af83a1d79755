package transfer

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// InFlight describes the progress of a task that its Counts do not show yet.
type InFlight struct {
	Worked int64 `json:"i,omitempty"` // bytes copied or verified so far for objects in flight
	Kept   int64 `json:"k,omitempty"` // bytes of those objects that a previous owner had already uploaded
	// Unsized and UnsizedBytes are the number and total size of the objects in flight whose key
	// list gave no size.
	Unsized      int64 `json:"u,omitempty"`
	UnsizedBytes int64 `json:"ub,omitempty"`
	// Redo and RedoBytes are the number and total size of the failed objects that are waiting to be
	// retried.
	Redo      int64 `json:"ro,omitempty"`
	RedoBytes int64 `json:"rb,omitempty"`
}

// Add returns the sum of u and d.
func (u InFlight) Add(d InFlight) InFlight {
	return InFlight{u.Worked + d.Worked, u.Kept + d.Kept, u.Unsized + d.Unsized, u.UnsizedBytes + d.UnsizedBytes, u.Redo + d.Redo, u.RedoBytes + d.RedoBytes}
}

// InFlightCommitter is a Committer that receives progress reports for objects in flight, so that
// progress is visible before they finish. These reports are not committed.
type InFlightCommitter interface {
	Committer
	// Underway adds d to the running totals. An object's contribution is subtracted when it
	// finishes.
	Underway(d InFlight)
}

// countRetryBacklog adds objects of the given sizes to the objects waiting for a retry if sign is
// 1, or removes them if sign is -1.
func (t *taskRun) countRetryBacklog(sign int64, sizes ...int64) {
	if l, ok := t.committer.(InFlightCommitter); ok && t.task.Retry {
		d := InFlight{Redo: sign * int64(len(sizes))}
		for _, size := range sizes {
			d.RedoBytes += sign * size
		}
		l.Underway(d)
	}
}

// minTrackedSize is the smallest object, in bytes, whose progress is tracked. Smaller objects
// finish quickly enough to be counted at the end.
const minTrackedSize = 256 << 10

// objectProgress tracks the progress of one object. Its methods do nothing on a nil receiver.
type objectProgress struct {
	committer InFlightCommitter
	sides     int64          // the number of stores that a verification reads; 0 if reads do not count
	active    *ActiveObjects // lists the object; may be nil

	mu                 sync.Mutex
	size, worked, kept int64
	unsized            bool // the key list gave no size
}

// trackProgress starts tracking an object of the given size. It returns nil if the object is small
// or the committer does not accept progress reports.
func (t *taskRun) trackProgress(size int64) *objectProgress {
	l, ok := t.committer.(InFlightCommitter)
	if !ok || size < trackedFrom(&t.engine.Tuning) {
		return nil
	}
	return &objectProgress{committer: l, size: size}
}

// trackItem starts tracking an item. Its size must be known.
func (t *taskRun) trackItem(it *item) {
	if it.src != nil {
		it.progress = t.trackObject(it.src.Key, it.bytes())
	}
	if u := it.progress; u != nil && it.listEntry != nil && it.listEntry.size < 0 && it.failedBytes == 0 {
		u.unsized = true
		u.committer.Underway(InFlight{Unsized: 1, UnsizedBytes: u.size})
	}
}

// trackedFrom returns the smallest size that is tracked. It ensures that every multipart object is
// included.
func trackedFrom(t *Tuning) int64 { return min(minTrackedSize, t.MultipartMin) }

// Add records bytes that were transferred (worked) or uploaded earlier (kept). It returns the
// transferred bytes that it counted: the total never exceeds the size, even if data is sent twice.
func (u *objectProgress) Add(worked, kept int64) int64 {
	if u == nil {
		return 0
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	room := u.size - u.worked - u.kept
	kept = min(kept, room)
	worked = max(min(worked, room-kept), -u.worked)
	u.worked, u.kept = u.worked+worked, u.kept+kept
	u.committer.Underway(InFlight{Worked: worked, Kept: kept})
	return worked
}

// Verifying implements proof.Progress.
func (u *objectProgress) Verifying(sides int64) {
	if u != nil {
		u.sides = sides
	}
}

// Verified implements proof.Progress.
func (u *objectProgress) Verified(n int) {
	if u != nil && u.sides > 0 {
		u.Add(int64(n)/u.sides, 0)
	}
}

// Restart resets the progress to zero.
func (u *objectProgress) Restart() {
	if u == nil {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.committer.Underway(InFlight{Worked: -u.worked, Kept: -u.kept})
	u.worked, u.kept = 0, 0
}

// end withdraws the object's progress and ignores later updates, because the body of an abandoned
// request may still be read.
func (u *objectProgress) end() {
	if u == nil {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.committer.Underway(InFlight{Worked: -u.worked, Kept: -u.kept})
	if u.unsized {
		u.committer.Underway(InFlight{Unsized: -1, UnsizedBytes: -u.size})
	}
	u.size, u.worked, u.kept, u.unsized = 0, 0, 0, false
	if u.active != nil {
		u.active.objects.Delete(u)
	}
}

// ActiveObject is an object that is being copied or verified.
type ActiveObject struct {
	Job, Key   string
	Size, Done int64 // in bytes
}

// ActiveObjects holds the objects in flight whose progress is tracked, for a display. The zero value
// is ready to use, and it is safe for concurrent use.
type ActiveObjects struct {
	objects sync.Map // from *objectProgress to ActiveObject, without Done
}

// Largest returns the n largest objects, in descending order of size.
func (a *ActiveObjects) Largest(n int) []ActiveObject {
	// Several tasks can share the parts of one object.
	done := map[ActiveObject]int64{}
	a.objects.Range(func(progress, object any) bool {
		u := progress.(*objectProgress)
		u.mu.Lock()
		defer u.mu.Unlock()
		done[object.(ActiveObject)] += u.worked + u.kept
		return true
	})
	var all []ActiveObject
	for object, bytes := range done {
		object.Done = min(bytes, object.Size)
		all = append(all, object)
	}
	slices.SortFunc(all, func(a, b ActiveObject) int {
		return cmp.Or(cmp.Compare(b.Size, a.Size), cmp.Compare(a.Key, b.Key), cmp.Compare(a.Job, b.Job))
	})
	return all[:min(n, len(all))]
}

// trackObject is like trackProgress, but also lists the object in Engine.Active until it ends.
func (t *taskRun) trackObject(key string, size int64) *objectProgress {
	u := t.trackProgress(size)
	if u != nil && t.engine.Active != nil {
		u.active = t.engine.Active
		u.active.objects.Store(u, ActiveObject{Job: t.job.ID, Key: key, Size: size})
	}
	return u
}

// Settled is the outcome of one key, for Engine.OnSettled. Most fields are those of its record.
type Settled struct {
	Key     string // the key's exact bytes
	Size    int64
	Outcome record.Outcome
	Class   string // the error class; "" if there was no error
	Reason  string
	Job     string // the ID of the job
}

func settledOf(r *record.Record) Settled {
	return Settled{Key: r.RawKey(), Size: r.Size, Outcome: r.Outcome, Class: r.Class, Reason: r.Reason}
}

// announce passes an outcome to Engine.OnSettled, and logs it if it is a failure.
func (e *taskEnv) announce(s Settled) {
	if s.Class == classPostponed { // A later task of the pass has the key's outcome.
		return
	}
	if e.engine.OnSettled != nil {
		s.Job = e.job.ID
		e.engine.OnSettled(s)
	}
	if s.Class != "" || s.Outcome == record.Failed || s.Outcome == record.Changed {
		e.logFailure(s)
	}
}

const (
	// minStreak is the number of consecutive failed objects after which a job counts as failing.
	minStreak = 3
	// streakGrace is the time after which fewer than minStreak failures are enough, if their class
	// suggests that the whole store is affected. Under a low rate limit, minStreak objects may take
	// minutes.
	streakGrace = 3 * time.Second
	// streakExpiry is the time after the last failure at which a streak ends, unless the job is still
	// working on the next object.
	streakExpiry = 15 * time.Second
)

// Failing describes a job whose most recent objects all failed on one node. Such a job still sends
// bytes and settles objects, so its rate alone would look like progress.
type Failing struct {
	Side    string    `json:"side"`    // where the latest failure occurred: "source" or "destination"
	Class   string    `json:"class"`   // the store.Class of the latest failure
	Reason  string    `json:"reason"`  // the error of the latest failure
	Since   time.Time `json:"since"`   // the time of the first failure
	Objects int64     `json:"objects"` // the number of consecutive failures
}

// failureStreak counts the consecutive failed objects of a job on one node, for its status. It
// decides nothing. The zero value is an empty streak.
type failureStreak struct {
	active atomic.Bool // lets healthy jobs avoid taking the lock

	mu       sync.Mutex
	failing  Failing
	last     time.Time // the time of the latest failure
	verifies bool      // the job only reads the destination
	served   bool      // the failing store has served or accepted content since the latest failure
	skipped  bool      // an object that needed no copy was settled since the latest failure
}

// note records the outcome of an object that needed requests. The argument verifies is true if the
// task only reads the destination.
func (s *failureStreak) note(verifies bool, it *item, done *keyResult) {
	if done.Class == "" && !s.active.Load() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case failsSide(done.Class):
		s.last, s.verifies, s.served, s.skipped = time.Now(), verifies, false, false
		if s.failing.Objects == 0 {
			s.failing.Since = s.last
		}
		s.failing.Objects++
		side, reason := failedSide(&done.Record)
		s.failing.Side, s.failing.Class, s.failing.Reason = string(side), done.Class, reason
		s.active.Store(true)
	case verifies, it.toDelete, done.Record.Outcome == record.Copied && !done.Record.Recovered:
		s.failing = Failing{}
		s.active.Store(false)
	default: // a skipped object does not show that writes work again
		s.skipped = true
	}
}

// failsSide reports whether a failure class can indicate a problem with a whole store. The other
// classes concern a single object.
func failsSide(class string) bool {
	switch store.Class(class) {
	case "", classMissing, classDiffers, classBlocked, classErased, classPostponed,
		store.Archived, store.Changed, store.Precondition:
		return false
	}
	return true
}

// streakLayer suspends a streak when a call to the failing store transfers content. The object
// being transferred may be large, and might otherwise take hours to end the streak.
type streakLayer struct {
	streak *failureStreak
	side   store.Role
}

func (streakLayer) Begin()                {}
func (streakLayer) Transferred(int, bool) {}

func (l streakLayer) End(call request.Call) {
	s := l.streak
	if call.Err != nil || !s.active.Load() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if string(l.side) != s.failing.Side {
		return
	}
	switch call.Op {
	case request.OpGet:
		s.served = s.served || l.side == store.RoleSource || s.verifies
	case request.OpPut, request.OpCopy, request.OpUploadPart, request.OpCopyPart, request.OpCreateRanged:
		s.served = true
	}
}

// current returns the streak if it is long and recent enough to report. The argument busy is true
// if the job has objects in flight or is waiting for a limit.
func (s *failureStreak) current(busy bool) (Failing, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failing.Objects == 0 || s.served || time.Since(s.last) > streakExpiry && (s.skipped || !busy) {
		return Failing{}, false
	}
	class := store.Class(s.failing.Class)
	wholeSide := class == store.Auth || class == store.Full || class == store.Misconfigured
	return s.failing, s.failing.Objects >= minStreak || wholeSide && time.Since(s.failing.Since) >= streakGrace
}

// FailingJobs returns the jobs with tasks on this node whose most recent objects all failed, keyed
// by job ID.
func (e *Engine) FailingJobs() map[string]Failing {
	all := map[string]Failing{}
	for _, status := range e.hub.Jobs() {
		busy := status.RateLimited || status.InFlight > 0
		if failing, ok := status.Key.(*Job).copies.streak.current(busy); ok {
			all[status.ID] = failing
		}
	}
	return all
}

// Trouble describes requests that hang or fail. Side and Key are "" if they do not concern one object.
type Trouble struct {
	Side string `json:"side"` // "source" or "destination"
	Key  string `json:"key"`  // redacted; the URL for a URL list
	// Error is the latest error, as store.Brief formats it. It is "" if no request has failed.
	Error string `json:"error,omitempty"`
}

// Troubles returns the oldest Trouble of each job with tasks on this node that has one, keyed by job ID.
func (e *Engine) Troubles() map[string]Trouble {
	all := map[string]Trouble{}
	for _, status := range e.hub.Jobs() {
		name, atSource, err := status.Key.(*Job).requestJob().Blame.Oldest()
		if name == "" {
			continue
		}
		side := store.RoleDestination
		if atSource {
			side = store.RoleSource
		}
		all[status.ID] = Trouble{Side: string(side), Key: store.RedactURLs(store.RedactKey(name)), Error: store.Brief(err)}
	}
	return all
}
