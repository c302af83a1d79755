package transfer

import (
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Under the destination of another job, a job deletes only its own unchanged copies, and only if the other job
// never had the key. To keep any other object is normal. An own copy that stays for lack of knowledge is
// contested, and makes the verdict negative.

// Certainty is the degree to which records show a fact. The values are ordered.
type Certainty uint8

// The degrees of certainty.
const (
	No Certainty = iota
	Maybe
	Yes
)

// Sharing looks up the keys for which Deletes.Others has a reason.
type Sharing interface {
	// IsOwn reports whether dst, which was stored at the given time, is a copy that the job has made or found
	// equal, and has not changed since.
	IsOwn(dst *store.Object, stored time.Time) Certainty
	// IsNeeded reports whether another job has copied a key or found it equal. An unfinished job may yet do so.
	// With Maybe, job names such a job if it is known.
	IsNeeded(key string) (_ Certainty, job string)
}

// ownership returns Sharing.IsOwn for an object under another job's destination, and No for any other.
func (d *Deletes) ownership(o *store.Object) Certainty {
	switch {
	case d.Sharing == nil, d.Others(o.Key) == "":
		return No
	case o.Kind == store.KindDir: // It may hold the other job's objects.
		return No
	}
	return d.Sharing.IsOwn(o, storedAt(o))
}

// sharedReason returns why another job keeps this one from deleting an object, or "". d may be nil.
func (d *Deletes) sharedReason(o *store.Object) (why string, contested bool) {
	if d == nil || d.Others == nil {
		return "", false
	}
	own := d.ownership(o)
	if own == No {
		return d.Others(o.Key), false
	}
	switch needed, other := d.Sharing.IsNeeded(o.Key); {
	case needed == Yes:
		return d.Others(o.Key), false
	case other != "":
		return "job " + other + " may need it, and is unfinished or lacks records", true
	case needed == Maybe, own == Maybe:
		return "the records do not show whether it belongs to another job", true
	}
	return "", false
}

// isShared reports whether a key is under another job's destination.
func (d *Deletes) isShared(key string) bool { return d.Others != nil && d.Others(key) != "" }

// sharedObstacleReason returns why another job keeps this one from removing a directory that blocks a copy, or "".
// It does not judge the objects in the directory.
func (d *Deletes) sharedObstacleReason(dir string) string {
	if !d.isShared(dir) {
		return ""
	}
	if d.Sharing != nil {
		if needed, _ := d.Sharing.IsNeeded(dir); needed == No {
			return ""
		}
	}
	return d.Others(dir)
}

// former returns the Record.Former with which the next pass recognizes a destination-only object that stays.
func (d *Deletes) former(o *store.Object) record.Former {
	switch d.ownership(o) {
	case No:
		return ""
	case Yes:
		return record.FormerCopy
	default:
		if needed, _ := d.Sharing.IsNeeded(o.Key); needed == Yes { // It is probably the other job's.
			return ""
		}
		return record.FormerMaybe
	}
}

// countContested counts an object that stays for the reason why, if that is because it is contested.
func (d *Deletes) countContested(counts *Counts, o *store.Object, why string) {
	if !d.applied() {
		return
	}
	if shared, contested := d.sharedReason(o); contested && why == shared {
		counts.Contested = 1
	}
}
