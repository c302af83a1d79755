package page

import (
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

// maxExtraPages limits the pages of a check's report in which a page looks for destination-only objects.
const maxExtraPages = 3

// remedyAfterCutover is the remedy for missing and different objects at a protected destination.
//
//nolint:lll // Each message must be one literal, which is the key of its translation.
var remedyAfterCutover = say("If applications have changed or deleted these objects at the destination, nothing is wrong, and you can remove the check. Otherwise run a pass, which copies what is missing and keeps what applications have written.")

// findingProblems returns what a check has found since a job's latest pass, except for the missing and
// different objects that the verdict counts.
func findingProblems(j *client.Job) (all []problem) {
	f := j.Findings
	if f == nil {
		return nil
	}
	if f.Wrong > 0 && j.Verdict.Find(fsm.DoubtDifferences) == nil {
		p := problem{
			Title:   counted(f.Wrong, "A check has found %s missing or different object", "A check has found %s missing or different objects"),
			Subject: f.Check, Remedy: say("Run another pass, which copies those objects again."), Link: "check", Other: "run",
		}
		if j.Protected {
			p.Remedy = remedyAfterCutover
		}
		all = append(all, p)
	}
	if f.Extra > 0 {
		p := extraProblem(f.Extra)
		p.Subject, p.Link = f.Check, "check"
		all = append(all, p)
	}
	return all
}

// extraProblem returns the problem for n objects that a check has found only at the destination.
func extraProblem(n int64) problem {
	return problem{
		Title:  counted(n, "%s object exists only at the destination", "%s objects exist only at the destination"),
		Remedy: say("A repair deletes nothing. If such objects do not belong there, delete them and verify again. Remove the check once you have dealt with its findings."),
	}
}

// lateWriteProblems returns a problem if the source was written to after it was safe to switch.
func lateWriteProblems(j *client.Job) []problem {
	if !jobstatus.HasLateWrites(j) {
		return nil
	}
	p := problem{
		Title: say("Late writes"), Link: "late-writes", Other: "run",
		Remedy: say("Make sure that nothing writes to the source, then run a pass. This warning ends when a pass finds nothing to copy."),
	}
	if d := migration.Guide(j, 0).LateCopies; d != nil {
		p.Cause, p.Message = d.Text, d.Message
	}
	return []problem{p}
}

// reviewGuidance explains the health jobstatus.NeedsReview.
func reviewGuidance(j *client.Job) guidance {
	if !jobstatus.IsDisputed(j) {
		return guidance{say("The cutover is complete, but the source was written to after it was safe to switch."), "late-writes", true}
	}
	return guidance{counted(j.Findings.Wrong,
		"A check has found %s missing or different object since the last pass. Applications may have caused this.",
		"A check has found %s missing or different objects since the last pass. Applications may have caused this."), "check", true}
}

// addCheckProblems adds what a verify job's own document lacks: the names of the objects that only the
// destination has, and the remedy after a cutover. The page is useful without them, so errors are ignored.
//
//nolint:lll // Each message must be one literal, which is the key of its translation.
func (d *jobDetail) addCheckProblems(p *Page, r *http.Request, who *visitor) {
	if d.Status.Health != jobstatus.Differs {
		return
	}
	var origin client.Job
	if d.DerivedFrom != "" && !d.IsCutoverCheck() {
		_ = p.get(r, who, jobPath(d.DerivedFrom), &origin)
	}
	switch {
	case d.FailedBy["missing"]+d.FailedBy["differs"] == 0, d.Repair != nil:
	case hasPassedSince(&origin, d.FinishedAt):
		d.Problems = append(d.Problems, problem{
			Title: say("The job has run a pass since this check"), Link: "verify-origin", Other: "remove",
			Remedy: say("That pass may have resolved the differences. Verify again to be sure, and remove this check."),
		})
	case origin.Protected:
		d.Problems = append(d.Problems, problem{
			Title: say("The destination has been cut over"), Link: "run-origin", Other: "remove", Remedy: remedyAfterCutover,
		})
	}
	if d.Objects.Extra == 0 {
		return
	}
	extra := extraProblem(d.Objects.Extra)
	extra.Names, extra.Link, extra.Other = readExtraKeys(p, r, who, d.Job), "records", "remove"
	extra.Unnamed = max(0, d.Objects.Extra-int64(len(extra.Names)))
	if origin.Protected {
		extra.Remedy = say("Applications may have written such objects since the cutover. Delete only those that do not belong there, and remove the check once you have dealt with its findings.")
	}
	// Without failed objects, the verdict only repeats this number.
	d.Problems = slices.DeleteFunc(d.Problems, func(p problem) bool { return p.Doubt == fsm.DoubtDifferences })
	d.Problems = append(d.Problems, extra)
}

// hasPassedSince reports whether the last successful pass of j began after the given time, which may be nil.
func hasPassedSince(j *client.Job, at *time.Time) bool {
	if j.Verdict == nil || at == nil {
		return false
	}
	return j.Verdict.ComparedAt != nil && j.Verdict.ComparedAt.After(*at)
}

// readExtraKeys returns the first keys that a verify job has found only at the destination.
func readExtraKeys(p *Page, r *http.Request, who *visitor, check *client.Job) (keys []string) {
	wanted, from := int(min(check.Objects.Extra, maxExampleKeys)), ""
	for range maxExtraPages {
		var page client.Totals
		if p.get(r, who, jobPath(check.ID)+"/report?continue="+url.QueryEscape(from), &page) != nil {
			break
		}
		for _, key := range page.Evidence.Extra.First {
			keys = append(keys, key.Exact())
		}
		from = page.Continue
		if from == "" || len(keys) >= wanted {
			break
		}
	}
	return keys[:min(len(keys), wanted)]
}
