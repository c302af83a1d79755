package jobstatus

import (
	"cmp"
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/migration"
)

// Checks holds the verify jobs that have ended a pass, oldest first, by the ID of the job that they check.
type Checks map[string][]*fsm.Job

// ChecksOf returns the checks of all jobs.
func ChecksOf(s *fsm.State) Checks {
	all := Checks{}
	for _, j := range s.Jobs() {
		if j.Type == fsm.TypeVerify && j.Derived != nil && j.Rests() {
			all[j.Derived.Job] = append(all[j.Derived.Job], j)
		}
	}
	for _, checks := range all {
		slices.SortStableFunc(checks, func(a, b *fsm.Job) int { return cmp.Compare(a.Started, b.Started) })
	}
	return all
}

// Findings returns client.Job.Findings.
func (all Checks) Findings(base *fsm.Job) *client.Findings {
	var found fsm.Check
	for _, verifier := range all[base.ID] {
		if !examinesResultOf(verifier, base) {
			continue
		}
		next := fsm.CheckOf(verifier)
		if verifier.RepairedBy != "" {
			next.Wrong = 0
		}
		if base.Cutover().Ready != 0 { // Applications add objects to the destination.
			next.Extra = 0
		}
		if replaces(verifier, &found) {
			found = next
		}
	}
	if found.Wrong+found.Extra == 0 {
		return nil
	}
	return &client.Findings{Check: found.Job, Wrong: found.Wrong, Extra: found.Extra}
}

// examinesResultOf reports whether a verify job has compared what the latest pass of base has left.
func examinesResultOf(verifier, base *fsm.Job) bool {
	switch {
	case !verifier.Derived.Current(base), !base.Rests(), verifier.Started < base.Finished:
		return false
	case verifier.ID == fsm.CheckID(base.ID): // A cutover may accept some differences.
		return base.FailedCheck() != nil
	}
	return true
}

// replaces reports whether the result of a verify job replaces that of an earlier one.
func replaces(verifier *fsm.Job, earlier *fsm.Check) bool {
	switch result := fsm.CheckOf(verifier); {
	case result.Wrong > 0 && verifier.RepairedBy == "":
		return true
	case verifier.State == fsm.Failed && result.Wrong == 0: // It could not compare everything.
		return false
	default:
		return earlier.Wrong == 0 || !earlier.StricterThan(result.Verify)
	}
}

// IsDisputed reports whether a check has found missing or different objects since a job's latest pass.
func IsDisputed(j *client.Job) bool { return j.Findings != nil && j.Findings.Wrong > 0 }

// needsReview reports whether something has cast doubt on a cutover, although its verdict is positive.
// Once applications use the destination, a difference may be their work, so only a user can judge it.
func needsReview(j *client.Job, s Status) bool {
	switch {
	case s.Health != OK, !j.Protected:
		return false
	case IsDisputed(j):
		return true
	}
	return HasLateWrites(j)
}

// HasLateWrites is migration.HasLateWrites for a job whose cutover and passes have ended.
func HasLateWrites(j *client.Job) bool {
	return rests(j) && migration.WatchOf(j).Stage() == client.CutoverDone && migration.HasLateWrites(j)
}
