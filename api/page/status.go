package page

import (
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
)

// The looks of a state. Each is a CSS class with its own color and shape.
const (
	lookDone    = "done" // used for a job only if its verdict is positive
	lookRunning = "running"
	lookIdle    = "idle"
	lookPaused  = "paused"
	lookHeld    = "held"
	lookFailed  = "failed"
)

// jobStatus puts a job's verdict into words. Every page takes a job's state from it.
type jobStatus struct {
	Look     string
	Word     phrase // the state, in a word or two
	Sentence phrase
	Next     string // key in jobLinks of the action to take next; empty if the user only has to wait
	// NeedsUser is set if the job will not reach its goal until someone acts.
	NeedsUser bool
}

// statusOf returns the status of a job. It is never more positive than the job's verdict.
func statusOf(j *client.Job) jobStatus {
	s := withHealth(baseStatus(j), j)
	reviewable := j.State != fsm.Running && j.State != fsm.Canceled && j.Objects.Failed == 0
	if j.PendingDeletions > 0 && reviewable && j.Watch.Stage() == "" {
		s.Next, s.NeedsUser = "deletions", true
	}
	return s
}

// withHealth replaces the status of a job that needs attention with its condition. A pause, a failure
// and a cutover keep their own words, which say more.
func withHealth(s jobStatus, j *client.Job) jobStatus {
	if !j.Health.Sick() {
		return s
	}
	s.NeedsUser = true
	if j.State == fsm.Paused || j.State == fsm.Failed || j.Watch.Stage() != "" {
		return s
	}
	if s.Look != lookHeld {
		s.Next = ""
	}
	switch s.Look = lookHeld; j.Health.Condition {
	case fsm.ConditionFailing:
		s.Look, s.Word, s.Sentence = lookFailed, say("failing"), say("The job's recent passes have failed.")
	case fsm.ConditionStalled:
		s.Word, s.Sentence = say("stalled"), say("The job's tasks are making no progress.")
	case fsm.ConditionOverdue:
		s.Word, s.Sentence = say("overdue"), say("The job's next success is overdue.")
	default:
		s.Word, s.Sentence = say("blocked"), say("The job cannot continue at the moment.")
	}
	return s
}

func baseStatus(j *client.Job) jobStatus {
	switch {
	case j.State == fsm.Canceled:
		return jobStatus{lookIdle, say("canceled"), say("The job was canceled, and its work may be incomplete."), "restart", false}
	case j.State == fsm.Paused:
		byUser := j.Class == fsm.OperatorClass
		return jobStatus{lookPaused, say("paused"), say("The job is paused until someone resumes it."), "continue", !byUser}
	case j.State == fsm.Failed:
		return failedStatus(j)
	case len(j.Outages) > 0:
		return delayed(say("The job is waiting for a store that does not respond."))
	case len(j.Failing) > 0:
		return delayed(say("The job is running, but its recent objects have failed."))
	case j.Class == client.PlacementClass:
		return delayed(say("No node can run this job at the moment."))
	case j.Class == fsm.WindowClass:
		return jobStatus{lookIdle, say("scheduled"), say("The job is waiting for its time window."), "", false}
	case j.Watch.Stage() != "":
		return cutoverStatus(j)
	case j.Watching() && j.Watch.LastFullPass != nil:
		return watchStatus(j)
	case j.State == fsm.Running:
		return runningStatus(j)
	case j.State == fsm.Pending, j.Watching():
		return jobStatus{lookIdle, say("pending"), say("The job is waiting to start a pass."), "", false}
	}
	return finishedStatus(j)
}

func proven(j *client.Job) bool { return j.Verdict != nil && j.Verdict.Proven }

// delayed returns the status of a job with a problem that may still pass; see withHealth.
func delayed(sentence phrase) jobStatus {
	return jobStatus{lookHeld, say("delayed"), sentence, "", false}
}

func runningStatus(j *client.Job) jobStatus {
	s := jobStatus{Look: lookRunning, Word: say("running")}
	switch {
	case !j.ListingDone:
		s.Sentence = say("The job is running, and has not listed the whole source yet.")
	case j.Type == fsm.TypeVerify:
		s.Sentence = say("The job is comparing both sides, and is %d%% done.", j.Percent())
	default:
		s.Sentence = say("The job is running, and this pass is %d%% done.", j.Percent())
	}
	return s
}

// abandonedReason is stored for a pass that an edit has ended. Such a pass cannot be retried.
const abandonedReason = "the pass was abandoned"

