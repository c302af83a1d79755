package history

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Auditor is an Engine that may compare more than the content of the versions that are already in place. If
// the current version differs, it is copied again. The differences of older ones become losses.
type Auditor interface {
	// Audit returns the properties of src that dst lacks. The two have equal content, but no common ID.
	Audit(ctx context.Context, src, dst *store.Version) ([]store.Loss, error)
}

// audit returns the losses of the entry d, which matches s. A copy that the replay has just written has
// reported its own.
func (r *Replay) audit(ctx context.Context, s, d *store.Version) ([]string, error) {
	auditor, ok := r.Engine.(Auditor)
	if !ok || r.written != nil {
		return nil, nil
	}
	if s.Marker || sameID(s, d) {
		return nil, nil
	}
	lost, err := auditor.Audit(ctx, s, d)
	return record.LossLines(lost), err
}

// RepairsHeaders reports whether the pending version has the content of the destination's current one.
func (r *Replay) RepairsHeaders() bool { return r.staleHeaders }

// hasOtherTime reports whether a copy is known to have another upload time than its source.
func hasOtherTime(e *record.Entry) bool {
	return !e.SourceTime.IsZero() && !e.DestinationTime.IsZero() && e.SourceTime.Unix() != e.DestinationTime.Unix()
}
