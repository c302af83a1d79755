package render

import (
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/display"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
)

// LeftoverLines formats the list of what stays behind, without a heading.
func LeftoverLines(list []client.Leftover) (lines []string) {
	for _, g := range leftbehind.Groups(list) {
		line := g.What
		if g.Count > 0 {
			line += " of " + display.Plural(g.Count, "object", "objects")
		}
		if len(g.Buckets) > 0 {
			line += " in " + strings.Join(g.Buckets, ", ")
		}
		if g.MoreBuckets > 0 {
			line += " and " + humanize.Comma(g.MoreBuckets) + " more"
		}
		lines = append(lines, display.Printable(line+": "+g.Reason+"; "+g.Remedy))
		for _, detail := range g.Details {
			lines = append(lines, "  "+display.Printable(detail))
		}
	}
	return lines
}

// PrintLeftovers prints the list of what stays behind under a heading, unless it is empty.
func PrintLeftovers(p *Printer, list []client.Leftover) {
	if len(list) > 0 {
		p.Line("what stays behind:")
	}
	for _, line := range LeftoverLines(list) {
		p.Line("  %s", line)
	}
}
