package render

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/internal/leaf/tally"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// result is the outcome of a pass in one clause.
type result struct {
	kind resultKind
	text string
}

// resultKind is how a result relates to the counts of its pass.
type resultKind int

const (
	notStarted resultKind = iota // the text is a whole sentence
	unfinished                   // the text is a predicate of the pass, such as "is running"
	paused                       // like unfinished, but a brief report gives the cause instead
	counted                      // the counts say everything that the text does
	caveat                       // the text qualifies the counts
	finding                      // the text matters more than the counts
)

// headline summarizes the outcome of the pass in one sentence. Scripts may rely on its words.
func (r *Report) headline() string {
	res := r.result()
	switch res.kind {
	case notStarted:
		return res.text
	case unfinished, paused:
		return fmt.Sprintf("pass %d %s", r.Job.Pass, res.text)
	case caveat:
		return fmt.Sprintf("pass %d finished, but %s", r.Job.Pass, res.text)
	}
	return fmt.Sprintf("pass %d finished, %s", r.Job.Pass, res.text)
}

// printResult begins a brief report with what happened. Its first line is complete in itself.
func (r *Report) printResult(p *Printer) {
	res, counts := r.result(), r.briefLine()
	first, second := res.text, ""
	switch {
	case r.isBriefMatch():
		first = r.briefVerdict()
	case res.kind == paused && counts == "":
		first = r.pauseText()
	case res.kind == paused:
		first = counts + ", but " + r.pauseText()
	case res.kind == unfinished:
		first, second = "the pass "+res.text, counts
	case counts == "":
	case res.kind == counted, r.Step && r.isRoutine():
		first = counts
	case res.kind == caveat:
		first = counts + ", but " + res.text
	default:
		second = counts
	}
	p.Line("%s", first+r.settingsCaveat())
	if second != "" {
		p.Line("%s", second)
	}
}

// pauseCauses holds a short cause for the error classes that usually pause a job.
var pauseCauses = map[string]string{
	string(store.Auth):      "access was denied",
	string(store.Full):      "the destination is full or read-only",
	string(store.Throttled): "requests were throttled for too long",
	fsm.StopAfterClass:      "a stop_after limit was reached",
}

// pauseText says that the job is paused, and why. A local command has no reason in its report,
// because its final error gives that in full.
func (r *Report) pauseText() string {
	j := &r.Job
	text := "the job " + StateSentence(j.State, j.Reason)
	if cause := pauseCauses[j.Class]; cause != "" && j.Reason == "" {
		return cause + ", so " + text
	}
	return text
}

func (r *Report) result() result {
	j := &r.Job
	active := j.State == fsm.Running || j.State == fsm.Pending
	processed := display.Plural(j.Objects.Found, "object", "objects") + " processed"
	switch {
	case j.Pass == 0:
		return result{notStarted, "the first pass has not started"}
	case j.WaitsUntil != nil:
		return result{unfinished, "is " + display.Printable(j.Reason)}
	case active && r.Runner == OtherCommand:
		return result{unfinished, "has not finished, " + processed}
	case active:
		return result{unfinished, "is running, " + processed}
	case j.State == fsm.Paused:
		return result{paused, "is " + StateText(j.State, j.Reason)}
	case j.State == fsm.Canceled:
		return result{unfinished, "was canceled: " + display.Printable(j.Reason)}
	}
	return r.finishedResult()
}

// finishedResult returns the result of a pass that ran to its end.
func (r *Report) finishedResult() result {
	j, c := &r.Job, r.Job.Objects
	switch buckets := r.bucketsResult(); {
	case r.Outrun:
		return result{caveat, "the source changed while it was listed; a later pass catches up"}
	case j.State != fsm.Failed && r.unproven() != "" && r.caveats() == "":
		return result{caveat, r.unproven()}
	case buckets.text != "":
		return buckets
	case reasoncode.IsSourceGone(j.Reason):
		return result{caveat, display.Printable(j.Reason)}
	case job.FoundNothing(j) && c.DeadLinks > 0:
		return result{caveat, "the list has nothing but dead links; check its URLs"}
	case job.FoundNothing(j):
		lacks := "has none of the " + humanize.Comma(c.Vanished) + " objects"
		if c.Vanished == 1 {
			lacks = "does not have the only object"
		}
		return result{caveat, "the source " + lacks + " in the list; check that the list is for this source and has one key per line"}
	case r.EmptyList && j.State != fsm.Failed:
		return result{finding, "nothing to do: the list has no names"}
	case r.Type == fsm.TypeVerify:
		return r.verifyResult()
	case j.Tasks.Failed > 0:
		return result{finding, display.Plural(c.Failed, "object", "objects") + " failed and " +
			display.Plural(j.Tasks.Failed, "key range was", "key ranges were") + " abandoned"}
	case c.Found == 0:
		return result{finding, "nothing matched: the source has no objects"}
	case c.Failed > 0:
		return result{counted, display.Plural(c.Failed, "object", "objects") + " failed"}
	case j.State == fsm.Failed:
		return result{caveat, display.Printable(j.Reason)}
	}
	return r.succeededResult()
}

// unproven returns the reason for a negative verdict that belongs in the headline, or "". A verify job's
// headline has its findings instead; see printUnprovenCheck.
func (r *Report) unproven() string {
	if d := doubt.Caveat(r.Job.Verdict); d != nil && !r.comparedNothing() {
		return d.Text
	}
	return ""
}

func (r *Report) comparedNothing() bool {
	c := r.Job.Objects
	return r.Type == fsm.TypeVerify && c.Skipped+c.Failed+c.Extra == 0
}

