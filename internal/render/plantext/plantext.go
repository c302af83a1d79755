// Package plantext formats dry runs and forecasts as text. It is separate from package render
// because `brigade ctl` must not link the planner.
package plantext

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/plan"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/render"
)

// PrintDryRun prints the result of a dry run of a job of the given type.
func PrintDryRun(out *render.Printer, p *plan.DryRun, kind string) error {
	verb := map[string]string{
		fsm.TypeCopy: "would be copied", fsm.TypeVerify: "would be reported as different or read for comparison", fsm.TypeList: "would be listed",
	}[kind]
	out.Heading(p.ID, "dry run, nothing was written")
	printResumed(out, p.Resumes)
	printBuckets(out, &p.BucketPlan, kind, false, nil)
	if out.Brief && p.Objects.Copy == 0 {
		out.Line("nothing %s", verb)
	} else {
		out.Line("%s, %s %s", display.Plural(p.Objects.Copy, "object", "objects"), display.Bytes(p.Bytes.Copy), verb)
	}
	printPlanned(out, p.First, p.Objects.Copy)
	if n := p.Objects.Refused; n > 0 {
		out.Line("%s would be rejected", display.Plural(n, "object", "objects"))
		printPlanned(out, p.Refused, n)
	}
	others := out.Counts(render.Count{N: p.Objects.Skip, What: "skipped"}, render.Count{N: p.Objects.Filter, What: "filtered"},
		render.Count{N: p.Objects.Extra, What: "only at the destination"})
	if kind != fsm.TypeList && others != "" {
		out.Line("%s", others)
	}
	render.PrintListLines(out, p.List)
	for _, pattern := range audit.AbridgeUnmatched(p.Unmatched) {
		out.Line("pattern matched no keys: %s", display.Printable(pattern))
	}
	if n := p.Objects.Missing; n > 0 {
		out.Line("%s in the list but not at the source", display.Plural(n, "of the filtered objects is", "of the filtered objects are"))
	}
	if n := p.Objects.Newer; n > 0 {
		out.Line("%s of the filtered objects would be left unchanged, because the destination has a different, newer version", humanize.Comma(n))
	}
	if n := p.Objects.Reserved; n > 0 {
		out.Line("%s of the filtered objects would be written into the trash or backup directory; choose a different "+
			"directory to copy them", humanize.Comma(n))
	}
	printHistories(out, &p.BucketPlan, kind)
	printOmissions(out, &p.Omissions)
	printDeletions(out, &p.Delete, false)
	printMoves(out, &p.Move, &p.Omissions)
	if n := p.Objects.Saved; n > 0 {
		out.Line("%s would be backed up before being overwritten or deleted", display.Plural(n, "object", "objects"))
	}
	printBucketProblems(out, &p.BucketPlan)
	return out.Err
}

// printMoves prints what a move would delete from the source.
func printMoves(out *render.Printer, m *plan.Moves, o *plan.Omissions) {
	if m.Objects > 0 {
		out.Line("%s, %s would be deleted from the source, except those whose copies lack a property or cannot be proven",
			display.Plural(m.Objects, "object", "objects"), display.Bytes(m.Bytes))
		render.PrintNoSpaceFreed(out, o.LeftBehind)
	}
	if m.Kept > 0 {
		out.Line("%s would be copied, but stay at the source", display.Plural(m.Kept, "object", "objects"))
		for _, k := range m.FirstKept {
			out.Line("  %s  %s", display.Printable(k.Key), display.Printable(k.Reason))
		}
		printOmitted(out, m.Kept, len(m.FirstKept))
	}
}

// printPlanned prints the given keys, followed by the number of keys that were omitted.
func printPlanned(out *render.Printer, first []plan.Key, total int64) {
	for _, k := range first {
		out.Line("  %s  %s  %s", display.Printable(k.Key), display.Bytes(k.Size), display.Printable(k.Reason))
	}
	printOmitted(out, total, len(first))
}

