package jobstatus

import (
	"cmp"
	"encoding/json"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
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
		d.Reasons = append(d.Reasons, client.Doubt{
			Code: code, Text: text.Text, Remedy: remedy.String(), Message: text, RemedyMessage: remedy,
		})
	}
	return d
}

// Location returns the API document for a location.
func Location(l *fsm.Location) client.Location {
	return client.Location{Server: strings.TrimSpace(l.Server), Path: strings.ToValidUTF8(string(l.Path), "\uFFFD"), Machine: l.Machine}
}

func explain(j *fsm.Job, code fsm.Doubt) (text, remedy *message.Message) {
	conflicts, kept := j.Counts.Conflicts, j.Counts.Kept
	if j.Watching() {
		conflicts, kept = j.Watch.Differing.Conflicts, j.Watch.Differing.Kept
	}
	switch code {
	case fsm.DoubtCanceled:
		return message.New("doubt.canceled", "the job was canceled"), message.New("remedy.restart", "restart it from scratch")
	case fsm.DoubtPaused:
		return message.New("doubt.paused", "the job is paused"),
			message.New("remedy.resume", "fix the cause, if there is one, and resume the job")
	case fsm.DoubtDifferences:
		if c := j.FailedCheck(); c != nil {
			return message.New("doubt.check_differences", "a check has found that %s between the source and the destination", differ(c.Wrong+c.Extra)),
				message.New("remedy.run", "run another pass")
		}
		if j.Watching() {
			return message.New("doubt.verify_differences", "a verify job has found differences at the destination"),
				message.New("remedy.copy_again", "run another pass, which copies those objects again")
		}
		return message.New("doubt.differences", "%s between the source and the destination", differ(j.Differences())),
			message.New("remedy.resolve", "resolve the differences")
	case fsm.DoubtFailed:
		return cmp.Or(message.Stored(fsm.DisplayReason(j.Reason)), message.New("doubt.incomplete", "the last pass was incomplete")),
			message.New("remedy.fix_and_run", "fix the cause and run another pass")
	case fsm.DoubtUnfinished:
		return message.New("doubt.unfinished", "a full comparison has yet to finish"), message.New("remedy.wait", "wait for it")
	case fsm.DoubtOutdated:
		return message.New("doubt.outdated", "the job, its directories or its remote changed after the last comparison began"),
			message.New("remedy.run", "run another pass")
	case fsm.DoubtNoEvents:
		if j.Watch.Feed.Incomplete() {
			return message.New("doubt.incomplete_events", "the source sends no events for some changes"),
				message.New("remedy.stop_writes", "stop writes and run a full pass")
		}
		return message.New("doubt.no_events", "the job receives no events from its source"),
			message.New("remedy.events", "set up events, or stop writes and run a full pass")
	case fsm.DoubtGap:
		return message.New("doubt.gap", "changes may have been missed: %s", message.Stored(j.Watch.Gap.Reason)),
			message.New("remedy.wait_for_pass", "wait for the next full pass")
	case fsm.DoubtStuck:
		return cmp.Or(message.Stored(j.Watch.Queue.Problem), message.New("doubt.stuck", "some changes are failing or held")),
			message.New("remedy.fix", "fix the cause")
	case fsm.DoubtPending:
		return cmp.Or(message.Stored(j.Watch.Queue.Problem), message.New("doubt.pending", "some changes have not been applied yet")),
			message.New("remedy.wait_or_fix", "wait, or fix the cause")
	case fsm.DoubtConflicts:
		return message.New("doubt.conflicts",
			"%s from the source, but applications may have written or deleted them", differ(conflicts)), conflictRemedy(j)
	case fsm.DoubtKeptByOption:
		text = message.New("doubt.kept_by_option", "%s from the source, but update or compare: missing does not allow overwriting", differ(kept))
		remedy = message.New("remedy.make_equal", "turn that option off, or make both sides equal and run another pass")
		if j.Limits.Delete.Apply && consultsDialects(j) { // One counter holds both kinds of objects.
			return message.New("doubt.or_patterns", "%s, or the patterns may be meant to keep them", text),
				message.New("remedy.also_undeleted", "%s; for objects that were not deleted, %s", remedy, chooseDialect)
		}
		return text, remedy
	case fsm.DoubtKeptByPatterns:
		text = message.New("doubt.kept_by_patterns", "%s not deleted, because the patterns have more than one possible meaning",
			message.Count(display.Plural(kept, "object was", "objects were")))
		if consultsDialects(j) {
			return text, message.Join(chooseDialect, makeRelative)
		}
		return text, makeRelative
	case fsm.DoubtMoving:
		return message.New("doubt.moving", "%s not deleted, because a move to the destination was at work",
				message.Count(display.Plural(j.Counts.Withheld, "object was", "objects were"))),
			message.New("remedy.after_move", "run another pass when the move has ended")
	case fsm.DoubtContested:
		cause, remedy := explainContender(j.Contender)
		return message.New("doubt.contested", "%s not deleted, because %s",
				message.Count(display.Plural(j.Contested(), "object was", "objects were")), cause),
			message.New("remedy.or_delete", "%s; or delete what the report lists yourself", remedy)
	case fsm.DoubtUnmoved:
		remedy = message.New("remedy.see_report", "see the reasons in the report, and run another pass")
		if consultsDialects(j) {
			remedy = message.New("remedy.also_kept", "%s; if another tool would keep them, %s", remedy, chooseDialect)
		}
		return message.New("doubt.unmoved", "some of the selected objects were not moved"), remedy
	case fsm.DoubtNotCompared:
		return message.New("doubt.not_compared", "compare: missing did not compare the objects that were already at the destination"),
			message.New("remedy.verify", "verify the job")
	case fsm.DoubtTooNew:
		return message.New("doubt.too_new", "an age filter may have left out the last changes"),
			message.New("remedy.option_off", "turn that option off")
	case fsm.DoubtUndecided:
		return message.New("doubt.undecided", "a destination bucket lacks its policy, or a change to its settings"),
			message.New("remedy.choose_policy", "decide which settings it should get")
	case fsm.DoubtUndeleted:
		return message.New("doubt.undeleted",
				"objects that were deleted at the source may remain, because job %s also covers them", j.Proof.Trial.Job),
			message.New("remedy.remove_job", "remove that job")
	case fsm.DoubtUnchecked:
		return message.New("doubt.unchecked", "the check has yet to finish"), message.New("remedy.wait", "wait for it")
	case fsm.DoubtNoObjects:
		return migration.NoObjects(j), message.New("remedy.check_folder", "check its name, and that it is mounted")
	case fsm.DoubtUsers:
		return message.New("doubt.users", "the users are not ready: %s", message.Stored(j.UsersProblem())),
			message.New("remedy.fix", "fix the cause")
	case fsm.DoubtCheckFailed:
		return message.New("doubt.check_failed", "the check could not compare all objects: %s", message.Stored(fsm.DisplayReason(j.Check.Reason))),
			message.New("remedy.fix", "fix the cause")
	}
	return &message.Message{Text: string(code)}, nil
}

