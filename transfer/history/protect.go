package history

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// ErrHoldProtected means that only the copy of a version has a legal hold. Holds have no time, so an
// application may have set it during the protected period.
var ErrHoldProtected = errors.New("the copy has a legal hold that its source lacks")

// IsConflict reports whether an error from Append is a difference in a history that was written to during
// the protected period.
func (r *Replay) IsConflict(err error) bool {
	current, _ := r.Current()
	if current == nil || r.Protects == nil {
		return false
	}
	return errors.As(err, new(*Difference)) && r.Protects(versions.Written(current))
}

// Histories returns the histories that Align or Preview has read. After Preview, dst may be nil.
func (r *Replay) Histories() (src, dst *versions.History) { return r.src, r.dst }

// Current returns the destination's current entry, or nil if it has none. It also reports whether Align
// has paired that entry with one of the source's.
func (r *Replay) Current() (entry *store.Version, paired bool) {
	if r.dst == nil || r.dst.Len == 0 {
		return nil, false
	}
	return &r.dst.Latest, !r.tail.diverged
}

// HideNewerRemedy is the Difference.Remedy of an error from CheckNewer.
const HideNewerRemedy = "to make the source's entry current, run the job with migration.hide_newer=true, which deletes no data"

// CheckNewer returns a *Difference if Append would hide an entry that may be another client's: the
// destination's current entry is surplus, differs from the source's, and is newer than both that entry and
// the time since, by the source's clock.
func (r *Replay) CheckNewer(ctx context.Context, since time.Time) (err error) {
	s := &r.src.Latest
	written := versions.Written(s)
	if written.Nanosecond() == 0 { // the time may have been truncated
		written = written.Add(time.Second - 1)
	}
	d, paired := r.Current()
	switch {
	case d == nil, paired: // The destination has nothing of its own to hide.
		return nil
	case !r.writtenAfter(d, written), !r.writtenAfter(d, since): // Its entry is older.
		return nil
	case s.Marker && d.Marker: // The key stays deleted.
		return nil
	case sameID(s, d): // Its entry is a copy, which may be damaged.
		return nil
	}
	same := !s.Marker && !d.Marker
	if same && s.ETag != d.ETag { // A damaged copy keeps its ETag.
		var difference string
		_, difference, err = r.Engine.Compare(ctx, s, d, false)
		same = difference == "" && err == nil
	}
	if same {
		same, err = r.sameMetadata(ctx, s, d)
	}
	if same || err != nil {
		return err
	}
	reason := fmt.Sprintf("its current %s is newer than the source's, and another client may have written it", describe(d))
	return &Difference{Reason: differsPrefix + reason, remedy: HideNewerRemedy}
}

// CheckUnwritten returns an error that wraps a *Difference if Protects is set, and another client
// has added an entry since Align. The next write would hide that entry.
func (r *Replay) CheckUnwritten(ctx context.Context) error {
	if r.Protects == nil {
		return nil
	}
	if err := r.listDestination(ctx); err != nil || r.dst.Len <= r.tail.stored {
		return err
	}
	return &store.Error{Op: "copy", Key: r.key, Class: store.Permanent, Err: r.wrongLength(r.tail.stored)}
}