// printOmitted ends a list of examples with the number of other keys. It prints nothing if there are
// no examples, because -v has then listed every key.
func printOmitted(out *render.Printer, total int64, shown int) {
	if rest := total - int64(shown); shown > 0 && rest > 0 {
		out.Line("  … and %s more%s", humanize.Comma(rest),
			out.FlagAdvice("; -n -v lists them all"))
	}
}

// colonBefore returns the colon that introduces a list of n examples.
func colonBefore(n int) string {
	if n == 0 {
		return ""
	}
	return ":"
}

func printResumed(out *render.Printer, r *plan.ResumedPass) {
	if r == nil {
		return
	}
	out.Line("the real run will resume pass %d without listing its keys again, so it may differ from the new pass shown here",
		r.Pass)
	if r.ToDelete > 0 {
		out.Line("pass %d has already selected %s for deletion; use --restart to discard that selection",
			r.Pass, display.Plural(r.ToDelete, "object", "objects"))
	}
}

// exceedsLimit reports whether the reason why a pass would delete nothing is a deletion limit.
func exceedsLimit(refusal string) bool { return strings.Contains(refusal, "delete.max") }

func needsApproval(refusal string) string {
	return "would be deleted only with your approval (" + refusal + ")"
}

func printDeletions(out *render.Printer, d *plan.Deletions, asks bool) {
	if d.IsZero() {
		return
	}
	verdict := "would be deleted"
	if d.Refused != "" {
		verdict = "selected for deletion, but the pass would delete nothing (" + d.Refused + ")"
	}
	if asks && exceedsLimit(d.Refused) {
		verdict = needsApproval(d.Refused)
	}
	if d.Uncertain != "" {
		verdict = "may be deleted by the resumed pass, although a new pass would delete nothing (" + d.Uncertain + ")"
	}
	if d.Objects > 0 || d.Refused != "" {
		out.Line("%s, %s %s%s", display.Plural(d.Objects, "object", "objects"), display.Bytes(d.Bytes), verdict, colonBefore(len(d.First)))
	}
	for _, k := range d.First {
		out.Line("  %s", display.Printable(k.Key))
	}
	printOmitted(out, d.Objects, len(d.First))
	if d.Refused != "" && d.Blocked() > 0 {
		out.Line("%s would fail, because a file or directory that is in the way would not be deleted", display.Plural(d.Blocked(), "copy", "copies"))
	}
	if d.Kept > 0 {
		out.Line("%s would be kept although missing from the source%s", display.Plural(d.Kept, "object", "objects"), colonBefore(len(d.FirstKept)))
	}
	for _, k := range d.FirstKept {
		out.Line("  %s  %s", display.Printable(k.Key), display.Printable(k.Reason))
	}
	printOmitted(out, d.Kept, len(d.FirstKept))
}

func printOmissions(p *render.Printer, o *plan.Omissions) {
	render.PrintSkippedKinds(p, o.Symlinks, o.EmptyDirs > 0)
	render.PrintLeftovers(p, o.Leftovers)
	if len(o.Lost) > 0 && o.Sampled() {
		p.Line("  of the objects to copy, only a sample of %s was examined", humanize.Comma(o.Inspected))
	}
}

// notableState is the size of a job's state, in bytes, that is worth a line before each run.
const notableState = 100 << 20

// notableSeconds is the estimated duration from which a brief forecast states its bandwidth.
const notableSeconds = 60

// Forecast adds text output to plan.Forecast. Both types marshal to the same JSON.
type Forecast struct {
	*plan.Forecast
	// AsksToDelete is set if the run will ask the user to approve deletions that exceed the limits.
	AsksToDelete bool `json:"-"`
	// PrecedesRun is set if the command may then carry out the plan.
	PrecedesRun bool `json:"-"`
	// Unlisted is set if the forecast has no figures, because plan.Survey.Unlisted was set.
	Unlisted bool `json:"-"`
	// Steps holds the lines that the command prints next. A brief forecast does not repeat them.
	Steps []string `json:"-"`
}

// Format returns a forecast as text, without advice on command-line flags.
func Format(f *plan.Forecast) string {
	var text strings.Builder
	_ = (&Forecast{Forecast: f}).Print(&render.Printer{W: &text, NoFlags: true}) // Writes to a strings.Builder cannot fail.
	return text.String()
}

