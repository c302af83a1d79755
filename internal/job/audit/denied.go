package audit

import (
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/transfer/record"
)

const markReason = `"reason":"`

// addDenied counts the JSON record of an object that was checked less thoroughly for lack of a
// permission. It ignores all other records. The text before the reason may be omitted from line.
func (e *Summary) addDenied(line []byte) {
	if countMark(line, markReason+record.DeniedMark) == 0 {
		return
	}
	e.Denied.ListedTime += countMark(line, markReason+record.ReasonListedTime)
	e.Denied.ListedChecksum += countMark(line, markReason+record.ReasonListedChecksum)
	e.Denied.Unlisted += countMark(line, markReason+record.ReasonUnlisted)
}

// CountDenied adds r to d if its object was checked less thoroughly for lack of a permission.
func CountDenied(r *record.Record, d *client.Denied) {
	switch {
	case r.Has(record.CodeListedTime):
		d.ListedTime++
	case r.Has(record.CodeListedChecksum):
		d.ListedChecksum++
	case r.Has(record.CodeUnlisted):
		d.Unlisted++
	}
}

func (e *Summary) mergeDenied(more client.Denied) {
	e.Denied.ListedTime += more.ListedTime
	e.Denied.ListedChecksum += more.ListedChecksum
	e.Denied.Unlisted += more.Unlisted
}

// DeniedRows describes the counts in d that are not zero. HTML reports contain this text and are
// verified by rendering them again, so it must not change.
func DeniedRows(d client.Denied) []MatchRow {
	return nonZero([]MatchRow{
		{"size and time", "reading was denied; compared by listing, where the upload is newer than the source", d.ListedTime},
		{"listed checksum", "reading was denied; compared by listing, where the checksum matches the source", d.ListedChecksum},
		{"response only", "listing was denied; written without comparison, and not looked up afterward", d.Unlisted},
	})
}
