package fsm

import (
	"bytes"
	"slices"
)

// CheckRun identifies the result of a verify job that a repair was made from. It is immutable.
type CheckRun struct {
	Job      string `json:"job,omitempty" level:"7"`
	Nonce    []byte `json:"nonce,omitempty" level:"7"`
	Finished int64  `json:"finished,omitempty" level:"7"` // Job.Finished, which a retry or another pass changes
}

// isResultOf reports whether check, which may be nil, still has the result that r identifies.
func (r *CheckRun) isResultOf(check *Job) bool {
	return check != nil && bytes.Equal(check.Nonce, r.Nonce) && check.Finished == r.Finished
}

// wrongObjects returns the number of missing and different objects that a verify job has found.
func (j *Job) wrongObjects() int64 { return j.Classes[missingClass] + j.Classes[differsClass] }

// hasRepairedFailures reports whether a verify job has compared all objects, and a repair has replaced
// those that failed.
func (j *Job) hasRepairedFailures() bool {
	comparedAll := j.Counts.Failed == j.wrongObjects() && j.TasksLost+j.Counts.Changed == 0
	return j.RepairedBy != "" && comparedAll
}

// IsRepaired reports whether a repair has resolved everything that a verify job has found. A repair
// neither deletes objects nor changes the settings of a bucket.
func (j *Job) IsRepaired() bool {
	switch {
	case !j.hasRepairedFailures(), j.State != Failed:
		return false
	case j.Class != "": // The next pass could not begin.
		return false
	}
	return j.Counts.Extra == 0 && len(j.DifferingSettings()) == 0
}

// copiedWholeList reports whether a repair has copied each of the n objects in its list, as it was made.
func (j *Job) copiedWholeList(n int64) bool {
	switch {
	case j.State != Succeeded:
		return false
	case j.Generation != 0: // An edit may have changed its list or its locations.
		return false
	}
	return j.Counts.Copied >= n && j.Counts.Copied == j.Counts.Found()
}

// noteRepair is called when a pass has ended. If it is that of a repair that has copied everything, the
// check and the original job no longer count those differences.
func (s *State) noteRepair(repair *Job) {
	d := repair.Derived
	if d == nil || d.Check == nil {
		return
	}
	check, base := s.jobs[d.Check.Job], s.jobs[d.Job]
	if !d.Check.isResultOf(check) || !d.Current(base) || !repair.copiedWholeList(check.wrongObjects()) {
		return
	}
	check = clone(check)
	check.RepairedBy = repair.ID
	if h := s.ownHealth(check, check); h != nil && check.IsRepaired() {
		h.Failure = nil
	}
	s.storeJob(check)
	s.dropFindings(check)
	s.clearDifferences(base, check)
}

// dropFindings removes the findings of a verify job's current run, unless they were merged with others.
func (s *State) dropFindings(check *Job) {
	if check.Ends == nil {
		return
	}
	at, began := &check.Ends.Destination, max(check.Started, check.Retried)
	writers := s.destinations.writersAt(at)
	kept := slices.DeleteFunc(slices.Clone(writers), func(w Writer) bool {
		isOfRun := w.Found != nil && w.Job == check.ID && w.Found.Began == began
		return isOfRun && w.Found.Failed != nil
	})
	if len(kept) < len(writers) {
		s.destinations = s.destinations.with(at, kept)
	}
}

// clearDifferences lifts the doubt that checks have cast on base, unless one of them has found more than
// has been repaired.
func (s *State) clearDifferences(base, repaired *Job) {
	if base.Watching() {
		if s.explainsAllDifferences(repaired, base) && !s.hasLaterFailures(repaired) {
			base = base.withOwnWatch()
			base.Watch.Disputed = false
			s.storeJob(base)
		}
		return
	}
	c := base.FailedCheck()
	if c == nil || c.Attempt != 0 { // Only another attempt replaces the check of an attempt.
		return
	}
	latest := s.jobs[c.Job]
	if latest != nil && latest.Started == c.At && s.explainsAllDifferences(latest, base) {
		base = clone(base)
		base.Check = nil
		s.storeJob(base)
	}
}

// explainsAllDifferences reports whether the failures of check have been repaired, and include those of
// all other findings at the destination of base.
func (s *State) explainsAllDifferences(check, base *Job) bool {
	if !check.hasRepairedFailures() {
		return false
	}
	if base.Ends == nil {
		return true
	}
	for d := range s.destinations.overlapping(&base.Ends.Destination) {
		for _, w := range d.Writers {
			if w.Found != nil && !check.repeats(s.jobs[w.Job], w.Found, base) {
				return false
			}
		}
	}
	return true
}

// repeats reports whether the verify job j of base must have met again every object in a finding of
// other, which may be nil.
func (j *Job) repeats(other *Job, found *Finding, base *Job) bool {
	switch {
	case other == nil, !other.Derived.Current(base), !j.Derived.Current(base): // They may select other keys.
		return false
	case found.Failed == nil, found.Began > j.Started:
		return false
	}
	own, theirs := verifyStrictness[j.verifyMode()], verifyStrictness[other.verifyMode()]
	return theirs > 0 && own >= theirs
}

// hasLaterFailures reports whether another verify job of the same destination has unrepaired failures
// that may be newer than the result of check.
func (s *State) hasLaterFailures(check *Job) bool {
	for _, other := range s.jobs {
		hasFailures := other.Type == TypeVerify && other.Counts.Failed > 0 && !other.hasRepairedFailures()
		endedEarlier := other.Finished != 0 && other.Finished < check.Started
		if hasFailures && !endedEarlier && other.sharesDestination(check) {
			return true
		}
	}
	return false
}

// sharesDestination reports whether the destinations of two jobs may overlap.
func (j *Job) sharesDestination(other *Job) bool {
	if j.Ends == nil || other.Ends == nil {
		return true
	}
	a, b := &j.Ends.Destination, &other.Ends.Destination
	nested := bytes.HasPrefix(a.Path, b.Path) || bytes.HasPrefix(b.Path, a.Path)
	return a.Server == b.Server && nested
}
