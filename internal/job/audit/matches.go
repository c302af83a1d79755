package audit

import (
	"bytes"
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// CountMatch counts the record of an object that a pass left as it was: in u for a copy job, and in
// c for a verify job. It ignores all other records.
func CountMatch(r *record.Record, u *client.Unchanged, c *client.Compared) {
	check, _ := record.ParseCheck(r.Sent)
	switch {
	case r.Unverified():
		u.Unverified++
	case r.Outcome == record.Filtered && r.Evidence != nil:
		u.FilteredWithEvidence++
	case r.Outcome != record.Skipped || r.Has(record.CodeListed): // a list job compares nothing
	case r.Evidence != nil:
		u.WithEvidence++
	case !r.Listed: // only a verify job sets Listed for a skipped object
		u.WithoutEvidence++
	case check == record.CheckHeaders:
		c.Headers++
	case r.Size == 0 || check == record.CheckLinkTarget:
		c.Empty++
	case check == record.CheckNone || check == record.CheckSize:
		c.Size++
	case check == record.CheckReadBack || check == record.CheckReadBoth:
		c.Content++
	default:
		c.Checksums++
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

// addMatch counts the JSON record of a skipped object. For speed, it decodes only the records of
// verify jobs and those whose evidence has no checksums.
func (e *Summary) addMatch(line []byte) error {
	var evidence []byte
	carried := false
	if bytes.IndexByte(line[1:], '{') >= 0 { // evidence is a nested object
		_, evidence, carried = bytes.Cut(line, []byte(record.EvidenceMark))
	}
	switch {
	case bytes.Contains(evidence, []byte(`"sums":{`)):
		e.Unchanged.WithEvidence++
	case !carried && countMark(line, `"listed"`) == 0:
		e.Unchanged.WithoutEvidence++
	default:
		r, err := record.Decode(bytes.TrimSuffix(line, []byte("\n")))
		if err != nil {
			return err
		}
		CountMatch(r, &e.Unchanged, &e.Compared)
	}
	return nil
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
		{"size and headers", "the size, time and headers match", c.Headers},
		{"size only", "the size matches", c.Size},
		{"presence only", "the key exists at the destination", c.Presence},
		{"no content", "empty objects, directories and links", c.Empty},
	})
}

func nonZero(rows []MatchRow) []MatchRow {
	return slices.DeleteFunc(rows, func(r MatchRow) bool { return r.Objects == 0 })
}