func failedStatus(j *client.Job) jobStatus {
	// An automatic retry may fail in the same way. Only a restore from an archive needs no attention.
	restoring := j.NextRetryAt != nil && strings.HasPrefix(j.Reason, "waiting for ")
	held, _ := heldDeletions(j)
	s := jobStatus{Look: lookFailed, Word: say("failed"), Next: "retry", NeedsUser: !restoring || held > 0}
	if held > 0 {
		s.Next = "deletions"
	}
	switch {
	case j.Type == fsm.TypeVerify && j.Verdict.Find(fsm.DoubtDifferences) != nil:
		s.Word, s.Sentence, s.Next = say("differs"), say("The source and the destination differ."), afterDifferences(j)
	case j.Reason == abandonedReason:
		s.Sentence, s.Next = say("The pass failed, so its work is incomplete."), "run"
	case j.Buckets != nil && j.Buckets.Failed > 1:
		s.Sentence = say("The pass is incomplete, because %s buckets failed.", formatCount(j.Buckets.Failed))
	case j.Objects.Failed > 0:
		s.Sentence = counted(j.Objects.Failed, "The pass is incomplete, because %s object failed.",
			"The pass is incomplete, because %s objects failed.")
	case j.Objects.Unmoved > 0:
		s.Next = "unmoved"
		s.Sentence = counted(j.Objects.Unmoved, "The pass is incomplete, because %s object was not moved.",
			"The pass is incomplete, because %s objects were not moved.")
	case held > 0 && j.PendingDeletions > 0:
		s.Sentence = say("The pass is incomplete, because a limit holds its deletions.")
	default:
		s.Sentence = say("The pass failed, so its work is incomplete.")
	}
	return s
}

// afterDifferences returns the action that follows a verify job with differences.
func afterDifferences(j *client.Job) string {
	if j.DerivedFrom != "" {
		return "repair"
	}
	return "report"
}

// lastingDoubt returns the first reason for a negative verdict that waiting does not resolve, or nil.
func lastingDoubt(j *client.Job) *client.Doubt {
	codes := []fsm.Doubt{fsm.DoubtStuck, fsm.DoubtConflicts, fsm.DoubtKeptByOption, fsm.DoubtNotCompared, fsm.DoubtKeptByPatterns}
	// A running pass may resolve the following, and a watching job starts one automatically.
	if j.State != fsm.Running && j.State != fsm.Pending {
		codes = append(codes, fsm.DoubtDifferences, fsm.DoubtTooNew, fsm.DoubtUndeleted, fsm.DoubtUndecided, fsm.DoubtCheckFailed, fsm.DoubtUsers)
		if !j.Watching() {
			codes = append(codes, fsm.DoubtOutdated, fsm.DoubtUnmoved, fsm.DoubtFailed)
		}
	}
	return j.Verdict.Find(codes...)
}

// unproven returns the status of a job whose verdict is negative for the reason d, which may be nil.
func unproven(j *client.Job, d *client.Doubt, sentence phrase) jobStatus {
	s := jobStatus{lookHeld, say("not proven"), sentence, "run", true}
	switch {
	case d == nil:
	case d.Code == fsm.DoubtKeptByPatterns:
		s.Next = "" // Only an edit of the patterns helps.
	case d.Code == fsm.DoubtStuck && j.Watch != nil && j.Watch.Held > 0:
		s.Next = "deletions"
	case d.Code == fsm.DoubtStuck:
		s.Next = "" // The job retries automatically.
	case d.Code == fsm.DoubtConflicts:
		// After the switch, conflicts are the applications' own writes, and nothing clears them.
		s.Next, s.NeedsUser = "conflicts", j.Watch.Stage() != client.CutoverDone
	case d.Code == fsm.DoubtKeptByOption, d.Code == fsm.DoubtNotCompared:
		s.Next, s.NeedsUser = "verify", j.Watching() // The job's options ask for this result.
	case d.Code == fsm.DoubtDifferences && j.Type == fsm.TypeVerify:
		s.Word, s.Sentence, s.Next = say("differs"), say("The source and the destination differ."), afterDifferences(j)
	}
	return s
}

// finishedStatus describes a job whose last pass has succeeded, and that does not watch its source.
func finishedStatus(j *client.Job) jobStatus {
	if !proven(j) {
		return unproven(j, lastingDoubt(j), say("The pass has finished, but has not proven that both sides match."))
	}
	s := jobStatus{Look: lookDone, Word: say("succeeded"), Next: "report"}
	switch j.Type {
	case fsm.TypeVerify:
		s.Sentence = say("The comparison found no differences.")
	case fsm.TypeList:
		s.Sentence = say("The listing is complete.")
	default:
		s.Sentence = say("Every object that the job selected in its last pass is at the destination.")
	}
	return s
}

