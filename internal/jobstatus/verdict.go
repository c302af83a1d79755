package jobstatus

import (
	"cmp"
	"encoding/json"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// Verdict returns the API document for a job's verdict.
func Verdict(j *fsm.Job) *client.Verdict {
	v := j.Verdict()
	d := &client.Verdict{Proven: v.Proven()}
	if p := v.Proof; p != nil {
		d.ComparedAt = new(time.Unix(0, p.Began).UTC())
		if p.Ends != nil {
			d.Source = new(Location(&p.Ends.Source))
		}
		if p.Ends != nil && p.Ends.Destination.Server != "" {
			d.Destination = new(Location(&p.Ends.Destination))
		}
	}
	for _, code := range v.Doubts {
		text, remedy := explain(j, code)
		d.Reasons = append(d.Reasons, client.Doubt{Code: code, Text: text, Remedy: remedy})
	}
	return d
}

// Location returns the API document for a location.
func Location(l *fsm.Location) client.Location {
	return client.Location{Server: strings.TrimSpace(l.Server), Path: strings.ToValidUTF8(string(l.Path), "\uFFFD"), Machine: l.Machine}
}

func explain(j *fsm.Job, code fsm.Doubt) (text, remedy string) {
	conflicts, kept := j.Counts.Conflicts, j.Counts.Kept
	if j.Watching() {
		conflicts, kept = j.Watch.Differing.Conflicts, j.Watch.Differing.Kept
	}
	switch code {
	case fsm.DoubtCanceled:
		return "the job was canceled", "restart it from scratch"
	case fsm.DoubtPaused:
		return "the job is paused", "fix the cause, if there is one, and resume the job"
	case fsm.DoubtDifferences:
		if c := j.FailedCheck(); c != nil {
			return "a check has found that " + differ(c.Wrong+c.Extra) + " between the source and the destination", "run another pass"
		}
		if j.Watching() {
			return "a verify job has found differences at the destination", "run another pass, which copies those objects again"
		}
		return differ(j.Differences()) + " between the source and the destination", "resolve the differences"
	case fsm.DoubtFailed:
		return cmp.Or(fsm.DisplayReason(j.Reason), "the last pass was incomplete"), "fix the cause and run another pass"
	case fsm.DoubtUnfinished:
		return "a full comparison has yet to finish", "wait for it"
	case fsm.DoubtOutdated:
		return "the job, its directories or its remote changed after the last comparison began", "run another pass"
	case fsm.DoubtNoEvents:
		return "the job receives no events from its source", "set up events, or stop writes and run a full pass"
	case fsm.DoubtGap:
		return "changes may have been missed: " + j.Watch.Gap.Reason, "wait for the next full pass"
	case fsm.DoubtStuck:
		return cmp.Or(j.Watch.Queue.Problem, "some changes are failing or held"), "fix the cause"
	case fsm.DoubtPending:
		return cmp.Or(j.Watch.Queue.Problem, "some changes have not been applied yet"), "wait, or fix the cause"
	case fsm.DoubtConflicts:
		return differ(conflicts) + " from the source, but applications may have written or deleted them", conflictRemedy(j)
	case fsm.DoubtKeptByOption:
		text = differ(kept) + " from the source, but update or compare: missing does not allow overwriting"
		remedy = "turn that option off, or make both sides equal and run another pass"
		if j.Limits.Delete.Apply && consultsDialects(j) { // One counter holds both kinds of objects.
			return text + ", or the patterns may be meant to keep them", remedy + "; for objects that were not deleted, " + chooseDialect
		}
		return text, remedy
	case fsm.DoubtKeptByPatterns:
		text = display.Plural(kept, "object was not deleted, because the patterns have more than one possible meaning",
			"objects were not deleted, because the patterns have more than one possible meaning")
		if consultsDialects(j) {
			return text, chooseDialect + "; " + makeRelative
		}
		return text, makeRelative
	case fsm.DoubtUnmoved:
		remedy = "see the reasons in the report, and run another pass"
		if consultsDialects(j) {
			remedy += "; if another tool would keep them, " + chooseDialect
		}
		return "some of the selected objects were not moved", remedy
	case fsm.DoubtNotCompared:
		return "compare: missing did not compare the objects that were already at the destination", "verify the job"
	case fsm.DoubtTooNew:
		return "an age filter may have left out the last changes", "turn that option off"
	case fsm.DoubtUndecided:
		return "a destination bucket lacks its policy", "decide which policy it should get"
	case fsm.DoubtUndeleted:
		return "objects that were deleted at the source may remain, because job " + j.Proof.Trial.Job + " also covers them", "remove that job"
	case fsm.DoubtUnchecked:
		return "the check has yet to finish", "wait for it"
	case fsm.DoubtUsers:
		return "the users are not ready: " + j.UsersProblem(), "fix the cause"
	case fsm.DoubtCheckFailed:
		return "the check could not compare all objects: " + fsm.DisplayReason(j.Check.Reason), "fix the cause"
	}
	return string(code), ""
}

// The remedies for the two kinds of vetoes.
const (
	chooseDialect = "choose one meaning with --patterns brigade, rclone or aws"
	makeRelative  = "write each pattern relative to the source"
)

// consultsDialects reports whether other tools' readings of a job's patterns can veto its deletions.
func consultsDialects(j *fsm.Job) bool {
	var spec fsm.Spec
	_ = json.Unmarshal(j.Spec, &spec) // The state holds only valid specs.
	return len(spec.Filter.TypedRules)+len(spec.Filter.Packed) > 0 && spec.Filter.Patterns == ""
}

func differ(n int64) string { return display.Plural(n, "object differs", "objects differ") }

// conflictRemedy describes the choice that conflicts leave. Job.Remedy has the commands.
func conflictRemedy(j *fsm.Job) string {
	switch c := j.Cutover(); {
	case c.Switched != 0:
		return "review the conflicts in the report"
	case c.Stage == fsm.CutoverReady:
		return "if applications use the destination already, confirm the switch; otherwise abort the cutover and begin again"
	}
	return "review the conflicts in the report; they can be overwritten only by giving up what applications have written"
}

// ExitCode returns the exit code of a command that has stopped waiting for a job, which must have a
// verdict. It is that of the first reason that is more than a matter of time.
func ExitCode(j *client.Job) int {
	code := exitcode.OK
	for _, reason := range j.Verdict.Reasons {
		if code == exitcode.OK || code == exitcode.Interrupted {
			code = cmp.Or(exitCodeOf(j, reason.Code), code)
		}
	}
	if code != exitcode.Fatal && SettingsDiffer(j) {
		return exitcode.Differs
	}
	return code
}

func exitCodeOf(j *client.Job, code fsm.Doubt) int {
	w := cmp.Or(j.Watch, &client.Watch{})
	kept := code == fsm.DoubtKeptByOption || code == fsm.DoubtKeptByPatterns
	switch {
	case code == fsm.DoubtUnchecked && !j.Watching(): // The pass has succeeded.
		return exitcode.OK
	case code == fsm.DoubtNotCompared, kept && !j.Watching():
		return exitcode.OK // The job's options ask for that. For a watching job, 0 means "in sync".
	case code == fsm.DoubtDifferences, code == fsm.DoubtConflicts, code == fsm.DoubtTooNew, code == fsm.DoubtUndeleted,
		code == fsm.DoubtUndecided, code == fsm.DoubtUsers, kept:
		return exitcode.Differs
	case code == fsm.DoubtCheckFailed:
		return exitcode.Failed
	case code == fsm.DoubtUnmoved, code == fsm.DoubtFailed, code == fsm.DoubtStuck, code == fsm.DoubtGap && w.Gap != nil && w.Gap.Failures > 0:
		return exitcode.Failed
	case j.Watching() && j.State != fsm.Paused:
		return exitcode.Interrupted
	}
	return exitcode.Fatal
}

// SettingsDiffer reports whether j is a verify job that found a bucket setting that differs.
func SettingsDiffer(j *client.Job) bool {
	return j.Buckets != nil && j.Buckets.Differing > 0 || j.Bucket != nil && j.Bucket.HasSetting(fsm.OutcomeDiffers)
}
