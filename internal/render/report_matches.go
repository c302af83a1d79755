package render

import (
	"cmp"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// compared returns what a verify job compared, or zero counts if that is unknown.
func (r *Report) compared() client.Compared {
	return audit.ComparedIn(r.Verify, cmp.Or(r.Summary, &audit.Summary{}).Compared)
}

// checksumText describes how the matching objects of a job with verify: checksum were compared. It
// calls them identical only if all content was read from the destination.
func checksumText(c client.Compared) string {
	switch {
	case c == client.Compared{}:
		return " with the same checksums"
	case c.Earlier > 0:
		return " with the same checksums; " + humanize.Comma(c.Earlier) + " of them are unchanged since an earlier run verified them"
	case c.Checksums == 0:
		return " and identical"
	case c.Content == 0:
		return " with the same stored checksums; their content was not read"
	}
	return " with the same content (" + humanize.Comma(c.Content) + ") or the same stored checksums (" + humanize.Comma(c.Checksums) + ")"
}

// PrintMatchRows prints a heading and its rows after an empty line, unless there are no rows.
func PrintMatchRows(p *Printer, heading string, rows []audit.MatchRow) {
	if len(rows) == 0 {
		return
	}
	if p.Brief && heading == UnchangedHeading { // The meanings are clear without the names.
		for _, row := range rows {
			p.Line("%s: %s", display.Plural(row.Objects, "object", "objects"), row.Meaning)
		}
		return
	}
	p.Line("\n%s:", heading)
	for _, row := range rows {
		p.Line("  %-16s  %s: %s", row.Name, display.Plural(row.Objects, "object", "objects"), row.Meaning)
	}
}

// The headings for PrintMatchRows.
const (
	UnchangedHeading = "evidence from earlier passes"
	ComparedHeading  = "matching objects were compared by"
	WholeGETHeading  = "URLs downloaded with one whole GET, by what was checked"
	DeniedHeading    = "weaker checks, because the destination denied requests"
)

// printMatches prints what is known about the objects that the pass left as they were.
func (r *Report) printMatches(p *Printer) {
	if r.Summary == nil {
		return
	}
	if r.Type == fsm.TypeVerify {
		PrintMatchRows(p, ComparedHeading, audit.ComparedRows(r.compared()))
		r.printUnread(p)
		return
	}
	u := r.Summary.Unchanged
	finished := r.Job.State != fsm.Running && r.Job.State != fsm.Paused && r.Job.State != fsm.Canceled
	if finished || u.WithEvidence+u.FilteredWithEvidence+u.Unverified > 0 {
		PrintMatchRows(p, UnchangedHeading, audit.UnchangedRows(u))
	} else if u.WithoutEvidence > 0 {
		p.Line("")
		p.Line("skipped objects get their evidence from earlier passes only when a pass finishes")
	}
}

// printUnread warns about the matching objects whose content a verify job did not read.
func (r *Report) printUnread(p *Printer) {
	c := r.compared()
	if unread := c.Checksums + c.Headers + c.Size + c.Presence; unread > 0 {
		format := "%s not read at the destination, so corrupt content can go unnoticed; to read everything, use %s"
		if p.Brief {
			format = "%s not read; to find corrupt content, use %s"
		}
		p.Line(format, display.Plural(unread, "object was", "objects were"), cmp.Or(r.RereadFlag, "--verify reread"))
	}
}

// printRepair prints the commands that repair the differences that a verify job found.
func (r *Report) printRepair(p *Printer) {
	if len(r.Repair) == 0 || r.Classes[audit.ClassMissing]+r.Classes[audit.ClassDiffers] == 0 {
		return
	}
	p.Line("")
	p.Line("to copy the missing and different objects again:")
	for _, command := range r.Repair {
		p.Line("  %s", display.Printable(command))
	}
}