// watchStatus describes a watching job between its first full pass and its cutover.
func watchStatus(j *client.Job) jobStatus {
	w := j.Watch
	switch d := lastingDoubt(j); {
	case w.InSync && proven(j):
		return jobStatus{lookDone, say("in sync"),
			say("The destination has every selected object, and changes are copied as they happen."), "cutover", false}
	case d != nil && d.Code == fsm.DoubtStuck:
		s := unproven(j, d, say("The destination is not in sync, because some changes cannot be applied."))
		s.Word = say("blocked")
		return s
	case d != nil:
		return unproven(j, d, say("The destination is not in sync, because some objects differ."))
	case w.State == client.WatchDown:
		return delayed(say("The job receives no events, so recent changes may be missing at the destination."))
	case w.State == client.WatchConnecting:
		return jobStatus{lookIdle, say("connecting"), say("The job is subscribing to the source's events."), "", false}
	case w.State == client.WatchPolling:
		return jobStatus{lookRunning, say("polling"),
			say("The source sends no events, so the job finds changes by repeating full passes."), "cutover", false}
	case w.Gap == nil && j.Verdict.Find(fsm.DoubtOutdated, fsm.DoubtDifferences, fsm.DoubtUnfinished) == nil:
		return jobStatus{lookRunning, say("applying changes"), say("The job is copying the latest changes."), "cutover", false}
	}
	return jobStatus{lookRunning, say("catching up"), say("Changes may be missing until a full pass succeeds."), "", false}
}

// cutoverStatus describes a job whose cutover has begun.
func cutoverStatus(j *client.Job) jobStatus {
	c, d := j.Watch.Cutover, lastingDoubt(j)
	s := jobStatus{Look: lookRunning, Word: say("cutting over"), Next: "continue-cutover"}
	switch {
	case c.Stage == client.CutoverDone && proven(j):
		return jobStatus{lookDone, say("cut over"),
			say("The cutover is complete, and every selected object has reached the destination."), "report", false}
	case c.Stage == client.CutoverDone && j.State == fsm.Running:
		return runningStatus(j)
	case c.Stage == client.CutoverDone && j.State == fsm.Pending:
		return jobStatus{lookIdle, say("pending"), say("The job is waiting to start a pass."), "", false}
	case c.Stage == client.CutoverDone && d != nil && d.Code == fsm.DoubtConflicts:
		return unproven(j, d, counted(j.Objects.Conflicts, "The cutover is complete, but %s conflict needs your review.",
			"The cutover is complete, but %s conflicts need your review."))
	case c.Stage == client.CutoverDone:
		return unproven(j, d, say("The cutover is complete, but has not proven that both sides match."))
	case c.Stage == client.CutoverReady && proven(j) && !c.Withdrawn:
		sentence := say("It is safe to switch to the destination.")
		if leftbehind.HasPending(j.Leftovers) {
			sentence = say("It is safe to switch, but some bucket settings, such as policies, are installed only afterward.")
		}
		return jobStatus{lookDone, say("safe to switch"), sentence, s.Next, true}
	case c.Stage == client.CutoverReady:
		return jobStatus{lookHeld, say("do not switch"), say("It is no longer safe to switch."), s.Next, true}
	case c.SwitchedAt != nil && c.Strict && j.Watch.Gap == nil:
		s.Sentence = say("Applications have switched, and the job is checking that no late changes arrive.")
	case c.SwitchedAt != nil:
		s.Sentence = say("Applications have switched, and the final comparison has not finished.")
	case c.Stage == client.CutoverComparing:
		s.Sentence = say("Do not switch yet: the job is comparing both sides.")
	default:
		s.Sentence = say("Do not switch yet: the job is applying the last changes.")
	}
	if d != nil {
		s.Look, s.Word, s.NeedsUser = lookHeld, say("blocked"), true
	}
	return s
}

// stage is one step of a migration.
type stage struct {
	Name, Hint    phrase
	Done, Current bool
}

// stagesOf returns the stages of a migration. Only a watching job can be cut over.
func stagesOf(j *client.Job) []stage {
	all := []stage{
		{Name: say("Plan"), Hint: say("Choose what to migrate"), Done: true},
		{Name: say("Copy"), Hint: say("Copy the existing objects"), Done: proven(j)},
	}
	if w := j.Watch; w != nil {
		all[1].Done = w.LastFullPass != nil
		all = append(all,
			stage{Name: say("Keep in sync"), Hint: say("Follow the source's changes"), Done: w.Cutover != nil},
			stage{Name: say("Cutover"), Hint: say("Stop writes, compare and switch"), Done: w.Stage() == client.CutoverDone})
	}
	all = append(all, stage{Name: say("Report"), Hint: say("Download the signed report")})
	reached := true
	for i := range all {
		all[i].Current = reached && !all[i].Done
		reached = reached && all[i].Done
		all[i].Done = reached
	}
	return all
}
