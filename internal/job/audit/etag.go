package audit

// ETagMismatchText describes the objects for which record.Record.HasETagMismatch is true.
const ETagMismatchText = "copied despite an ETag mismatch (uneven parts, a nonstandard ETag, or corruption)"
