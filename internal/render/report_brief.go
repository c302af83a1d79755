package render

import (
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// The limits of a small copy. Above them, the rate and the bottleneck are of interest.
const (
	maxBriefObjects = 10_000
	maxBriefBytes   = 1 << 30
)

// isBrief reports whether briefLine can replace the table and the sections about verification. That
// requires that they show nothing that needs attention.
func (r *Report) isBrief() bool {
	c, e := r.Job.Objects, r.Summary
	if r.Details == "" || e == nil || r.Type != fsm.TypeCopy || r.Job.State != fsm.Succeeded || r.Job.Buckets != nil {
		return false
	}
	checked := e.Sent
	if r.HashedBefore {
		checked = e.Hashed
	}
	verified := checked == e.Copied && e.Listed == e.Copied && e.ETagMismatch.Count+e.Unchanged.Unverified == 0 && e.Denied == client.Denied{}
	routine := c.Found > c.Filtered && c.Failed+c.Recovered == 0 && r.caveats() == "" && r.Job.Verdict.Caveat() == ""
	return verified && routine && c.Copied <= maxBriefObjects && r.Job.Bytes.Copied <= maxBriefBytes
}

// briefLine returns the rows of the table, the duration and the verification as one line.
func (r *Report) briefLine() string {
	var parts []string
	for _, row := range r.rows() {
		if row.objects == 0 {
			continue
		}
		part := humanize.Comma(row.objects) + " " + r.color(row)
		if row.name == "copied" {
			how := "verified"
			if r.HashedBefore {
				how = "hashed before writing"
			}
			part += " (" + row.bytesText() + ", " + how + ")"
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, ", ") + " in " + display.RoundDuration(r.Run.Elapsed).String()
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
