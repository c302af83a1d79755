package scheduler

import (
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// DefaultRetries is how often a cluster retries a failed job by itself.
const DefaultRetries = 3

// listingClass is the class of ranges that were lost because listings of them disagree.
const listingClass = "listing"

// retryDelay is how long after the end of a pass its n-th retry begins, from 0: 1 min, 5 min, 15 min, and so on, unless another first one is
// configured.
func (r *leadership) retryDelay(n int) time.Duration {
	growth := []time.Duration{1, 5, 15}
	return growth[min(n, len(growth)-1)] * r.cfg.RetryAfter
}

// retryAt is when a job whose pass ends now is retried without being asked, 0 for not at all: it was not retried often enough
// yet, and something of what failed may work later.
func (r *leadership) retryAt(state *fsm.State, job *fsm.Job, now int64) int64 {
	if at := r.awaitAt(state, job, now); at != 0 {
		return at
	}
	most := r.cfg.Retries
	if job.Limits.Retries != nil {
		most = *job.Limits.Retries
	}
	if job.Retries >= most || !mayPass(job) {
		return 0
	}
	return now + int64(r.retryDelay(job.Retries))
}

// mayPass reports whether any class of what failed is one that time may help, or that new credentials have helped.
func mayPass(job *fsm.Job) bool {
	renewed := job.Renewed > max(job.Started, job.Retried)
	for class := range job.Classes {
		if passes(class) || renewed && store.Class(class) == store.Auth {
			return true
		}
	}
	for i := range job.LostRanges {
		if class := job.LostRanges[i].Class; passes(class) || renewed && store.Class(class) == store.Auth {
			return true
		}
	}
	return false
}

// passes reports whether a failure of a class may be none later.
func passes(class string) bool { return class == listingClass || store.Class(class).MayPass() }

// retryDue reports whether it is time to retry a job. A time further ahead than any delay is from a leader whose clock was
// wrong.
func (r *leadership) retryDue(state *fsm.State, job *fsm.Job) bool {
	left, most := time.Duration(job.RetryAt-r.cfg.Clock.Now().UnixNano()), r.retryDelay(job.Retries)
	if job.Awaited() > 0 {
		most = max(most, archivedDelay(r.archivedEvery(state), job.Retries))
	}
	return job.State == fsm.Failed && job.RetryAt != 0 && (left <= 0 || left > most) && r.inWindow(job)
}

// retryCommand retries a job, if that is due.
func (r *leadership) retryCommand(state *fsm.State, job *fsm.Job) fsm.Command {
	if !r.retryDue(state, job) {
		return nil
	}
	return fsm.RetryJob{Job: job.ID, Nonce: job.Nonce, Auto: true, At: r.cfg.Clock.Now().UnixNano()}
}

// starts reports whether a command makes one more job run.
func starts(cmd fsm.Command) bool {
	switch cmd.(type) {
	case fsm.StartPass, fsm.RetryJob, fsm.ContinueJob:
		return true
	}
	return false
}
