package record

// ReasonConflict is the reason recorded for a filtered object that a pass did not copy, because a
// different object was written at the destination since the cutover. Stored records are compared
// with this text, so it must not change.
const ReasonConflict = "conflict: possibly written at the destination since the cutover, and kept"

// IsConflict reports whether r has ReasonConflict.
func (r *Record) IsConflict() bool { return r.Reason == ReasonConflict }
