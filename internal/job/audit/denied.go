package audit

import (
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// CountDenied adds r to d if its objects were checked less thoroughly for lack of a permission.
func CountDenied(r record.Group, d *client.Denied) {
	switch {
	case r.Has(record.CodeListedTime):
		d.ListedTime += r.Count
	case r.Has(record.CodeListedChecksum):
		d.ListedChecksum += r.Count
	case r.Has(record.CodeUnlisted):
		d.Unlisted += r.Count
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
