package audit

import (
	"bytes"

	"github.com/bucketbrigade/brigade/transfer/record"
)

// ETagMismatchText describes the objects for which record.Record.HasETagMismatch is true.
const ETagMismatchText = "copied despite an ETag mismatch (uneven parts, a nonstandard ETag, or corruption)"

// markEarlierMismatch is the end of the field "etag_mismatch" in a record's evidence. Every record is
// searched for it, which is several times faster if it starts with a rare character.
const markEarlierMismatch = `_mismatch":true`

// addETagMismatch counts the JSON record in line if it has an ETag mismatch. reason is the rest of
// line from the record's reason, or nil if it has none.
func (e *Summary) addETagMismatch(line, reason []byte) error {
	if !bytes.Contains(reason, []byte(record.ETagMismatchMark)) && !bytes.Contains(line, []byte(markEarlierMismatch)) {
		return nil
	}
	r, err := record.Decode(line)
	if err == nil && r.HasETagMismatch() {
		e.addKey(&e.ETagMismatch, r.RawKey())
	}
	return err
}
