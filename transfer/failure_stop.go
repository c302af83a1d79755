package transfer

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/hardlink"
	"github.com/bucketbrigade/brigade/transfer/record"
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
	var atSource *sourceError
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
