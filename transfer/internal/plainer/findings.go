package plainer

import (
	"sync"
	"sync/atomic"
)

const (
	// Enough is the number of equal results in a row after which an experiment is usually skipped.
	Enough = 3
	// RecheckEvery is the number of uses of a finding after which its experiment is repeated.
	RecheckEvery = 50
	// maxFindings limits the memory of Findings, which starts over when it is full.
	maxFindings = 1000
)

// Finding is the result of a trial: the server rejects Part within a scope, such as one storage class.
// If Part is zero, it rejects every form.
type Finding struct {
	Part  Parts
	Scope string
}

// Findings counts how many trials in a row have had each result. The zero value is ready for use, and
// its methods are safe for concurrent use.
type Findings struct {
	used atomic.Bool // keeps the lock out of the path of a healthy server
	mu   sync.Mutex
	all  map[Finding]evidence
}

type evidence struct {
	trials, uses int
	cause        error
}

// Any reports whether any finding was ever confirmed.
func (f *Findings) Any() bool { return f.used.Load() }

// Confirm records a trial that began with the rejection cause, and returns the finding's new count.
func (f *Findings) Confirm(found Finding, cause error) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.all == nil || len(f.all) >= maxFindings {
		f.all = map[Finding]evidence{}
	}
	f.used.Store(true)
	f.all[found] = evidence{trials: f.all[found].trials + 1, cause: cause}
	return f.all[found].trials
}

// Refute forgets a finding.
func (f *Findings) Refute(found Finding) {
	if f.Any() {
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.all, found)
	}
}

// Recall returns the latest rejection if at least the given number of trials have confirmed a finding.
// It returns nil if the caller has to make the experiment.
func (f *Findings) Recall(found Finding, trials int) error {
	if !f.Any() {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	e := f.all[found]
	if e.trials < trials {
		return nil
	}
	e.uses++
	f.all[found] = e
	if e.uses%RecheckEvery == 0 {
		return nil
	}
	return e.cause
}
