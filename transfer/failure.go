package transfer

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/hardlink"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxRejections is the number of consecutive denied reads or writes after which the job stops.
const maxRejections = 100

// copyTracker tracks the results of one job's copies on this node.
type copyTracker struct {
	mu           sync.Mutex
	started      int64           // the number of copies started
	accepted     int64           // the number of objects that the destination accepted
	deniedWrites rejectionStreak // writes that failed with a permission error
	deniedReads  rejectionStreak // reads from an object store that failed with a permission error

	streak failureStreak    // reported in the job's status; has its own lock
	links  hardlink.Tracker // the copies of hard-linked files; has its own lock

	doubtedSince time.Time // see Job.FollowOutdated; zero if it was not called
}

// rejectionStreak counts consecutive permission errors. Copies run concurrently, so a successful
// copy ends the streak only if it began after the first error. An earlier copy says nothing about
// the current permissions.
type rejectionStreak struct {
	n     int
	since int64 // the number of copies started when the first error occurred
}

func (r *rejectionStreak) add(begun int64) int {
	if r.n == 0 {
		r.since = begun
	}
	r.n++
	return r.n
}

func (r *rejectionStreak) end(began int64) {
	if began > r.since {
		r.n = 0
	}
}

// begin records the start of a copy and returns the sequence number to pass to stop.
func (w *copyTracker) begin() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.started++
	return w.started
}

// stop returns a *JobError if the result of one copy shows that no other copy can succeed. That is
// the case if the destination is full, read-only or misconfigured, if it denies writes, or if the
// source denies reads.
func (w *copyTracker) stop(began int64, res *Result) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if res.Err == nil {
		if res.Outcome == record.Copied {
			w.accepted++
			w.deniedWrites.end(began)
			w.deniedReads.end(began)
		}
		return nil
	}
	var atSource *handler.SourceError
	if errors.As(res.Err, &atSource) {
		return w.stopReading(res.Err)
	}
	switch class := store.ClassOf(res.Err); class {
	case store.Full, store.Misconfigured:
		return &JobError{Class: class, Err: fmt.Errorf("destination: %w", res.Err)}
	case store.Auth:
		if n := w.deniedWrites.add(w.started); w.accepted == 0 || n >= maxRejections {
			return &JobError{Class: class, Err: fmt.Errorf("destination: %w", res.Err)}
		}
	}
	return nil
}

// stopReading returns a *JobError if the source has denied too many reads in a row, which suggests
// that its credentials have expired. This does not apply to files, which have individual
// permissions. Their errors are recognized by the lack of a provider code.
func (w *copyTracker) stopReading(err error) error {
	var e *store.Error
	if store.ClassOf(err) != store.Auth || !errors.As(err, &e) || e.Code == "" {
		return nil
	}
	if w.deniedReads.add(w.started) < maxRejections {
		return nil
	}
	return &JobError{Class: store.Auth, Err: err}
}

// stopIfThrottled returns a *JobError if a store has throttled for longer than requests wait, and
// many objects have failed in a row. The remaining objects would only fail too.
func (w *keyWorker) stopIfThrottled(done *keyResult) error {
	if !failsSide(done.Class) {
		return nil
	}
	failing, _ := w.job.copies.streak.current(true)
	if _, expired := w.requests.Throttling(); !expired || failing.Objects < maxRejections {
		return nil
	}
	return &JobError{Class: store.Throttled, Err: fmt.Errorf("the %s has been throttling requests for more than %v; "+
		"check its request limits, then resume the job: %s", failing.Side, breaker.ThrottleTimeout, failing.Reason)}
}

// stopAt returns a *JobError if the job has StopOnError set and the given result is a failure that
// retrying cannot fix. The object is tried again when the job is resumed. Differences found by a
// verify job, and objects that are being restored from an archive, do not stop the job.
func (job *Job) stopAt(done *keyResult) error {
	class := store.Class(done.Class)
	switch {
	case !job.StopOnError, class == "", class == classMissing, class == classDiffers, class.MayPass(),
		class == store.Archived && job.Archived == restoreArchived, class == classBlocked && job.Deletes.applied():
		return nil
	}
	return &JobError{Class: class, Err: fmt.Errorf("%q failed and on_error is set to stop: %s", done.Record.RawKey(), done.Record.Reason)}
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

// failureStreak counts the consecutive failed objects of a job on one node. The zero value is an
// empty streak.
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
		s.failing.Side, s.failing.Class = string(store.RoleDestination), done.Class
		s.failing.Reason = done.Record.Reason
		if cause, isSource := record.CodeSourceError.Cut(done.Record.Reason); isSource {
			s.failing.Side, s.failing.Reason = string(store.RoleSource), cause
		}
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
	case "", classMissing, classDiffers, classBlocked, store.Archived, store.Changed, store.Precondition:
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
