package record

// Former says that a job has had a copy under a key which its pass neither copied nor found equal. Each pass
// replaces the records of the one before, so it has to repeat that.
type Former string

// The values of Record.Former.
const (
	FormerKey   Former = "key"   // an earlier pass copied the key, or found it equal
	FormerCopy  Former = "copy"  // the destination-only object in the record is that copy
	FormerMaybe Former = "maybe" // the records did not show whether the object is that copy
)

// ShowsCopy reports whether r shows that its job has copied the key or found it equal, in any pass.
func (r *Record) ShowsCopy() bool {
	return r.Outcome == Copied || r.Outcome == Skipped || r.Evidence != nil || r.Former != ""
}
