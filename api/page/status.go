package page

import (
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
)

// jobStatus is a job's summary, with an explanation and the next step.
type jobStatus struct {
	jobstatus.Summary
	guidance
}

// guidance explains a state.
type guidance struct {
	Sentence phrase
	Next     string // key in jobLinks of the action to take next; empty if the user only has to wait
	// NeedsUser is set if the job will not reach its goal until someone acts.
	NeedsUser bool
}

func statusOf(j *client.Job) jobStatus {
	summary := jobstatus.Summarize(j)
	s := jobStatus{summary, guidanceFor(j, summary.Status)}
	if j.Stale { // The only next step is to start the missing nodes.
		s.Next = ""
		return s
	}
	s.NeedsUser = s.NeedsUser || j.Health.Sick()
	reviewable := j.State != fsm.Running && j.State != fsm.Canceled && j.Objects.Failed == 0
	if j.PendingDeletions > 0 && reviewable && j.Watch.Stage() == "" {
		s.Next, s.NeedsUser = "deletions", true
	}
	return s
}

func guidanceFor(j *client.Job, s jobstatus.Status) guidance {
	switch {
	case s.Health == jobstatus.Halted:
		return guidance{Sentence: say("The job cannot continue until the cluster has a leader.")}
	case s.Phase == jobstatus.Paused:
		return guidance{say("The job is paused until someone resumes it."), "continue", s.Health != jobstatus.OK}
	case s.Health == jobstatus.OK:
		return healthyGuidance(j, s)
	case s.Health == jobstatus.NeedsReview:
		return reviewGuidance(j)
	case s.Health == jobstatus.Differs && j.Repair != nil && j.Objects.Extra > 0:
		return guidance{counted(j.Objects.Extra,
			"The missing and different objects have been repaired, but %s object exists only at the destination.",
			"The missing and different objects have been repaired, but %s objects exist only at the destination."), "report", true}
	case s.Health == jobstatus.Differs && j.Repair != nil:
		return guidance{say("The missing and different objects have been repaired, but the comparison found other problems too."), "report", true}
	case s.Health == jobstatus.Differs:
		return guidance{say("The source and the destination differ."), afterDifferences(j), true}
	case j.State == fsm.Failed:
		return failedGuidance(j)
	case s.Health == jobstatus.NotProven:
		return unprovenGuidance(j)
	case s.Health == jobstatus.DoNotSwitch:
		return guidance{say("It is no longer safe to switch."), "continue-cutover", true}
	case s.Health == jobstatus.Delayed:
		return guidance{Sentence: delaySentence(j)}
	}
	return attentionGuidance(j)
}

// healthyGuidance explains the phase of a job that has no problem.
func healthyGuidance(j *client.Job, s jobstatus.Status) guidance {
	switch s.Phase {
	case jobstatus.Canceled:
		return guidance{say("The job was canceled, and its work may be incomplete."), "restart", false}
	case jobstatus.Repaired:
		return guidance{Sentence: say("The comparison found differences, and the repair %s has copied all those objects again.", j.Repair.Job)}
	case jobstatus.Running:
		return guidance{Sentence: runningSentence(j)}
	case jobstatus.Syncing:
		return syncingGuidance(j.Watch, jobstatus.HasCaughtUp(j, s))
	case jobstatus.InSync:
		return guidance{say("The destination has every selected object, and changes are copied as they happen."), "cutover", false}
	case jobstatus.Ready:
		return guidance{say("The existing objects have been copied. Do not switch before the cutover."), "cutover", false}
	case jobstatus.CuttingOver:
		if j.Watch == nil {
			return guidance{Sentence: comparingSentence}
		}
		return guidance{cutoverSentence(j.Watch), "continue-cutover", false}
	case jobstatus.SafeToSwitch:
		g := guidance{say("It is safe to switch to the destination."), "continue-cutover", true}
		if leftbehind.HasPending(j.Leftovers) {
			g.Sentence = say("It is safe to switch, but some bucket settings, such as policies, are installed only afterward.")
		}
		return g
	case jobstatus.CutOver:
		return guidance{say("The cutover is complete, and every selected object has reached the destination."), "report", false}
	}
	switch {
	case j.Class == fsm.WindowClass:
		return guidance{Sentence: say("The job is waiting for its time window.")}
	case !jobstatus.HasCaughtUp(j, s):
		return guidance{Sentence: say("The job is waiting to start a pass.")}
	case j.Type == fsm.TypeVerify:
		return guidance{say("The comparison found no differences."), "report", false}
	case j.Type == fsm.TypeList:
		return guidance{say("The listing is complete."), "report", false}
	case j.Objects.DeadLinks > 0:
		return guidance{counted(j.Objects.DeadLinks,
			"The list has %s dead link. Every other object that the job selected is at the destination.",
			"The list has %s dead links. Every other object that the job selected is at the destination."), "retry", false}
	}
	return guidance{say("Every object that the job selected in its last pass is at the destination."), "report", false}
}

