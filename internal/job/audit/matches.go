package audit

import (
	"context"
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// CountMatch counts the records of objects that a pass left as they were: in u for a copy job, and in
// c for a verify job. It ignores all other records.
func CountMatch(r record.Group, u *client.Unchanged, c *client.Compared) {
	check, _ := record.ParseCheck(r.Sent)
	switch {
	case r.Unverified():
		u.Unverified += r.Count
	case r.Outcome == record.Filtered && r.Evidence != nil:
		u.FilteredWithEvidence += r.Count
	case r.Outcome != record.Skipped || r.Has(record.CodeListed): // a list job compares nothing
	case r.Evidence != nil:
		u.WithEvidence += r.Count
	case !r.Listed: // only a verify job sets Listed for a skipped object
		u.WithoutEvidence += r.Count
	case !r.CheckedAt.IsZero():
		c.Earlier += r.Count
	case check == record.CheckHeaders:
		c.Headers += r.Count
	case r.Size == 0 || check == record.CheckLinkTarget:
		c.Empty += r.Count
	case check == record.CheckNone || check == record.CheckSize:
		c.Size += r.Count
	case check == record.CheckReadBack || check == record.CheckReadBoth:
		c.Content += r.Count
	default:
		c.Checksums += r.Count
	}
}

// ComparedIn corrects the counts of CountMatch for a job's verify mode. The records of a job with
// verify: none look like those of a comparison by size.
func ComparedIn(mode string, c client.Compared) client.Compared {
	if mode == "none" {
		c.Presence, c.Size, c.Empty = c.Presence+c.Size+c.Empty, 0, 0
	}
	return c
}

// CountCompared returns the counts of CountMatch for the records of verify jobs. Objects whose records
// cannot be read do not count as compared.
func CountCompared(ctx context.Context, spool record.Spool, jobs []*fsm.Job) client.Compared {
	e := NewSummary(fsm.FilterSpec{})
	r := Reader{Get: spool.Get, Skip: e.AddTotals, ReuseLines: true}
	for _, j := range jobs {
		_ = r.Lines(ctx, LinesFrom(j.Audit, 0), e.AddLine)
	}
	return e.Compared
}

// mergeMatches adds the counts of CountMatch from another page of records.
func (e *Summary) mergeMatches(more *client.Evidence) {
	u, c := &e.Unchanged, &e.Compared
	u.WithEvidence += more.Unchanged.WithEvidence
	u.WithoutEvidence += more.Unchanged.WithoutEvidence
	u.FilteredWithEvidence += more.Unchanged.FilteredWithEvidence
	u.Unverified += more.Unchanged.Unverified
	c.Content += more.Compared.Content
	c.Checksums += more.Compared.Checksums
	c.Earlier += more.Compared.Earlier
	c.Size += more.Compared.Size
	c.Headers += more.Compared.Headers
	c.Presence += more.Compared.Presence
	c.Empty += more.Compared.Empty
}

// MatchRow is one line in a report's account of the objects that a pass left as they were.
type MatchRow struct {
	Name, Meaning string
	Objects       int64
}

// UnchangedRows describes the counts in u that are not zero.
func UnchangedRows(u client.Unchanged) []MatchRow {
	return nonZero([]MatchRow{
		{"with evidence", "skipped, and unchanged since this job copied them", u.WithEvidence},
		{"with evidence", "filtered, and unchanged since this job copied them", u.FilteredWithEvidence},
		{"not verified", "unchanged since this job copied them, but copied without a checksum", u.Unverified},
		{"without evidence", "skipped, with no record that this job copied the current version", u.WithoutEvidence},
	})
}

// ComparedRows describes the counts in c that are not zero.
func ComparedRows(c client.Compared) []MatchRow {
	return nonZero([]MatchRow{
		{"content", "read from the destination and compared with the source", c.Content},
		{"stored checksums", "the checksum that the destination has stored matches the source", c.Checksums},
		{"earlier run", "verified by an earlier run, and unchanged in both stores since", c.Earlier},
		{"size and headers", "the size, time and headers match", c.Headers},
		{"size only", "the size matches", c.Size},
		{"presence only", "the key exists at the destination", c.Presence},
		{"no content", "empty objects, directories and links", c.Empty},
	})
}

func nonZero(rows []MatchRow) []MatchRow {
	return slices.DeleteFunc(rows, func(r MatchRow) bool { return r.Objects == 0 })
}