// Print writes the forecast as text.
func (f *Forecast) Print(p *render.Printer) error {
	if f.PrecedesRun {
		p.Heading(f.ID, "plan for this run")
	} else {
		p.Heading(f.ID, "plan only, nothing was written")
	}
	if f.Unlisted {
		p.Line("objects are not listed for the plan while writes are stopped; --dry-run lists them")
		printOmissions(p, &f.Omissions)
		printBucketProblems(p, &f.BucketPlan)
		return p.Err
	}
	if f.Partial {
		p.Line("partial plan: the figures cover only the objects that were examined in time")
	}
	printBuckets(p, &f.BucketPlan, f.Type, f.AsksToDelete, f.Steps)
	f.printAmounts(p)
	printUnreadable(p, &f.Unreadable)
	printHistories(p, &f.BucketPlan, f.Type)
	printDeletions(p, &f.Delete, f.AsksToDelete)
	printMoves(p, &f.Move, &f.Omissions)
	printOmissions(p, &f.Omissions)
	f.printSizes(p)
	if f.SameNames.Count > 0 {
		p.Line("%s only in case; a case-insensitive destination keeps only one name from each line:", display.Plural(f.SameNames.Count, "name differs", "names differ"))
		for _, names := range f.SameNames.First {
			p.Line("  %s", display.Printable(strings.Join(names, "  ")))
		}
	}
	if !p.Brief || !f.PrecedesRun && f.Requests.List+f.Requests.Read+f.Requests.Write > 0 {
		p.Line("requests: about %s list, %s read, %s write", humanize.Comma(f.Requests.List), humanize.Comma(f.Requests.Read), humanize.Comma(f.Requests.Write))
	}
	f.printDuration(p)
	if !f.PrecedesRun && !p.Brief || f.StateBytes >= notableState {
		p.Line("state: about %s of disk space on this machine, or on each node", display.Bytes(f.StateBytes))
	}
	if c := f.Cost; c != nil {
		p.Line("cost: %.2f %s one-time (source requests %.2f, destination requests %.2f, traffic %.2f, retrieval %.2f, archive restores %.2f), "+
			"plus %.2f %s per month for storage",
			c.Once, c.Currency, c.SourceRequests, c.DestinationRequests, c.Traffic, c.Retrieval, c.Restore, c.Month, c.Currency)
		if origin := strings.Trim(c.Reference+", "+c.Date, ", "); origin != "" {
			p.Line("prices: %s", origin)
		}
	}
	printBucketProblems(p, &f.BucketPlan)
	f.printGuards(p)
	return p.Err
}

// printUnreadable names the entries of a list that the source does not deliver.
func printUnreadable(p *render.Printer, u *plan.Unreadable) {
	if u.Objects == 0 {
		return
	}
	p.Line("%s in the list cannot be read:", display.Plural(u.Objects, "object", "objects"))
	for _, e := range u.First {
		p.Line("  %s  %s", display.Printable(cmp.Or(e.URL, e.Key)), display.Printable(e.Reason))
	}
	if rest := u.Objects - int64(len(u.First)); rest > 0 {
		p.Line("  … and %s more", humanize.Comma(rest))
	}
}

// printGuards prints the reasons why the job would not reach its goal, each with its remedy.
func (f *Forecast) printGuards(p *render.Printer) {
	if len(f.Guards) > 0 {
		p.Line("what would stop the job:")
	}
	for _, g := range f.Guards {
		p.Line("  %s", display.Printable(g.Text))
		if g.Remedy != "" {
			p.Line("    %s", display.Printable(g.Remedy))
		}
	}
}

