package render

import (
	"cmp"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/tally"
)

// The limits of a small copy. Above them, the rate and the bottleneck are of interest.
const (
	maxBriefObjects = 10_000
	maxBriefBytes   = 1 << 30
)

// isRoutine reports whether the headline says nothing but that the pass succeeded.
func (r *Report) isRoutine() bool {
	c := r.Job.Objects
	succeeded := r.Job.State == fsm.Succeeded && c.Failed == 0
	hasCaveat := r.caveats()+r.Job.Verdict.Caveat()+r.settingsCaveat() != ""
	return succeeded && c.Found > c.Filtered && !hasCaveat
}

// isBriefMatch reports whether r is the report of a user's check that found no differences.
func (r *Report) isBriefMatch() bool {
	if r.Type != fsm.TypeVerify || r.Step {
		return false
	}
	return r.isRoutine() && r.Job.Objects.Extra == 0
}

// briefVerdict returns the headline for isBriefMatch, which names the methods of comparison.
func (r *Report) briefVerdict() string {
	c := r.compared()
	c.Empty = 0
	var methods []string
	for _, row := range audit.ComparedRows(c) {
		methods = append(methods, row.Name)
	}
	if strings.HasPrefix(r.Verify, conf.SamplePrefix) {
		methods = []string{"listing"} // printSample adds the rest.
	}
	return "no differences: " + display.Plural(r.Job.Objects.Skipped, "object matches", "objects match") +
		" by " + cmp.Or(strings.Join(methods, " or "), "listing")
}

// printBrief prints the parts of printFull that need attention.
func (r *Report) printBrief(p *Printer) {
	c, e := r.Job.Objects, r.Summary
	if c.Copied > maxBriefObjects || r.Job.Bytes.Copied > maxBriefBytes {
		r.printRate(p)
	}
	if !r.Step {
		PrintListLines(p, r.Job.List)
	}
	r.printBriefBuckets(p)
	r.printMissing(p)
	unverified := e.Unchanged.Unverified
	if !r.HashedBefore && c.Moved < c.Copied { // A move proves each copy before it deletes the source.
		unverified += e.Copied - e.Sent
	}
	if unverified > 0 {
		p.Line("%s not confirmed by a checksum; run a check to compare them", display.Plural(unverified, "copy was", "copies were"))
	}
	r.printDenied(p)
	if r.Type == fsm.TypeVerify && !r.Step && !strings.HasPrefix(r.Verify, conf.SamplePrefix) {
		r.printUnread(p)
	}
}

// briefLine returns the rows of the table, the duration and the verification as one line. It returns ""
// if the pass has counted nothing.
func (r *Report) briefLine() string {
	checked, how := min(r.Summary.Sent, r.Job.Objects.Verified), "verified" // The source may have contradicted a copy.
	if r.HashedBefore {
		checked, how = r.Summary.Hashed, "hashed before writing"
	}
	var counts []Count
	for _, row := range r.rows() {
		what := r.color(row)
		switch {
		case row.kind != tally.Copied:
		case checked == 0:
			what += " (" + row.bytesText() + ")"
		case checked < row.objects:
			what += " (" + row.bytesText() + ", " + humanize.Comma(checked) + " " + how + ")"
		default:
			what += " (" + row.bytesText() + ", " + how + ")"
		}
		counts = append(counts, Count{row.objects, what})
	}
	counts = append(counts, Count{r.Job.Objects.Deleted, "deleted"})
	if r.Type == fsm.TypeVerify {
		counts = append(counts, Count{r.Job.Objects.Extra, "only at the destination"})
	}
	line := NonZero(counts...)
	if line == "" {
		return ""
	}
	return line + " in " + display.RoundDuration(r.Run.Elapsed).String()
}

// printBriefBuckets is printBuckets without the routine versions, buckets and settings.
func (r *Report) printBriefBuckets(p *Printer) {
	r = new(*r)
	j := &r.Job
	if v := j.Versions; v != nil && v.Surplus+v.Omitted == 0 {
		j.Versions = nil
	}
	if j.Bucket != nil {
		b := *j.Bucket
		b.Settings = slices.DeleteFunc(slices.Clone(b.Settings), func(s client.BucketSetting) bool {
			return s.Reason == "" && (s.Outcome == fsm.OutcomeSame || s.Outcome == fsm.OutcomeCopied && s.Name != fsm.SettingPolicy)
		})
		j.Bucket = &b
		if len(b.Settings) == 0 && (!b.Created || j.Pass > 1) {
			j.Bucket = nil
		}
	}
	if j.Buckets != nil {
		s := *j.Buckets
		s.Pending = client.BucketNames{} // The leftovers name them.
		if j.Pass > 1 {
			s.Created = 0
		}
		j.Buckets = &s
		if j.State == fsm.Succeeded && s.Created == 0 && s.States[string(fsm.Succeeded)] == s.Total {
			for _, line := range BucketLines(j, r.BucketsHint)[1:] {
				p.Line("%s", line)
			}
			j.Buckets = nil
		}
	}
	r.printBuckets(p)
}

// printBriefFiltered prints the reasons for filtering on one line, unless the job's own patterns
// explain the count in briefLine.
func (r *Report) printBriefFiltered(p *Printer) {
	if r.Type != fsm.TypeVerify && r.isRoutine() && r.filteredByPatterns() == r.Job.Objects.Filtered {
		return
	}
	var counts []Count
	for _, reason := range byCount(r.Summary.Filtered) {
		counts = append(counts, Count{r.Summary.Filtered[reason], display.Printable(reason)})
	}
	p.Line("filtered: %s", p.Counts(counts...))
}

// printBriefLosses prints the kinds of lost metadata on one line, and reports whether it did. It does
// not if the job leaves anything else behind.
func (r *Report) printBriefLosses(p *Printer) bool {
	if len(r.Summary.Lost) == 0 || slices.ContainsFunc(r.Job.Leftovers, func(l client.Leftover) bool { return !leftbehind.CountsLosses(l) }) {
		return false
	}
	var parts []string
	for _, kind := range byCount(r.Summary.Lost) {
		parts = append(parts, lossText(kind)+" ("+display.Plural(r.Summary.Lost[kind], "object", "objects")+")")
	}
	p.Line("not preserved: %s", strings.Join(parts, "; "))
	return true
}
