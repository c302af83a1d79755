package localcmd

import (
	"fmt"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/render"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// ending holds the decisions about a pass that has ended. They are taken before anything is printed.
type ending struct {
	remedy          string   // the advice for the state in which the pass has left the job; "" if there is none
	withheld        string   // with --quiet, the line that replaces the report; "" to print the report
	warnings        []string // with --json, the lines that precede the report
	noneIncluded    bool     // no key matched the include patterns
	namesLeftOut    int64    // the number of names in --files-from that were not found, or are skipped links
	hintsAtFailures bool     // the commands that show the failures follow the report
	// unmatchedWildcard is the source as it was typed, if it has a wildcard without a match. Otherwise it is "".
	unmatchedWildcard string

	obstacles      string        // the advice to follow before a migration's last pass; "" if there is none
	outlook        *client.Final // the findings about a migration's last pass; nil if there are none
	policyWithheld bool          // a migration left out a public policy because of retained data

	fatal         error  // ends the run after the report; if it is nil, the fields below apply
	retryQuestion string // asks whether to retry; "" if the user is not asked
	outrun        bool   // the pass failed only because the source of a migration is still in use
	ignoresExtras bool   // --one-way has turned differences into a success
	code          int    // the exit code, unless the pass is retried
}

// decideEnding has no effects: it neither prints, asks nor changes the flags.
func (c *console) decideEnding(result *localrun.Result, r *render.Report) ending {
	j, f, code := result.Job, c.flags, jobstatus.ExitCode(&r.Job)
	e := ending{
		remedy: c.passRemedy(result), noneIncluded: r.NoneIncluded(),
		namesLeftOut: f.NamesLeftOut(result.NonObjects(), r.Summary.Filtered[store.ReasonSymlink]),
		obstacles:    c.remedyText(result.Obstacles), outlook: result.Final,
		policyWithheld: leftbehind.HasCause(result.Leftovers, leftbehind.CauseCoversRetained),
		fatal:          fatalError(j, r), outrun: r.Outrun && code == exitcode.Failed, ignoresExtras: f.ignoresExtras(code, j),
	}
	e.code = f.passExitCode(code, j, e.namesLeftOut)
	c.noteHeldDeletions(&e, result)
	c.noteProtected(&e, result)
	c.noteUnmatchedWildcard(&e, j)
	if !r.Outrun { // Otherwise a later pass is the next step.
		checksCurrent := f.command == checkCommand && !j.IsParent() && r.Job.Versions == nil
		repairable := checksCurrent && job.Repairable(j) == j.Counts.Failed+j.TasksLost
		e.hintsAtFailures = !r.Brief || !repairable // The repair is the better next step.
		e.retryQuestion = c.retryQuestion(result)
	}
	return e
}

// passRemedy returns the advice for the state in which a pass has left the job, or "".
func (c *console) passRemedy(result *localrun.Result) string {
	if commands := result.MovedReleases(); commands != nil && result.Job.Counts.Failed > 0 && c.flags.migration.final {
		const text = "objects that were moved to the destination are in the way; if those only copies may be replaced"
		return render.RemedyText(&client.Remedy{Text: text, Commands: commands}) + "\nthen run " + c.commandSetting()
	}
	return c.remedyText(result.Remedy)
}

// fatalError returns the error for a job that is paused or has lost some of its records, or nil.
func fatalError(j *fsm.Job, r *render.Report) error {
	switch {
	case j.State == fsm.Paused:
		const format = "%s is paused: %s; its state is saved, so run the same command to resume"
		return exitcode.FatalError(fmt.Errorf(format, j.ID, display.Printable(fsm.DisplayReason(j.Reason))))
	case r.Missing.Records > 0:
		const format = "the report is incomplete: %s missing%s; run the same command again to get a complete report"
		records := display.Plural(r.Missing.Records, "record is", "records are")
		return exitcode.FatalError(fmt.Errorf(format, records, audit.MissingKeysText(r.Missing.Ranges)))
	}
	return nil
}

// retryQuestion returns the question whether to retry failures. It returns "" if a retry cannot help
// or the user cannot be prompted.
func (c *console) retryQuestion(result *localrun.Result) string {
	j := result.Job
	invalid := j.Classes[fsm.InvalidLineClass]
	failed := j.State == fsm.Failed && !j.FoundNothing() && j.Counts.Failed+j.TasksLost > invalid
	copiesOnce := j.Type == fsm.TypeCopy && !j.Watching()
	if !failed || !copiesOnce || !c.canAsk() {
		return ""
	}
	if result.RetriesWithPass() {
		return "The source may have changed while it was listed. Run another pass?"
	}
	permanent := j.TasksLost == 0 && j.Classes[string(store.Permanent)]+invalid == j.Counts.Failed
	if permanent && c.flags.command != importCommand { // The replacement for ossimport's import.sh always asks.
		return ""
	}
	what := display.Plural(j.Counts.Failed, "failed object", "failed objects")
	if j.Counts.Failed == 0 {
		what = display.Plural(j.TasksLost, "abandoned key range", "abandoned key ranges")
	}
	return "Retry the " + what + "?"
}
