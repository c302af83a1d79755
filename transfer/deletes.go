package transfer

import "github.com/bucketbrigade/brigade/transfer/record"

// Deletes configures how a job handles objects that exist only at the destination. A pass first
// finds all such objects. The state machine then checks the totals, and only then creates the tasks
// that delete them.
type Deletes struct {
	Apply bool // if false, the pass only reports what it would delete
	// Trash is the destination directory, ending in "/", that deleted objects are moved to. It is
	// "" if the job has no trash.
	Trash string
	// Excluded also deletes the destination objects that the job's filter excludes.
	Excluded bool
	// PruneDirs removes the destination directories that deleting has emptied.
	PruneDirs bool
	// Others returns the reason why this job must not delete key, for example because another job
	// copies to it, or "" if there is no such reason. It may be nil.
	Others func(key string) string
	// Moved is like Others, for the keys that a move has brought from the same source.
	Moved func(key string) string
	// Unversioned reports whether a source that shows a point in time keeps no versions of key. It may
	// be nil.
	Unversioned func(key string) bool

	overlaps overlaps
}

// applied reports whether the job actually deletes objects.
func (d *Deletes) applied() bool { return d != nil && d.Apply }

// staysFor is the prefix of the reason recorded for a destination-only object that is not deleted.
var staysFor = record.CodeNotSelected.Text()
