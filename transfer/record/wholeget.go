package record

// The reasons of a URL that was copied from one response, because its server has no reliable length, ranges
// or validators. They are stored, and must not change.
const (
	ReasonWholeChecksum = "downloaded with one whole GET; its checksum has matched"
	ReasonWholeLength   = "downloaded with one whole GET; only its length was checked"
	ReasonWholeEnd      = "downloaded with one whole GET; only the end of the response was checked"
)