var comparingSentence = say("Do not switch yet: the job is comparing both sides.")

func runningSentence(j *client.Job) phrase {
	switch {
	case !j.ListingDone:
		return say("The job is running, and has not listed the whole source yet.")
	case j.Type == fsm.TypeVerify:
		return say("The job is comparing both sides, and is %d%% done.", j.Percent())
	}
	return say("The job is running, and this pass is %d%% done.", j.Percent())
}

func syncingGuidance(w *client.Watch, caughtUp bool) guidance {
	switch {
	case w.State == client.WatchConnecting:
		return guidance{Sentence: say("The job is subscribing to the source's events.")}
	case w.State == client.WatchPolling && w.Incomplete:
		return guidance{say("The source sends no events for some changes, so the job also repeats full passes."), "cutover", false}
	case w.State == client.WatchPolling:
		return guidance{say("The source sends no events, so the job finds changes by repeating full passes."), "cutover", false}
	case caughtUp:
		return guidance{say("The job is copying the latest changes."), "cutover", false}
	}
	return guidance{Sentence: say("Changes may be missing until a full pass succeeds.")}
}

var cannotOpenSentence = say("No node can open the job's source or destination.")

func delaySentence(j *client.Job) phrase {
	switch {
	case len(j.Outages) > 0:
		return say("The job is waiting for a store that does not respond.")
	case len(j.Failing) > 0:
		return say("The job is running, but its recent objects have failed.")
	case jobstatus.CannotOpen(j):
		return cannotOpenSentence
	case j.Class == client.PlacementClass:
		return say("No node can run this job at the moment.")
	}
	return say("The job receives no events, so recent changes may be missing at the destination.")
}

// attentionGuidance explains why a job whose pass has not failed needs attention.
func attentionGuidance(j *client.Job) guidance {
	g := guidance{say("The job cannot continue at the moment."), "", true}
	switch condition := conditionOf(j); {
	case j.Watch.Stage() != "":
		g.Sentence, g.Next = cutoverSentence(j.Watch), "continue-cutover"
	case condition == fsm.ConditionFailing:
		g.Sentence = say("The job's recent passes have failed.")
	case condition == fsm.ConditionStalled:
		g.Sentence = say("The job's tasks are making no progress.")
	case j.Verdict.Find(fsm.DoubtStuck) != nil:
		g.Sentence = say("The destination is not in sync, because some changes cannot be applied.")
		if j.Watch != nil && j.Watch.Held > 0 {
			g.Next = "deletions"
		}
	case jobstatus.CannotOpen(j):
		g.Sentence = cannotOpenSentence
	case condition == fsm.ConditionOverdue && j.State != fsm.Running && !j.Watching():
		g.Sentence = say("The job's next pass cannot begin.")
	case condition == fsm.ConditionOverdue:
		g.Sentence = say("The job's next success is overdue.")
	}
	return g
}

// conditionOf returns the condition that the leader reports for a job.
func conditionOf(j *client.Job) fsm.Condition {
	if j.Health == nil {
		return fsm.ConditionOK
	}
	return j.Health.Condition
}

