package record

// ReasonConflict is the reason recorded for an object that a pass would have overwritten or deleted,
// but kept because it was written at the destination since the cutover. The outcome is Filtered in
// the first case, and Extra or Kept in the second. Stored records are compared with this text, so it
// must not change.
const ReasonConflict = "conflict: written at the destination since the cutover, and kept"

// IsConflict reports whether r has ReasonConflict.
func (r *Record) IsConflict() bool { return r.Reason == ReasonConflict }
