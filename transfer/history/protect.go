package history

import (
	"context"
	"errors"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// ErrHoldProtected means that only the copy of a version has a legal hold. Holds have no time, so an
// application may have set it during the protected period.
var ErrHoldProtected = errors.New("the copy has a legal hold that its source lacks")

// IsConflict reports whether an error from Align or Append is a difference in a history that was
// written to during the protected period.
func (r *Replay) IsConflict(err error) bool {
	return errors.As(err, new(*Difference)) && r.dst != nil && r.dst.Len > 0 && r.protects(&r.dst.Latest)
}

func (r *Replay) protects(v *store.Version) bool {
	return r.Protects != nil && r.Protects(versions.Written(v))
}

// checkSurplus keeps a protected entry from being accepted as one that the source once had.
func (r *Replay) checkSurplus(e *record.Entry) error {
	if e.State != record.EntrySurplus {
		return nil
	}
	v := &store.Version{Object: store.Object{ModTime: e.DestinationTime}, ID: e.DestinationID, Marker: e.Marker}
	if r.protects(v) {
		return differs("its %s was written by another client", describe(v))
	}
	return nil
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