func failedGuidance(j *client.Job) guidance {
	codes := reasoncode.OfJob(j.ReasonCodes, j.Reason)
	// An automatic retry may fail in the same way. Only a restore from an archive needs no attention.
	restoring := j.NextRetryAt != nil && codes.Has(reasoncode.Restoring)
	held, _ := heldDeletions(j)
	s := guidance{Next: "retry", NeedsUser: !restoring || held > 0}
	if held > 0 {
		s.Next = "deletions"
	}
	switch {
	case codes.Has(reasoncode.Abandoned): // Such a pass cannot be retried.
		s.Sentence, s.Next = say("The pass failed, so its work is incomplete."), "run"
	case j.Buckets != nil && j.Buckets.Failed > 1:
		s.Sentence = say("The pass is incomplete, because %s buckets failed.", formatCount(j.Buckets.Failed))
	case j.Objects.Failed > 0 && j.Objects.Failed == j.FailedBy[fsm.InvalidLineClass]: // A retry cannot help.
		s.Next = "edit"
		s.Sentence = counted(j.Objects.Failed, "The pass is incomplete, because the list has %s invalid line.",
			"The pass is incomplete, because the list has %s invalid lines.")
	case j.Objects.Failed > 0:
		s.Sentence = counted(j.Objects.Failed, "The pass is incomplete, because %s object failed.",
			"The pass is incomplete, because %s objects failed.")
	case j.Objects.DeadLinks > 0:
		s.Sentence = counted(j.Objects.DeadLinks, "The pass is incomplete, because the list has %s dead link.",
			"The pass is incomplete, because the list has %s dead links.")
	case j.Objects.Unmoved > 0:
		s.Next = "unmoved"
		s.Sentence = counted(j.Objects.Unmoved, "The pass is incomplete, because %s object was not moved.",
			"The pass is incomplete, because %s objects were not moved.")
	case held > 0 && j.PendingDeletions > 0:
		s.Sentence = say("The pass is incomplete, because a limit holds its deletions.")
	default:
		s.Sentence = say("The pass failed, so its work is incomplete.")
	}
	if o := j.Objects; o.Failed > 0 && o.DeadLinks > 0 {
		s.Sentence = counted(o.DeadLinks,
			"The pass is incomplete, because %[2]s entries of the list were not copied, including %[1]s dead link.",
			"The pass is incomplete, because %[2]s entries of the list were not copied, including %[1]s dead links.")
		s.Sentence.args = append(s.Sentence.args, formatCount(o.Failed+o.DeadLinks))
	}
	return s
}

// afterDifferences returns the action that follows a verify job with differences.
func afterDifferences(j *client.Job) string {
	switch {
	case isCutoverCheck(j):
		return "origin-cutover"
	case j.DerivedFrom != "" && j.Objects.Failed > 0:
		return "repair"
	}
	return "report"
}

// unprovenGuidance explains a negative verdict that waiting does not resolve.
func unprovenGuidance(j *client.Job) guidance {
	g := guidance{say("The pass has finished, but has not proven that both sides match."), "run", true}
	switched := j.Watch.Stage() == client.CutoverDone
	if switched {
		g.Sentence = say("The cutover is complete, but has not proven that both sides match.")
	} else if j.Watching() {
		g.Sentence = say("The destination is not in sync, because some objects differ.")
	}
	switch d := doubt.Lasting(j); {
	case d == nil:
	case d.Code == fsm.DoubtKeptByPatterns, d.Code == fsm.DoubtNothingCompared:
		g.Next = "" // Only an edit of the patterns helps.
	case d.Code == fsm.DoubtConflicts && switched:
		// After the switch, conflicts are the applications' own writes, and nothing clears them.
		return guidance{counted(j.Objects.Conflicts, "The cutover is complete, but %s conflict needs your review.",
			"The cutover is complete, but %s conflicts need your review."), "conflicts", false}
	case d.Code == fsm.DoubtConflicts:
		g.Next = "conflicts"
	case doubt.Of(d.Code).IsOptional():
		g.Next, g.NeedsUser = "verify", j.Watching() // The job's options ask for this result.
	}
	return g
}

// cutoverSentence describes a cutover that is neither ready nor done.
func cutoverSentence(w *client.Watch) phrase {
	switch c := w.Cutover; {
	case c.SwitchedAt != nil && c.Strict && w.Gap == nil:
		return say("Applications have switched, and the job is checking that no late changes arrive.")
	case c.SwitchedAt != nil:
		return say("Applications have switched, and the final comparison has not finished.")
	case c.Stage == client.CutoverComparing:
		return comparingSentence
	}
	return say("Do not switch yet: the job is applying the last changes.")
}

// stage is one step of a migration.
type stage struct {
	Name, Hint    phrase
	Done, Current bool
}

// stagesOf returns the stages of a migration.
func stagesOf(j *client.Job) []stage {
	all := []stage{
		{Name: say("Plan"), Hint: say("Choose what to migrate"), Done: true},
		{Name: say("Copy"), Hint: say("Copy the existing objects"), Done: jobstatus.Proven(j)},
	}
	if w := j.Watch; w != nil {
		all[1].Done = w.LastFullPass != nil
		all = append(all,
			stage{Name: say("Keep in sync"), Hint: say("Follow the source's changes"), Done: w.Cutover != nil},
			stage{Name: say("Cutover"), Hint: say("Stop writes, compare and switch"), Done: w.Stage() == client.CutoverDone})
	} else if f := j.Final; f != nil {
		done := f.Cutover != nil && f.Cutover.Stage == client.CutoverDone
		all = append(all, stage{Name: say("Cutover"), Hint: say("Stop writes, compare and switch"), Done: done})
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
