package transfer

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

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
