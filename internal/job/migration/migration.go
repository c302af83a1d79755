// Package migration decides how a migration is finished: by a last pass, a check, the protection of the
// destination, and the bucket settings that have waited for it. Guide decides which step the operator
// may take, from Readiness and DelayOf. Next derives Brigade's own next step from the stored job, an Executor
// takes it, and RemedyFor finds the way out of a state that blocks it. Commands and pages only ask and display.
package migration

import (
	"cmp"
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
)

// Step is the next step of an attempt to finish. The values appear in the API.
type Step string

// The steps. The leader's supervisor takes Pass and Protect for a watching job.
const (
	None     Step = ""         // no attempt is in progress
	Pass     Step = "pass"     // start the last pass
	Wait     Step = "wait"     // wait for a pass, or for the last changes
	Check    Step = "check"    // run the verify job of MakeCheck, and propose Result
	Users    Step = "users"    // install the users with job.Env.InstallUsers
	Protect  Step = "protect"  // take fsm.StepFinal
	Settings Step = "settings" // wait until the pass has installed the late settings
	Done     Step = "done"     // it is safe to switch
	Blocked  Step = "blocked"  // an operator must act, and then begin another attempt
)

// Next returns the step that is due for a job.
func Next(j *fsm.Job) Step {
	a := j.OpenAttempt()
	protected := j.Completed() && j.PassGeneration == j.Generation
	switch {
	case a == nil && !protected:
		return None
	case j.FailedCheck() != nil, j.ShownState() == fsm.Paused && !j.Watching():
		return Blocked
	case a == nil:
		return nextProtected(j)
	case !j.Rests() || j.NextAt != 0:
		return Wait
	case a.Watched:
		return nextWatched(j, a)
	}
	return nextUnwatched(j, a)
}

// nextProtected is Next for a job that has taken the step Protect.
func nextProtected(j *fsm.Job) Step {
	switch {
	case !j.Rests():
		return Settings
	case len(blockingDoubts(j)) > 0:
		return Blocked
	}
	return Done
}

// nextUnwatched is Next for a job that does not watch its source, and is between passes.
func nextUnwatched(j *fsm.Job, a *fsm.Attempt) Step {
	needsLastPass := j.Pass < a.Pass
	switch {
	case needsLastPass && a.Stalled:
		return Blocked
	case needsLastPass:
		return Pass
	case len(blockingDoubts(j)) > 0:
		return Blocked
	case slices.Contains(j.Verdict().Doubts, fsm.DoubtUnchecked):
		return checkOrUsers(j)
	}
	return Protect
}

// NeedsNewAttempt reports whether an operator who repeats the cutover begins another attempt instead of
// joining the current one. The users are surveyed only before a pass, so a problem with them will block the
// attempt when its pass ends, even if the cause has been fixed since.
func NeedsNewAttempt(j *fsm.Job) bool {
	return Next(j) == Blocked || j.OpenAttempt() != nil && j.UsersProblem() != ""
}

// blockingDoubts returns the doubts that keep a job that does not watch from being finished. If a check
// compares all objects, it decides about those that the job's options have kept or skipped.
func blockingDoubts(j *fsm.Job) []fsm.Doubt {
	return slices.DeleteFunc(j.Verdict().Doubts, func(d fsm.Doubt) bool {
		return d == fsm.DoubtUnchecked || doubt.Of(d).IsOptional() && j.NeedsCheck()
	})
}

// nextWatched is Next for a watching job that is between passes.
func nextWatched(j *fsm.Job, a *fsm.Attempt) Step {
	c, doubts := j.Cutover(), j.Verdict().Doubts
	comparisonDue := c.Strict && (c.Stage == fsm.CutoverDraining || j.Watch.LastChange > c.Drained)
	switch {
	case j.Pass < a.Pass:
		return Wait
	case j.State == fsm.Failed && j.IsMigration():
		return Blocked
	case j.Watch.Gap != nil, comparisonDue: // The next pass may remove the doubts.
		return Wait
	case slices.ContainsFunc(doubts, func(d fsm.Doubt) bool { return doubt.Of(d).StopsCutover() }):
		return Blocked
	case c.Stage == fsm.CutoverPreparing && j.UsersAreNext(): // Changes keep arriving until the hold.
		return Users
	case slices.Equal(doubts, []fsm.Doubt{fsm.DoubtUnchecked}):
		return checkOrUsers(j)
	}
	return Wait
}

// checkOrUsers returns the step that removes fsm.DoubtUnchecked.
func checkOrUsers(j *fsm.Job) Step {
	if j.UsersAreNext() {
		return Users
	}
	return Check
}

// MakeCheck completes the spec of a verify job that has been derived from j, so that it is j's check.
func MakeCheck(spec *fsm.Spec, j *fsm.Job) {
	spec.ID, spec.Watch, spec.Schedule = fsm.CheckID(j.ID), fsm.WatchSpec{}, fsm.Schedule{Zone: spec.Schedule.Zone}
	// Each setting is read back when it is written, and those that stay behind are listed.
	spec.Buckets.Settings, spec.Buckets.Create = []string{}, false
	// The last pass has compared all tags and locks since writes stopped. It cannot weaken a lock, and the
	// pass of a watching job may have been earlier.
	spec.Preserve.Tags = false
	spec.Preserve.ObjectLock = spec.Preserve.ObjectLock && (j.Lost[stricterLock] > 0 || j.Limits.Watch.Enabled())
	spec.Migration.SameObjects = j.KeepsSameObjects() // A stale folder object is a difference too.
	if j.Check.StricterThan(spec.Verify) {
		spec.Verify = j.Check.Verify
	}
}

// Result returns the command that stores the result of j's check, which the verify job has run. j must
// have an open attempt.
func Result(j, verifier *fsm.Job, compared client.Compared) fsm.RecordCheck {
	c := fsm.CheckOf(verifier)
	c.Attempt, c.Pass, c.Passed, c.Compared = j.Attempt.Began, j.Pass, verifier.Verdict().Proven(), fsm.Compared(compared)
	if !c.Passed {
		c.Reason = cmp.Or(c.Reason, "the verify job is "+string(verifier.State))
	}
	return fsm.RecordCheck{Job: j.ID, Nonce: j.Nonce, Check: c}
}
