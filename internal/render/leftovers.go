package render

import (
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// LeftoverLines formats the list of what stays behind, without a heading.
func LeftoverLines(list []client.Leftover) (lines []string) {
	for _, g := range leftbehind.Groups(list) {
		lines = append(lines, display.Printable(groupText(&g)+": "+g.Reason+"; "+g.Remedy))
		for _, detail := range g.Details {
			lines = append(lines, "  "+display.Printable(detail))
		}
	}
	return lines
}

// VerifiedKeysText confirms that a migration has carried n access keys.
func VerifiedKeysText(n int64) string {
	return "verified on both servers before the switch: " + display.Plural(n, "access key", "access keys")
}

// groupText names the subject of a group, with its objects and buckets.
func groupText(g *leftbehind.Group) string {
	line := g.What
	switch {
	case g.Count > 0 && g.CountsDirectories():
		line += " (" + display.Plural(g.Count, "directory", "directories") + ")"
	case g.Count > 0:
		line += " of " + display.Plural(g.Count, "object", "objects")
	}
	if len(g.Buckets) > 0 {
		line += " in " + strings.Join(g.Buckets, ", ")
	}
	if g.MoreBuckets > 0 {
		line += " and " + humanize.Comma(g.MoreBuckets) + " more"
	}
	return line
}

// PrintLeftovers prints the list of what stays behind under a heading, unless it is empty. The
// settings that only wait for the last pass get a heading of their own, and what was not checked
// gets one line.
func PrintLeftovers(p *Printer, list []client.Leftover) {
	blocking, list := leftbehind.Blocking(list)
	printLeftoversUnder(p, "obstacles to the switch:", blocking)
	unchecked, list := leftbehind.Unchecked(list)
	var pending, behind []client.Leftover
	for _, l := range list {
		if leftbehind.HasPending([]client.Leftover{l}) {
			pending = append(pending, l)
		} else {
			behind = append(behind, l)
		}
	}
	if p.Brief && len(pending) > 0 {
		var parts []string
		for _, g := range leftbehind.Groups(pending) {
			parts = append(parts, strings.TrimSuffix(groupText(&g)+": "+strings.Join(g.Details, ", "), ": "))
		}
		p.Line("not installed until the last pass: %s", display.Printable(strings.Join(parts, "; ")))
	} else {
		printLeftoversUnder(p, "not installed yet:", pending)
	}
	printLeftoversUnder(p, "what stays behind:", behind)
	if len(unchecked) > 0 {
		p.Line("not checked: %s", display.Printable(strings.Join(unchecked, "; ")))
	}
}

func printLeftoversUnder(p *Printer, heading string, list []client.Leftover) {
	if len(list) > 0 {
		p.Line("%s", heading)
	}
	for _, line := range LeftoverLines(list) {
		p.Line("  %s", line)
	}
}
