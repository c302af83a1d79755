package audit

import (
	"bytes"

	"github.com/bucketbrigade/brigade/transfer/record"
)

// ETagMismatchText describes the objects for which record.Record.HasETagMismatch is true.
const ETagMismatchText = "copied despite an ETag mismatch (uneven parts, a nonstandard ETag, or corruption)"

// addETagMismatch counts the JSON record in line if it has an ETag mismatch. reason is the rest of
// line from the record's reason, or nil if it has none.
func (e *Summary) addETagMismatch(line, reason []byte) error {
	if !bytes.Contains(reason, []byte(record.ETagMismatchMark)) && countMark(line, `"etag_mismatch":true`) == 0 {
		return nil
	}
	r, err := record.Decode(line)
	if err == nil && r.HasETagMismatch() {
		e.addKey(&e.ETagMismatch, r.RawKey())
	}
	return err
}
