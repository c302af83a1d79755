package audit

import (
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// CountWholeGET adds r to w if its URLs were downloaded with one whole GET.
func CountWholeGET(r record.Group, w *client.WholeGET) {
	switch r.WholeGET() {
	case record.ReasonWholeChecksum:
		w.Checksum += r.Count
	case record.ReasonWholeLength:
		w.Length += r.Count
	case record.ReasonWholeEnd:
		w.End += r.Count
	}
}

func (e *Summary) mergeWholeGET(more client.WholeGET) {
	e.WholeGET.Checksum += more.Checksum
	e.WholeGET.Length += more.Length
	e.WholeGET.End += more.End
}

// WholeGETRows describes the counts in w that are not zero.
func WholeGETRows(w client.WholeGET) []MatchRow {
	return nonZero([]MatchRow{
		{"checksum", "the content matches the checksum from the list or the server", w.Checksum},
		{"length", "the content has the length from the list or the server; neither gave a checksum", w.Length},
		{"end", "the response ended properly; neither the list nor the server gave a length or checksum", w.End},
	})
}
