package record

import "strings"

// ETagMismatchMark appears in the reason of an object that was copied although its data does not
// match the source's multipart ETag. Summaries search stored records for it, so it must not change.
const ETagMismatchMark = "the data does not match the source's multipart ETag"

// ETagMismatchReason returns the reason to record for an object with an ETag mismatch.
func ETagMismatchReason(readTwice bool) string {
	if readTwice {
		return ETagMismatchMark + ", but two reads agree"
	}
	return ETagMismatchMark + ", and was read only once"
}

// HasETagMismatch reports whether this pass or, according to r.Evidence, an earlier one copied the
// object although its data did not match the source's multipart ETag.
func (r *Record) HasETagMismatch() bool {
	if r.Evidence != nil {
		return r.Evidence.ETagMismatch
	}
	return r.Outcome == Copied && strings.Contains(r.Reason, ETagMismatchMark)
}
