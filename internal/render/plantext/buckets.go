package plantext

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/plan"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/render"
)

// printBuckets prints a row for each bucket of a job of the given type, or the bucket that a
// single-bucket job would create. For asks and steps, see Forecast.AsksToDelete and Forecast.Steps.
func printBuckets(out *render.Printer, p *plan.BucketPlan, kind string, asks bool, steps []string) {
	if p.CreateBucket != "" {
		out.Line("bucket %s would be created", display.Printable(p.CreateBucket))
	}
	indent := ""
	if len(p.Buckets) > 0 {
		printBucketRows(out, p, kind, asks)
		indent = "  "
	}
	buckets := []plan.Bucket{{Name: "bucket", Notes: p.BucketNotes}}
	for _, b := range p.Buckets {
		buckets = append(buckets, plan.Bucket{Name: render.BucketName(b.Name, b.Destination), Notes: b.Notes})
	}
	for _, line := range NoteLines(buckets, "", out.Brief) {
		if !out.Brief || !slices.Contains(steps, line) {
			out.Line("%s%s", indent, display.Printable(line))
		}
	}
}

// NoteLines returns a line for each note of the buckets that starts with prefix. If brief is set, the
// buckets with the same note share a line.
func NoteLines(buckets []plan.Bucket, prefix string, brief bool) (lines []string) {
	names := map[string][]string{}
	for _, b := range buckets {
		for _, note := range b.Notes {
			switch {
			case !strings.HasPrefix(note, prefix):
			case brief:
				names[note] = append(names[note], b.Name)
			default:
				lines = append(lines, b.Name+": "+note)
			}
		}
	}
	for _, note := range slices.Sorted(maps.Keys(names)) {
		lines = append(lines, joinFirst(names[note])+": "+note)
	}
	return lines
}

// joinFirst joins the first ten names, and counts the others.
func joinFirst(names []string) string {
	const shown = 10
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return strings.Join(names[:shown], ", ") + " and " + humanize.Comma(int64(len(names)-shown)) + " more"
}

// printBucketRows prints the table of buckets. The brief form names them on one line, followed by
// their deletions.
func printBucketRows(out *render.Printer, p *plan.BucketPlan, kind string, asks bool) {
	var names, deletions, refusals []string
	width, created := len("BUCKET"), int64(0)
	for _, b := range p.Buckets {
		width = max(width, len(render.BucketName(b.Name, b.Destination)))
	}
	row := func(name, objects, size, pending, pendingSize, note string) {
		line := fmt.Sprintf("  %-*s %12s %10s %12s %10s  %s", width, name, objects, size, pending, pendingSize, note)
		out.Detail("%s", strings.TrimRight(line, " "))
	}
	pending := "TO COPY"
	if kind == fsm.TypeVerify {
		pending = "TO CHECK"
	}
	row("BUCKET", "OBJECTS", "SIZE", pending, "SIZE", "")
	for _, b := range p.Buckets {
		name, note := render.BucketName(b.Name, b.Destination), ""
		names = append(names, name)
		switch {
		case b.Problem != "":
			row(name, "-", "-", "-", "-", "would fail")
			continue
		case b.Create:
			note = "would be created"
			created++
		case asks && exceedsLimit(b.DeleteRefused):
			note = humanize.Comma(b.Delete.Objects) + " " + needsApproval(b.DeleteRefused)
		case b.DeleteRefused != "":
			note = humanize.Comma(b.Delete.Objects) + " selected for deletion, but none would be deleted (" + b.DeleteRefused + ")"
		case b.Delete.Objects > 0:
			note = humanize.Comma(b.Delete.Objects) + " would be deleted"
		}
		if b.DeleteKept > 0 && note != "" { // The limits count them too.
			note += "; " + humanize.Comma(b.DeleteKept) + " more selected, but would be kept"
		}
		if b.DeleteRefused != "" {
			refusals = append(refusals, name+": "+note)
		} else if b.Delete.Objects > 0 {
			deletions = append(deletions, "in "+name+" "+note)
		}
		row(name, humanize.Comma(b.Source.Objects), display.Bytes(b.Source.Bytes),
			humanize.Comma(b.Copy.Objects), display.Bytes(b.Copy.Bytes), note)
	}
	summary := display.Plural(int64(len(p.Buckets)), "bucket", "buckets")
	if created > 0 {
		summary += ", of which " + humanize.Comma(created) + " would be created"
	}
	if !out.Brief {
		out.Line("%s", summary)
		return
	}
	out.Line("%s: %s", summary, strings.TrimSuffix(joinFirst(names)+"; "+joinFirst(deletions), "; "))
	for _, line := range refusals {
		out.Line("  %s", line)
	}
}

// printBucketProblems lists the buckets that would fail.
func printBucketProblems(out *render.Printer, p *plan.BucketPlan) {
	if n := p.FailingBuckets(); n > 0 {
		out.Line("%s not included in the totals:", display.Plural(n, "bucket would fail, and is", "buckets would fail, and are"))
	}
	for _, b := range p.Buckets {
		if b.Problem != "" {
			out.Line("  %s  %s", render.BucketName(b.Name, b.Destination), display.Printable(b.Problem))
		}
	}
}
