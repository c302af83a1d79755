package doubt

import (
	"cmp"
	"encoding/json"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
)

// This file words the reasons of a verdict, and the obstacles of a migration.

func canceled(Facts) (text, remedy *message.Message) {
	return message.New("doubt.canceled", "the job was canceled"), message.New("remedy.restart", "restart it from scratch")
}

func paused(Facts) (text, remedy *message.Message) {
	return message.New("doubt.paused", "the job is paused"),
		message.New("remedy.resume", "fix the cause, if there is one, and resume the job")
}

func differences(f Facts) (text, remedy *message.Message) {
	j := f.Job
	if c := j.FailedCheck(); c != nil {
		n := c.Wrong
		if c.Attempt != 0 { // Objects that only the destination has block a cutover, but no other verdict.
			n += c.Extra
		}
		return message.New("doubt.check_differences",
				"a check has found that %s between the source and the destination", differ(n)),
			message.New("remedy.run", "run another pass")
	}
	if j.Watching() {
		return message.New("doubt.verify_differences", "a verify job has found differences at the destination"),
			message.New("remedy.copy_again", "run another pass, which copies those objects again")
	}
	return message.New("doubt.differences", "%s between the source and the destination", differ(j.Differences())),
		message.New("remedy.resolve", "resolve the differences")
}

func passFailed(f Facts) (text, remedy *message.Message) {
	reason := message.Stored(fsm.DisplayReason(f.Job.Reason))
	return cmp.Or(reason, message.New("doubt.incomplete", "the last pass was incomplete")),
		message.New("remedy.fix_and_run", "fix the cause and run another pass")
}

func unfinished(Facts) (text, remedy *message.Message) {
	return message.New("doubt.unfinished", "a full comparison has yet to finish"), message.New("remedy.wait", "wait for it")
}

func outdated(Facts) (text, remedy *message.Message) {
	return message.New("doubt.outdated", "the job, its directories or its remote changed after the last comparison began"),
		message.New("remedy.run", "run another pass")
}

func noEvents(f Facts) (text, remedy *message.Message) {
	if f.Job.Watch.Feed.Incomplete() {
		return message.New("doubt.incomplete_events", "the source sends no events for some changes"),
			message.New("remedy.stop_writes", "stop writes and run a full pass")
	}
	return message.New("doubt.no_events", "the job receives no events from its source"),
		message.New("remedy.events", "set up events, or stop writes and run a full pass")
}

func gap(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.gap", "changes may have been missed: %s", message.Stored(f.Job.Watch.Gap.Reason)),
		message.New("remedy.wait_for_pass", "wait for the next full pass")
}

func stuck(f Facts) (text, remedy *message.Message) {
	return cmp.Or(message.Stored(f.Job.Watch.Queue.Problem), message.New("doubt.stuck", "some changes are failing or held")),
		fixCause
}

func pending(f Facts) (text, remedy *message.Message) {
	problem := message.Stored(f.Job.Watch.Queue.Problem)
	return cmp.Or(problem, message.New("doubt.pending", "some changes have not been applied yet")),
		message.New("remedy.wait_or_fix", "wait, or fix the cause")
}

func conflicts(f Facts) (text, remedy *message.Message) {
	j := f.Job
	return message.New("doubt.conflicts",
			"%s from the source, but applications may have written or deleted them", differ(differing(j).Conflicts)),
		conflictRemedy(j)
}

func keptByOption(f Facts) (text, remedy *message.Message) {
	j := f.Job
	text = message.New("doubt.kept_by_option",
		"%s from the source, but update or compare: missing does not allow overwriting", differ(differing(j).Kept))
	remedy = message.New("remedy.make_equal", "turn that option off, or make both sides equal and run another pass")
	if j.Limits.Delete.Apply && consultsDialects(j) { // One counter holds both kinds of objects.
		return message.New("doubt.or_patterns", "%s, or the patterns may be meant to keep them", text),
			message.New("remedy.also_undeleted", "%s; for objects that were not deleted, %s", remedy, chooseDialect)
	}
	return text, remedy
}

func keptByPatterns(f Facts) (text, remedy *message.Message) {
	j := f.Job
	text = message.New("doubt.kept_by_patterns", "%s not deleted, because the patterns have more than one possible meaning",
		message.Count(display.Plural(differing(j).Kept, "object was", "objects were")))
	if consultsDialects(j) {
		return text, message.Join(chooseDialect, makeRelative)
	}
	return text, makeRelative
}

func moving(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.moving", "%s not deleted, because a move to the destination was at work",
			message.Count(display.Plural(f.Job.Counts.Withheld, "object was", "objects were"))),
		message.New("remedy.after_move", "run another pass when the move has ended")
}

func contested(f Facts) (text, remedy *message.Message) {
	j := f.Job
	cause, remedy := explainContender(j.Contender)
	return message.New("doubt.contested", "%s not deleted, because %s",
			message.Count(display.Plural(j.Contested(), "object was", "objects were")), cause),
		message.New("remedy.or_delete", "%s; or delete what the report lists yourself", remedy)
}

