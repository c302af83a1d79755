package plantext

import (
	"fmt"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/plan"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/render"
)

// printBuckets prints a row for each bucket of a job of the given type, or the bucket that a
// single-bucket job would create. For asks, see Forecast.AsksToDelete.
func printBuckets(out *render.Printer, p *plan.BucketPlan, kind string, asks bool) {
	if p.CreateBucket != "" {
		out.Line("bucket %s would be created", display.Printable(p.CreateBucket))
	}
	for _, note := range p.BucketNotes {
		out.Line("bucket: %s", display.Printable(note))
	}
	if len(p.Buckets) == 0 {
		return
	}
	width, created := len("BUCKET"), int64(0)
	for _, b := range p.Buckets {
		width = max(width, len(render.BucketName(b.Name, b.Destination)))
	}
	row := func(name, objects, size, pending, pendingSize, note string) {
		line := fmt.Sprintf("  %-*s %12s %10s %12s %10s  %s", width, name, objects, size, pending, pendingSize, note)
		out.Line("%s", strings.TrimRight(line, " "))
	}
	pending := "TO COPY"
	if kind == fsm.TypeVerify {
		pending = "TO CHECK"
	}
	row("BUCKET", "OBJECTS", "SIZE", pending, "SIZE", "")
	for _, b := range p.Buckets {
		name, note := render.BucketName(b.Name, b.Destination), ""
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
		row(name, humanize.Comma(b.Source.Objects), display.Bytes(b.Source.Bytes),
			humanize.Comma(b.Copy.Objects), display.Bytes(b.Copy.Bytes), note)
	}
	summary := display.Plural(int64(len(p.Buckets)), "bucket", "buckets")
	if created > 0 {
		summary += ", of which " + humanize.Comma(created) + " would be created"
	}
	out.Line("%s", summary)
	for _, b := range p.Buckets {
		for _, note := range b.Notes {
			out.Line("  %s: %s", render.BucketName(b.Name, b.Destination), display.Printable(note))
		}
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
