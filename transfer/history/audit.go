package history

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Auditor is an Engine that may compare more than the content of the versions that are already in place. If
// the current version differs, it is copied again. The differences of older ones become losses.
type Auditor interface {
	// Audit returns the properties of src that dst lacks. The two have equal content, and either no
	// common ID, or one under which src has been rewritten.
	Audit(ctx context.Context, src, dst *store.Version) ([]store.Loss, error)
}

// audit returns the losses of the entry d, which matches s. A copy that the replay has just written has
// reported its own.
func (r *Replay) audit(ctx context.Context, s, d *store.Version) ([]string, error) {
	auditor, ok := r.Engine.(Auditor)
	if !ok || r.written != nil {
		return nil, nil
	}
	superseded := s.Latest && !d.Latest // Such a copy is surplus, whatever its headers are.
	if s.Marker || superseded || isOfSameWrite(s, d) {
		return nil, nil
	}
	lost, err := auditor.Audit(ctx, s, d)
	return record.LossLines(lost), err
}

// isOfSameWrite reports whether d is a copy of the latest write of the version s. While versioning is
// suspended, MinIO applies a self-copy in place: the version keeps its ID, but gets new headers and a new time.
func isOfSameWrite(s, d *store.Version) bool {
	return sameID(s, d) && !s.ModTime.Truncate(time.Millisecond).After(d.ModTime)
}

// RepairsHeaders reports whether the pending version has the content of the destination's current one.
func (r *Replay) RepairsHeaders() bool { return r.staleHeaders }

// hasOtherTime reports whether a copy is known to have another upload time than its source.
func hasOtherTime(e *record.Entry) bool {
	return !e.SourceTime.IsZero() && !e.DestinationTime.IsZero() && e.SourceTime.Unix() != e.DestinationTime.Unix()
}

// isRestamped reports whether a copy has neither the ID nor the listed time of its source. That
// happens to a version that is appended again after a surplus entry. Its new time may be within the
// same second, but it must be reported, because that also explains the new ID.
func isRestamped(e *record.Entry) bool {
	if e.SourceTime.IsZero() || e.SourceID == e.DestinationID {
		return false
	}
	return e.DestinationTime.UnixMilli() > e.SourceTime.UnixMilli()
}