func unmoved(f Facts) (text, remedy *message.Message) {
	remedy = message.New("remedy.see_report", "see the reasons in the report, and run another pass")
	if consultsDialects(f.Job) {
		remedy = message.New("remedy.also_kept", "%s; if another tool would keep them, %s", remedy, chooseDialect)
	}
	return message.New("doubt.unmoved", "some of the selected objects were not moved"), remedy
}

func notCompared(Facts) (text, remedy *message.Message) {
	return message.New("doubt.not_compared",
			"compare: missing did not compare the objects that were already at the destination"),
		message.New("remedy.verify", "verify the job")
}

func tooNew(Facts) (text, remedy *message.Message) {
	return message.New("doubt.too_new", "an age filter may have left out the last changes"),
		message.New("remedy.option_off", "turn that option off")
}

func undecided(Facts) (text, remedy *message.Message) {
	return message.New("doubt.undecided", "a destination bucket lacks its policy, or a change to its settings"),
		message.New("remedy.choose_policy", "decide which settings it should get")
}

func undeleted(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.undeleted",
			"objects that were deleted at the source may remain, because job %s also covers them", f.Job.Proof.Trial.Job),
		message.New("remedy.remove_job", "remove that job")
}

func unchecked(Facts) (text, remedy *message.Message) {
	return message.New("doubt.unchecked", "the check has yet to finish"), message.New("remedy.wait", "wait for it")
}

func noObjects(f Facts) (text, remedy *message.Message) {
	folder := strings.ToValidUTF8(string(f.Job.Ends.Source.Path), "\uFFFD")
	return message.New("obstacle.no_objects", "no run has found an object in the source folder %s", folder),
		message.New("remedy.check_folder", "check its name, and that it is mounted")
}

func lostACLs(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.lost_acls", "the destination lacks the ACLs of %s, so some users may have lost their access",
			objects(f.Job.LostACLs())),
		message.New("remedy.allow_lost_acls", "if that is acceptable, set migration.allow_lost_acls")
}

func users(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.users", "the users are not ready: %s", message.Stored(f.Job.UsersProblem())),
		fixCause
}

func checkFailed(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.check_failed", "the check could not compare all objects: %s",
			message.Stored(fsm.DisplayReason(f.Job.Check.Reason))),
		fixCause
}

func retryMissed(f Facts) (text, remedy *message.Message) {
	return message.New("doubt.retry_missed", "a retry no longer found %s that had failed, so renamed objects may be missing",
			objects(f.Job.Counts.RetryMissed)),
		message.New("remedy.run", "run another pass")
}

func nothingCompared(Facts) (text, remedy *message.Message) {
	return message.New("doubt.nothing_compared", "the check selected no object at the source and compared nothing"),
		message.New("remedy.check_selection", "check the source and the filters")
}

func noDestination(Facts) (text, remedy *message.Message) {
	return message.New("doubt.no_destination", "the check compared nothing, and its destination does not exist"),
		message.New("remedy.check_folder", "check its name, and that it is mounted")
}

func nothingSelected(Facts) (text, remedy *message.Message) {
	return message.New("doubt.nothing_selected", "the filters have left out every object of the source"),
		message.New("remedy.check_selection", "check the source and the filters")
}

func noLeader(Facts) (text, remedy *message.Message) {
	d := client.NoLeader()
	return d.Message, d.RemedyMessage
}

// denied takes the request from Facts.Detail.
func denied(f Facts) (text, remedy *message.Message) {
	return message.New("obstacle.denied", "the last pass may lack a permission: %s", message.Stored(f.Detail)),
		message.New("remedy.allow_request", "allow that request")
}

func emptied(Facts) (text, remedy *message.Message) {
	return message.New("obstacle.emptied", "deletions are on hold, because the source or one of its buckets is now empty"),
		message.New("remedy.allow_empty", "if that is right, set delete.allow_empty")
}

func erased(Facts) (text, remedy *message.Message) {
	return message.New("obstacle.erased",
			"objects that were removed at the destination are still current at the source"),
		message.New("remedy.delete_erased",
			"delete the objects that the job's errors name at the source, or upload them there again")
}

func revives(Facts) (text, remedy *message.Message) {
	return message.New("doubt.revives", "going back would bring back buckets or versions that were removed"),
		message.New("remedy.decide_removed", "remove them on both servers, or name their buckets in migration.revive")
}

// differing returns the counts of the objects that a job has kept although they differ.
func differing(j *fsm.Job) fsm.Differing {
	if j.Watching() {
		return j.Watch.Differing
	}
	return fsm.Differing{Conflicts: j.Counts.Conflicts, Kept: j.Counts.Kept}
}

var fixCause = message.New("remedy.fix", "fix the cause")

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
				"before this job runs again, remove job %s and add it again with a schedule, so that it does not watch",
				c.Job)
	case fsm.ContestLacksKeys:
		return message.New("contest.lacks_keys",
				"the records of job %s are incomplete, and it has the same destination", c.Job),
			message.New("remedy.replace_neighbor", "before this job runs again, remove job %s and add it again", c.Job)
	case fsm.ContestExpired:
		return message.New("contest.expired", "job %s had the same destination, and expired without its records", c.Job),
			message.New("remedy.release_neighbor",
				"to let this job delete all objects of job %s, release the destination %s", c.Job, c.Destination)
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
