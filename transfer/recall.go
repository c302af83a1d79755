package transfer

import "github.com/bucketbrigade/brigade/transfer/store"

// Listed times do not show every change. A directory can be replaced by an older one, a file system can be
// rolled back, and an older version of an object can become current. A later pass therefore also compares
// both listing entries with the record of the previous pass, which costs no request.

// Change describes how a source object and its copy differ from those in the latest record of their key.
type Change uint8

// The kinds of changes. If several apply, the last one is used.
const (
	Unchanged      Change = iota
	Altered               // a size, the source's time or the copy's ETag differs
	SourceReplaced        // the source has another ETag or URL
	Unrecorded            // that record is unreadable, or shows neither a copy nor equal objects
)

// changeSinceRecord compares two objects with the latest record of their key. A job without a ledger, such
// as a plan for a cluster, has only the listed times to go by.
func (e *taskEnv) changeSinceRecord(src, dst *store.Object) Change {
	if e.ledger == nil || !areObjects(src, dst) {
		return Unchanged
	}
	return e.ledger.Recall(src, dst, storedAt(dst))
}

// differsFromRecord reports whether a record shows that either object has changed since an earlier pass.
func (e *taskEnv) differsFromRecord(src, dst *store.Object) bool {
	change := e.changeSinceRecord(src, dst)
	return change == Altered || change == SourceReplaced
}
