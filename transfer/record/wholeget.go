package record

import "strings"

// The reasons of a URL that was copied from one response, because its server has no reliable length, ranges
// or validators. They are stored, and must not change.
const (
	ReasonWholeChecksum = "downloaded with one whole GET; its checksum has matched"
	ReasonWholeLength   = "downloaded with one whole GET; only its length was checked"
	ReasonWholeEnd      = "downloaded with one whole GET; only the end of the response was checked"
)

// WholeGET returns the one of those reasons that r has, or "".
func (r *Record) WholeGET() string {
	if r.Outcome != Copied {
		return ""
	}
	for _, reason := range [...]string{ReasonWholeChecksum, ReasonWholeLength, ReasonWholeEnd} {
		if strings.Contains(r.Reason, reason) {
			return reason
		}
	}
	return ""
}