// The remedies for the two kinds of vetoes.
var (
	chooseDialect = message.New("remedy.choose_dialect", "choose one meaning with --patterns brigade, rclone or aws")
	makeRelative  = message.New("remedy.make_relative", "write each pattern relative to the source")
)

// consultsDialects reports whether other tools' readings of a job's patterns can veto its deletions.
func consultsDialects(j *fsm.Job) bool {
	var spec fsm.Spec
	_ = json.Unmarshal(j.Spec, &spec) // The state holds only valid specs.
	return len(spec.Filter.TypedRules)+len(spec.Filter.Packed) > 0 && spec.Filter.Patterns == ""
}

func differ(n int64) *message.Message {
	return message.Count(display.Plural(n, "object differs", "objects differ"))
}

// explainContender returns why a job has kept its own copies, and what lets it delete them. c may be nil.
func explainContender(c *fsm.Contender) (cause, remedy *message.Message) {
	if c == nil {
		return message.New("contest.unknown", "the records do not rule out another job's copy"),
			message.New("remedy.run", "run another pass")
	}
	switch c.Cause {
	case fsm.ContestWatching:
		return message.New("contest.watching", "job %s keeps watching its source, and has the same destination", c.Job),
			message.New("remedy.replace_watcher",
				"before this job runs again, remove job %s and add it again with a schedule, so that it does not watch", c.Job)
	case fsm.ContestLacksKeys:
		return message.New("contest.lacks_keys",
				"the records of job %s are incomplete, and it has the same destination", c.Job),
			message.New("remedy.replace_neighbor", "before this job runs again, remove job %s and add it again", c.Job)
	case fsm.ContestExpired:
		return message.New("contest.expired", "job %s had the same destination, and expired without its records", c.Job),
			message.New("remedy.release_neighbor", "to let this job delete all objects of job %s, release the destination %s",
				c.Job, c.Destination)
	default:
		return message.New("contest.unfinished", "job %s has the same destination, and has not finished", c.Job),
			message.New("remedy.after_neighbor", "run another pass when job %s has succeeded", c.Job)
	}
}

// conflictRemedy describes the choice that conflicts leave. Job.Remedy has the commands.
func conflictRemedy(j *fsm.Job) *message.Message {
	switch c := j.Cutover(); {
	case c.Switched != 0:
		return message.New("remedy.review_conflicts", "review the conflicts in the report")
	case c.Stage == fsm.CutoverReady:
		return message.New("remedy.confirm_or_abort",
			"if applications use the destination already, confirm the switch; otherwise abort the cutover and begin again")
	}
	return message.New("remedy.overwrite_conflicts",
		"review the conflicts in the report; they can be overwritten only by giving up what applications have written")
}