// printUnprovenCheck says why a check that has found no differences proves nothing.
func (r *Report) printUnprovenCheck(p *Printer) {
	if d := doubt.Caveat(r.Job.Verdict); d != nil && r.comparedNothing() {
		p.Line("not proven: %s", DoubtText(d))
	}
}

// verifyResult returns the result of a verify job's finished pass.
func (r *Report) verifyResult() result {
	switch c := r.Job.Objects; {
	case r.Job.Tasks.Failed > 0:
	case c.Failed+c.Extra > 0:
		return result{counted, r.verdict()}
	case c.DeadLinks > 0 && r.Job.State == fsm.Failed:
		return result{caveat, display.Printable(r.Job.Reason) + "; " + r.matchesText()}
	case c.Vanished > 0:
		return result{caveat, r.notFound() + "; " + r.matchesText()}
	}
	return result{finding, r.verdict()}
}

// succeededResult returns the result of a copy or a listing that found objects, and in which nothing failed.
func (r *Report) succeededResult() result {
	switch c := r.Job.Objects; {
	case r.caveats() != "":
		return result{caveat, r.caveats()}
	case r.filteredOwnWork():
	case c.Filtered == c.Found:
		return result{finding, "nothing matched: " + allLeftOut(c.Filtered)}
	case r.Type == fsm.TypeList:
		return result{counted, display.Plural(c.Skipped, "object", "objects") + " listed"}
	case c.Deleted > 0:
		return result{counted, display.Plural(c.Deleted, "object was", "objects were") +
			" deleted at the destination, and every other object is accounted for"}
	case c.Skipped == 1 && c.Skipped+c.Filtered == c.Found:
		return result{counted, "nothing to copy: the object was already at the destination"}
	case c.Skipped+c.Filtered == c.Found:
		return result{counted, "nothing to copy: all " + humanize.Comma(c.Skipped) + " objects were already at the destination"}
	}
	return result{counted, "every object is accounted for"}
}

// filteredOwnWork reports whether objects count as filtered because the job had already handled them,
// and not because of the user's filters.
func (r *Report) filteredOwnWork() bool {
	if r.Summary == nil {
		return false
	}
	return r.Summary.Filtered[record.ReasonSuperseded]+r.Summary.Filtered[record.ReasonAlreadyMoved] > 0
}

func allLeftOut(n int64) string {
	if n == 1 {
		return "the only object was filtered"
	}
	return "all " + humanize.Comma(n) + " objects were filtered"
}

// notFound says how many objects were not found at the source. They do not affect the exit code, so
// the headline must mention them.
func (r *Report) notFound() string {
	c, verb := r.Job.Objects, "were"
	if c.DeadLinks == c.Vanished {
		return "the list has " + display.Plural(c.DeadLinks, "dead link", "dead links") + ", which the job accepts"
	}
	if c.Vanished == 1 {
		verb = "was"
	}
	return fmt.Sprintf("%s of %s %s not found at the source", humanize.Comma(c.Vanished), display.Plural(c.Found, "object", "objects"), verb)
}

// caveats describes why the destination may differ from the source even though no object failed or
// was excluded by a filter. It returns "" if there is no such reason.
func (r *Report) caveats() string {
	var parts []string
	if n := r.Missing.Records; n > 0 {
		parts = append(parts, display.Plural(n, "record is", "records are")+" missing from this report")
	}
	if r.Job.Objects.Vanished > 0 {
		parts = append(parts, r.notFound())
	}
	e := cmp.Or(r.Summary, &audit.Summary{})
	if n := e.Conflicts.Count; n > 0 {
		parts = append(parts, display.Plural(n, "object is", "objects are")+" in conflict: "+audit.ConflictsText)
	}
	if n := e.Newer.Count; n > 0 {
		parts = append(parts, display.Plural(n, "object was", "objects were")+" not overwritten, because the destination has a different, newer version")
	}
	if n := e.Filtered[filter.ReservedKey]; n > 0 {
		parts = append(parts, display.Plural(n, "object was",
			"objects were")+" not copied, because the source has a directory with the same name as the trash or backup directory")
	}
	if n := r.Job.Objects.Deleted; n > 0 && len(parts) > 0 {
		parts = append(parts, display.Plural(n, "object was", "objects were")+" deleted at the destination")
	}
	return strings.Join(parts, "; ")
}

// verdict summarizes the findings of a verify job.
func (r *Report) verdict() string {
	c, all := r.Job.Objects, r.outcomes()
	missing, differ, other := all.Objects(tally.Missing), all.Objects(tally.Different), all.Objects(tally.Failed)
	if c.Found == 0 && c.Extra == 0 && r.Job.Tasks.Failed == 0 {
		return "nothing matched: the source has no objects"
	}
	if missing+differ+other+c.Extra+r.Job.Tasks.Failed == 0 {
		if c.Filtered == c.Found {
			return "nothing was verified: " + allLeftOut(c.Filtered)
		}
		lead := "no differences: "
		if c.Vanished > 0 {
			lead = "but " + r.notFound() + "; "
		}
		return lead + r.matchesText()
	}
	ranges := "key ranges abandoned"
	if r.Job.Tasks.Failed == 1 {
		ranges = "key range abandoned"
	}
	return NonZero(Count{missing, "missing at the destination"}, Count{differ, "different"},
		Count{c.Extra, "only at the destination"}, Count{other, "not verified because of errors"},
		Count{c.Vanished, "not found at the source"}, Count{r.Job.Tasks.Failed, ranges})
}

// matchesText describes the objects that a verify job found equal.
func (r *Report) matchesText() string {
	text := display.Plural(r.Job.Objects.Skipped, "object is", "objects are") + " at the destination" + r.comparedText()
	if v := r.Job.Versions; v != nil && v.Markers > 0 {
		text += "; the number includes keys whose latest version is a delete marker"
	}
	return text
}