// printAmounts prints the number of objects for each outcome, and the reasons.
func (f *Forecast) printAmounts(p *render.Printer) {
	total := display.Plural(f.Objects, "object", "objects") + " at the source, " + display.Bytes(f.Bytes)
	p.Detail("%s", total)
	var counts []render.Count
	for _, row := range []struct {
		name string
		plan.Amount
	}{
		{f.Verb(), f.Copy}, {"skipped (already there)", f.Skip}, {"filtered", f.LeftOut}, {"rejected", f.Refused},
		{"unreadable", f.Unreadable.Amount}, {"archived", f.Archived}, {"only at the destination", f.Extra},
	} {
		if row.Objects > 0 || row.name == f.Verb() {
			p.Detail("  %-24s %12s  %s", row.name, humanize.Comma(row.Objects), display.Bytes(row.Bytes))
		}
		counts = append(counts, render.Count{N: row.Objects, What: row.name})
	}
	reasons := slices.Sorted(maps.Keys(f.Why))
	if p.Brief {
		counts[0].What = "would be " + f.Verb() + " (" + display.Bytes(f.Copy.Bytes) + ")"
		if f.Type == fsm.TypeCopy && f.Overwrite > 0 {
			counts[0].What += " and replace " + humanize.Comma(f.Overwrite)
		}
		p.Line("%s", strings.TrimSuffix(total+": "+p.Counts(counts...), ": "))
		reasons = slices.DeleteFunc(reasons, func(why string) bool { return f.CopyReasons[why] })
	}
	if len(reasons) > 0 {
		p.Line("reasons:")
	}
	for _, why := range reasons {
		p.Line("  %12s  %s", humanize.Comma(f.Why[why]), display.Printable(why))
	}
}

// printDuration prints the estimated duration and the assumptions behind it.
func (f *Forecast) printDuration(p *render.Printer) {
	m, short := f.Measured, p.Brief && f.Seconds < notableSeconds
	if short && f.PrecedesRun {
		return
	}
	p.Line("duration: about %s or longer on one machine like this one; bottleneck: %s",
		time.Duration(f.Seconds)*time.Second, cmp.Or(f.BoundBy, "latency"))
	if short {
		return
	}
	p.Detail("  measured latency: %.1f ms at the source, %.1f ms at the destination", m.SourceLatency*1000, m.DestinationLatency*1000)
	if m.Listing > 0 {
		p.Detail("  measured listing speed: %s entries per second", humanize.Comma(int64(float64(f.Objects+f.Extra.Objects)/m.Listing)))
	}
	if m.DestinationCall > 0 && f.Type == fsm.TypeCopy && f.Copy.Objects > 0 {
		p.Detail("  writes to the file system are estimated from its latency; slow flushes take longer")
	}
	switch {
	case m.ReadRate > 0:
		p.Line("  measured source throughput: %s/s; the destination was not measured%s", display.Bytes(m.ReadRate),
			p.FlagAdvice(", so use --rate if it is slower"))
	case f.Rate > 0:
		p.Line("  assumed bandwidth: %s/s", display.Bytes(f.Rate))
	case f.Traffic > 0:
		p.Line("  bandwidth was not measured; if it is below %s/s, the job will take longer%s", display.Bytes(f.Traffic/f.Seconds),
			p.FlagAdvice(" (use --rate)"))
	case f.Type == fsm.TypeCopy && f.Copy.Bytes > 0:
		p.Line("  objects are copied server-side; the store's copy time is not included")
	}
	p.Detail("  assumed concurrency: up to %d, with %s of buffers%s", f.Concurrency, display.Bytes(f.Memory),
		p.FlagAdvice("; use --concurrency if a store cannot handle that many requests"))
}

// printSizes prints a histogram of the sizes of the objects that would be copied.
func (f *Forecast) printSizes(p *render.Printer) {
	const widest = 40
	if f.Copy.Objects == 0 || p.Brief {
		return
	}
	p.Line("object sizes (%s):", f.Verb())
	for _, s := range f.Sizes {
		if s.Objects == 0 {
			continue
		}
		name := "under " + display.Bytes(s.Below)
		switch s.Below {
		case 0:
			name = "larger"
		case 1:
			name = "empty"
		}
		p.Line("  %-16s %12s  %s", name, humanize.Comma(s.Objects), strings.Repeat("#", int(max(1, s.Objects*widest/f.Copy.Objects))))
	}
}
