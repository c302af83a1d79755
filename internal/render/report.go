package render

import (
	"cmp"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/browse"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/failure"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/internal/leaf/tally"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// Runner is the process that runs a job, as seen from the command that prints its report.
type Runner int

// The runners.
const (
	ThisCommand  Runner = iota
	OtherCommand        // a command without a node, whose process may have exited
	Cluster
)

// Report holds the data for the summary that is printed at the end of a run.
type Report struct {
	Job         client.Job
	Type        string           // copy, verify or list
	Verify      string           // the job's verify mode; "" means checksum
	Classes     map[string]int64 // number of failed objects by error class
	Run         audit.RunStats
	Span        string // the period that Run covers; "" means "this run"
	Failures    audit.Failures
	Files       audit.FailureFiles
	Summary     *audit.Summary
	Missing     client.Missing // records that could not be read
	Records     string         // the file or command that provides the record of every object
	LossesHint  string         // the file or command that lists metadata that was not preserved
	Unmatched   []string       // patterns that matched no keys
	BucketsHint string         // the command that lists all buckets
	RereadFlag  string         // the flag that makes a verify job read all content; "" means --verify reread
	Repair      []string       // the commands that repair the differences that a verify job found
	// HashedBefore reports that the destination computed checksums before writing, and did not read
	// the data back.
	HashedBefore bool
	Runner       Runner
	Colored      bool
	// Outrun is set if the pass failed only because the source kept changing, and the command expects
	// that. Write then does not present the abandoned ranges as failures.
	Outrun bool
	Brief  bool // see Printer.Brief
	// Step is set if the job is an internal step of a command. A brief report then omits the
	// methods of comparison and the lines of the list.
	Step      bool
	EmptyList bool // the job's key list has no names
	// Replaced is the content of conf.ReplacedDir after the pass, or nil if it has not been counted.
	Replaced      *browse.Usage
	Details       string // the command that prints what a brief report omits; "" for none
	deleteBlocker string // why the selected objects will not be deleted; "" if nothing prevents it
	moves         bool   // the job is a move, so objects that are only at the destination are expected
	overwrites    bool   // the job has move.overwrite
	deletesLater  bool   // the pass failed, and a later one deletes the objects that it has only selected
}

// NewReport returns a report based on a job's committed state.
func NewReport(j *fsm.Job) *Report {
	spec, _ := job.DecodeSpec(j) // an unreadable spec leaves the defaults in effect
	r := &Report{Job: jobstatus.NewJob(j), Type: j.Type, Verify: spec.Verify, Classes: j.Classes, moves: j.Limits.Move}
	r.overwrites = spec.Move.Overwrite
	r.deletesLater = spec.Delete.Mode == conf.DeleteApply && j.State == fsm.Failed
	if spec.Delete.Mode != "" && !j.IsParent() { // The limits apply to each bucket, not to the totals.
		spec.Delete.Mode = conf.DeleteApply // delete.mode plan is checked against the same limits
		planned := *j
		planned.Limits = job.LimitsOf(spec)
		planned.Limits.Delete = planned.Limits.Delete.After(j.Limits.Delete)
		r.deleteBlocker = planned.SparesAll()
	}
	return r
}

// Write prints the report as text.
func (r *Report) Write(w io.Writer) error {
	p := &Printer{W: w, Brief: r.Brief && r.Summary != nil}
	brief := p.Brief
	if brief {
		r.printResult(p)
	} else {
		p.Heading(r.Job.ID, r.headline()+r.settingsCaveat())
	}
	r.printUnprovenCheck(p)
	switch more := r.Job.WorkDone().Objects - r.Job.Objects.Found; {
	case r.Job.State == fsm.Running && r.Job.WaitsUntil == nil && r.Runner != OtherCommand:
		p.Line("running tasks report their results in batches; run %s for live progress", cmdline.New("ctl status", r.Job.ID))
	case r.Job.State == fsm.Canceled && r.Job.Pass > 0:
		p.Line("if the pass was interrupted, it may have processed more objects than this report shows")
	case more > 0:
		p.Line("%s been processed and will be counted when the job resumes", display.Plural(more, "more object has", "more objects have"))
	}
	if brief {
		r.printBrief(p)
	} else {
		r.printFull(p)
	}
	r.printSample(p)
	if !brief || !r.printBriefLosses(p) {
		r.printLosses(p)
		r.printLeftovers(p)
	}
	r.printFiltered(p)
	r.printSkippedKinds(p)
	if len(r.Unmatched) > 0 {
		p.Line("")
	}
	for _, pattern := range audit.AbridgeUnmatched(r.Unmatched) {
		p.Line("pattern matched no keys: %s", display.Printable(pattern))
	}
	r.printKeys(p)
	r.printKept(p)
	r.printMoves(p)
	r.printSaved(p)
	if !r.Outrun {
		r.printFailures(p)
	}
	r.printFiles(p)
	r.printRepair(p)
	return p.Err
}

// printFull prints the sections that printBrief condenses.
func (r *Report) printFull(p *Printer) {
	if r.Job.Objects.Found > 0 || r.Job.Objects.Listed > 0 {
		p.Line("\n%s\n", r.table())
		r.printRate(p)
	}
	if len(r.Job.WorkedBy) > 0 {
		p.Line("nodes: %s", display.Printable(strings.Join(r.Job.WorkerNames(), ", ")))
	}
	PrintListLines(p, r.Job.List)
	r.printBuckets(p)
	r.printMissing(p)
	r.printChecks(p)
	r.printMatches(p)
}

func (r *Report) printRate(p *Printer) {
	p.Line("%s", r.rateLine())
	if b := r.Run.Bottleneck; b != nil {
		p.Line("bottleneck: %s", BottleneckText(b))
	}
}

// PrintListLines describes the lines of a job's list, which may be nil. Comments and headers need
// attention, because the user may have meant them as keys.
func PrintListLines(p *Printer, l *client.ListLines) {
	switch {
	case l == nil:
	case !p.Brief:
		p.Line("the list has %s", ListLinesText(l))
	case l.Keys+l.Blanks < l.Lines:
		p.Line("lines of the list: %s", p.Counts(Count{l.Keys, "read as keys"}, Count{l.Comments, "as comments"},
			Count{l.Headers, "as headers"}, Count{l.Continued, "as parts of quoted cells"}))
	}
}

// table formats the number and size of the objects for each outcome. The rows add up to the objects
// found.
func (r *Report) table() string {
	t := table.NewWriter()
	t.SetStyle(table.StyleLight)
	t.Style().Options = table.OptionsNoBordersAndSeparators
	t.Style().Options.SeparateHeader = true
	t.Style().Options.SeparateFooter = true
	t.Style().Format.Header, t.Style().Format.Footer = text.FormatDefault, text.FormatDefault
	t.SetColumnConfigs([]table.ColumnConfig{
		{Number: 2, Align: text.AlignRight, AlignHeader: text.AlignRight, AlignFooter: text.AlignRight},
		{Number: 3, Align: text.AlignRight, AlignHeader: text.AlignRight, AlignFooter: text.AlignRight},
	})
	t.AppendHeader(table.Row{"outcome", "objects", "bytes"})
	for _, row := range r.rows() {
		if row.objects > 0 || row.always {
			t.AppendRow(table.Row{r.color(row), humanize.Comma(row.objects), row.bytesText()})
		}
	}
	t.AppendFooter(table.Row{"found", humanize.Comma(r.Job.Objects.Found), display.Bytes(r.Job.Bytes.Found)})
	return t.Render()
}

// outcomeRow is one row of the outcome table. bytes is negative if sizes are not tracked for the
// outcome.
type outcomeRow struct {
	kind    tally.Outcome
	name    string
	objects int64
	bytes   int64
	always  bool
	color   text.Color
}

func (o outcomeRow) bytesText() string {
	if o.bytes < 0 {
		return ""
	}
	return display.Bytes(o.bytes)
}

// outcomes returns the outcomes of the pass.
func (r *Report) outcomes() tally.Outcomes {
	j := r.Job
	j.Type, j.FailedBy = r.Type, r.Classes
	return jobstatus.Summarize(&j).Outcomes
}

func (r *Report) rows() (rows []outcomeRow) {
	for _, o := range r.outcomes() {
		row := outcomeRow{kind: o.Kind, name: string(o.Kind), objects: o.Objects, bytes: -1}
		switch o.Kind {
		case tally.Copied:
			row.bytes, row.always, row.color = r.Job.Bytes.Copied, r.Type == fsm.TypeCopy, text.FgGreen
		case tally.Skipped:
			row.name, row.bytes, row.always = "skipped (already there)", r.Job.Bytes.Skipped, true
		case tally.Matching, tally.Listed:
			row.bytes, row.always = r.Job.Bytes.Skipped, true
		case tally.Vanished:
			row.color = text.FgYellow
			if o.Objects > 0 && r.Job.Objects.DeadLinks == o.Objects {
				row.name = "dead"
			}
		case tally.Changed, tally.Missing, tally.Different:
			row.color = text.FgYellow
		case tally.Failed:
			row.color = text.FgRed
		}
		rows = append(rows, row)
	}
	return rows
}

func (r *Report) color(row outcomeRow) string {
	if !r.Colored || row.color == 0 || row.objects == 0 {
		return row.name
	}
	return row.color.Sprint(row.name)
}

// printLosses prints how many copied objects lost metadata, by kind of metadata.
func (r *Report) printLosses(p *Printer) {
	n := r.Job.Objects.Lossy
	if r.Summary != nil { // The records also have the losses of earlier passes.
		n = max(n, r.Summary.Lossy.Count)
	}
	if n == 0 {
		return
	}
	p.Line("")
	p.Line("%s copied with some metadata not preserved; for details, see %s", display.Plural(n, "object was", "objects were"), r.LossesHint)
	// The leftovers have the numbers, unless the cluster's feature level is below 3.
	if r.Summary == nil || slices.ContainsFunc(r.Job.Leftovers, leftbehind.CountsLosses) {
		return
	}
	for _, kind := range byCount(r.Summary.Lost) {
		p.Line("  %s  %s", humanize.Comma(r.Summary.Lost[kind]), lossText(kind))
	}
}

// lossText returns a readable name for a kind of lost metadata.
func lossText(kind string) string {
	switch kind {
	case "header":
		return "HTTP metadata, such as Content-Type"
	case "metadata":
		return "user metadata"
	case "mtime":
		return "modification time"
	case "hard link":
		return "hard link (needs --set preserve.hard_links=true, and a file system as the destination)"
	}
	return display.Printable(kind)
}

// printFiltered prints the number of filtered objects for each reason.
func (r *Report) printFiltered(p *Printer) {
	if r.Summary == nil || len(r.Summary.Filtered) == 0 {
		return
	}
	if p.Brief {
		r.printBriefFiltered(p)
		return
	}
	p.Line("\nfiltered:")
	for _, reason := range byCount(r.Summary.Filtered) {
		p.Line("  %s  %s", humanize.Comma(r.Summary.Filtered[reason]), display.Printable(reason))
	}
}

// printKeys prints example keys for each noteworthy outcome, such as vanished, changed,
// destination-only or deleted.
func (r *Report) printKeys(p *Printer) {
	if r.Summary == nil {
		return
	}
	cause, selected := "not at the source", "only at the destination and selected for deletion"
	extra := "only at the destination"
	if len(r.Summary.ExtraFor) > 0 {
		extra += ", and not deleted"
	}
	if r.Summary.Excluded > 0 {
		cause, selected = "excluded, or not at the source", "excluded or only at the destination, and selected for deletion"
	}
	for _, g := range []struct {
		group client.KeyGroup
		what  string
	}{
		{r.Summary.Special, "left out (symbolic links or special files)"},
		{r.Summary.Vanished, vanishedText(r.Summary.Vanished)},
		{r.Summary.Changed, "changed at the source during every attempt"},
		{r.Summary.Grew, "grew at the source during the copy; only the data present at the start was copied"},
		{r.Summary.ETagMismatch, audit.ETagMismatchText + "; brigade check --verify reread finds a bad copy, but not a corrupt source"},
		{r.Summary.Newer, "not overwritten, because the destination has a different, newer version"},
		{r.Summary.Conflicts, "in conflict (" + audit.ConflictsText + ")"},
		{r.Summary.Extra, extra},
		{r.Summary.Deleted, "deleted at the destination (" + cause + ")"},
		{r.notDeleted(), selected + r.blockedText()},
		{r.Summary.Kept, "selected for deletion, but kept"},
		{r.Summary.Unmoved, "not moved"},
	} {
		if g.group.Count == 0 || r.moves && g.what == extra {
			continue
		}
		p.Line("")
		p.Line("%s %s:", humanize.Comma(g.group.Count), g.what)
		for _, key := range g.group.First {
			p.Line("  %s", display.Printable(key.Exact()))
		}
		PrintMore(p, g.group.Count-int64(len(g.group.First)))
	}
}

// vanishedText returns the heading for vanished objects. If a key ends in a slash, it adds a hint,
// because the user probably expected a directory in a key list to include its contents.
func vanishedText(g client.KeyGroup) string {
	const text = "vanished (not found at the source: deleted during the pass, or misspelled in a list"
	if slices.ContainsFunc(g.First, func(k client.ObjectKey) bool { return strings.HasSuffix(k.Exact(), "/") }) {
		return text + "; a directory in a list does not include its contents)"
	}
	return text + ")"
}

// printKept prints why a job that deletes has kept objects, whether or not it had selected them.
func (r *Report) printKept(p *Printer) {
	if r.Summary == nil {
		return
	}
	printReasons(p, "reasons for keeping them:", r.Summary.KeptFor, r.Summary.Kept.Count)
	printReasons(p, "reasons for not selecting objects for deletion:", r.Summary.ExtraFor, r.Summary.Extra.Count)
	if r.Summary.KeptFor[audit.KeptRecent]+r.Summary.ExtraFor[audit.KeptRecent] > 0 {
		p.Line("run the job again to delete the recently written objects")
	}
}

// printReasons prints the most frequent reasons that apply to a group of total objects.
func printReasons(p *Printer, heading string, counts map[string]int64, total int64) {
	if len(counts) == 0 {
		return
	}
	p.Line("")
	p.Line("%s", heading)
	reasons := byCount(counts)
	// errors with request IDs can make every reason unique
	for _, reason := range reasons[:min(len(reasons), audit.MaxExamples)] {
		p.Line("  %s  %s", humanize.Comma(counts[reason]), display.Printable(reason))
		total -= counts[reason]
	}
	PrintMore(p, total)
}

// printSaved prints where deleted and overwritten objects were backed up.
func (r *Report) printSaved(p *Printer) {
	if r.Summary == nil || len(r.Summary.Saved) == 0 {
		return
	}
	p.Line("")
	p.Line("backed up at the destination before being deleted or overwritten:")
	for _, folder := range byCount(r.Summary.Saved) {
		p.Line("  %s  in %s", humanize.Comma(r.Summary.Saved[folder]), display.Printable(folder))
	}
	r.printReplaced(p)
}

// blockedText returns a suffix that explains why nothing will be deleted, or "" if deletion is not
// blocked.
func (r *Report) blockedText() string {
	switch {
	case r.Outrun:
		return ", but kept until a pass is complete"
	case r.deleteBlocker == "" && r.deletesLater: // Each bucket has its own reason.
		return ", but not deleted yet"
	case r.deletesLater && r.Job.Objects.Failed == 0 && r.Job.Objects.Found > r.Job.Objects.Filtered: // The headline has the reason.
		return ", but not deleted"
	case r.deleteBlocker == "":
		return ""
	}
	return ", but nothing will be deleted (" + display.Printable(r.deleteBlocker) + ")"
}

// notDeleted returns the objects that were selected for deletion, or an empty group once deletion
// has started.
func (r *Report) notDeleted() (none client.KeyGroup) {
	if r.Summary.Deleted.Count+r.Summary.Kept.Count > 0 {
		return none
	}
	return r.Summary.ToDelete
}

// printFailures prints the failures, grouped by error class.
func (r *Report) printFailures(p *Printer) {
	for _, g := range r.Failures.Groups {
		p.Line("")
		p.Line("%s (%s):", r.groupName(g.Class), humanize.Comma(g.Count))
		for _, e := range g.First {
			p.Line("  %s  %s", audit.FailedKeyText(&e), audit.ReasonText(&e))
		}
		PrintMore(p, g.Count-int64(len(g.First)))
	}
}

func (r *Report) groupName(class string) string {
	if class == audit.ClassMissing || class == audit.ClassDiffers {
		return class
	}
	if class == record.ClassDeadLink {
		return "dead links"
	}
	return "failed, " + failure.Name(class).Text
}

// printFiles prints where to find the full lists of failures and records.
func (r *Report) printFiles(p *Printer) {
	var omitted int64
	for _, g := range r.Failures.Groups {
		omitted += g.Count - int64(len(g.First))
	}
	if len(r.Failures.Groups) > 0 && !r.Outrun && (omitted > 0 || !p.Brief) {
		p.Line("")
		p.Line("all failures:  %s (keys), %s (with reasons)", r.Files.List, r.Files.Records)
	}
	if r.Records != "" && r.Job.Objects.Found > 0 {
		p.Detail("\nall records:   %s", r.Records)
	}
	if p.Brief && r.Details != "" && !r.isBriefMatch() {
		p.Line("for details, run %s", r.Details)
	}
}

// notIncluded is the recorded reason of a key that no include pattern matches. It must match package
// filter.
const notIncluded = "not included"

// NoneIncluded reports whether the job has include patterns and its patterns filtered out every
// key.
func (r *Report) NoneIncluded() bool {
	return r.Summary.Filtered[notIncluded] > 0 && r.filteredByPatterns() == r.Job.Objects.Found
}

// filteredByPatterns returns the number of keys that the job's patterns left out.
func (r *Report) filteredByPatterns() (patterns int64) {
	for reason, n := range r.Summary.Filtered {
		if _, excluded := reasoncode.ExcludingPattern(reason); excluded || reason == notIncluded {
			patterns += n
		}
	}
	return patterns
}

// printMissing prints which parts of the report are missing because segments were lost.
func (r *Report) printMissing(p *Printer) {
	if r.Job.Reordered {
		p.Line("")
		p.Line("this pass was started because a listing in pass %d was out of order; objects that were already copied count as skipped",
			r.Job.Pass-1)
	}
	if r.Job.Relisted > 0 {
		p.Line("")
		p.Line("this pass was started because key lists from pass %d were lost, or its tasks could not find all objects; "+
			"objects that were already copied count as skipped", r.Job.Pass-1)
	}
	if r.Missing.Records == 0 {
		return
	}
	p.Line("")
	p.Line("INCOMPLETE: %s missing; the counts are exact, but the details omit those objects",
		display.Plural(r.Missing.Records, "record is", "records are"))
	unknown := r.Missing.Records
	for _, keys := range r.Missing.Ranges {
		p.Line("  in the key range %s", audit.RangeText(keys))
		unknown -= keys.Records
	}
	if unknown > 0 {
		p.Line("  in unknown key ranges (%s)", humanize.Comma(unknown))
	}
	if len(r.Missing.Nodes) > 0 {
		p.Line("the records may become available when the nodes that are down return")
	}
	p.Line("%s", audit.MissingRemedy)
}

func (r *Report) printLeftovers(p *Printer) {
	list := r.Job.Leftovers
	// A later pass deletes these copies, and printKeys lists them.
	if r.Summary != nil && (r.Outrun && r.Summary.ToDelete.Count > 0 || r.deletesLater && r.notDeleted().Count > 0) {
		list = slices.DeleteFunc(slices.Clone(list), func(l client.Leftover) bool { return l.Code == leftbehind.CodeExtra })
	}
	if len(list) > 0 {
		p.Line("")
		PrintLeftovers(p, list)
	}
}

// byCount returns the keys of counts, sorted by descending count and then by name.
func byCount(counts map[string]int64) []string {
	return slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b))
	})
}
