package record

import "time"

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
func (r *Record) ShowsCopy() bool { return r.DescribesCopy() || r.Former != "" }

// Copy identifies the destination object that an earlier pass wrote or found equal. Its fields are those of
// that pass's record.
type Copy struct {
	Size     int64     `json:"size"` // -1 for a history
	ModTime  time.Time `json:"mtime,omitzero"`
	ETag     string    `json:"etag,omitempty"`
	StoredAt time.Time `json:"stored_at,omitzero"`
}

// DescribesCopy reports whether the fields of r itself describe its job's copy.
func (r *Record) DescribesCopy() bool {
	return r.Outcome == Copied || r.Outcome == Skipped || r.Evidence != nil
}

// KnownCopy returns the job's copy that r describes or repeats, or nil.
func (r *Record) KnownCopy() *Copy {
	if !r.DescribesCopy() {
		return r.LastCopy
	}
	c := &Copy{Size: r.Size, ModTime: r.ModTime, ETag: r.ETag, StoredAt: r.StoredAt}
	if h := r.History; h != nil {
		if h.Deleted {
			return nil
		}
		c.Size = -1
	}
	return c
}
