package history

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A surplus version may be an application's write, and so the only copy of its data. It counts as erased at
// the source only if the job's records show that it is a copy, and the source no longer has its original.

// Origins looks up the destination's versions of one key in the job's earlier records.
type Origins interface {
	// OriginOf returns what the records show about the version with the given ID.
	OriginOf(ctx context.Context, id string) (Origin, error)
	// MayBeErased reports whether a version that the source loses now counts as erased.
	MayBeErased() bool
}

// Origin describes the job's own copy of a version. It is zero for any other version.
type Origin struct {
	SourceID string // the ID of the version that the job has copied
	Erased   bool   // an earlier record has record.CauseErased
}

// trace adds the origin of a version to its record, so that the next pass knows it too. isGone reports whether
// the source is known to lack the version with the given ID. origins may be nil.
func trace(ctx context.Context, origins Origins, e *record.Entry, isGone func(id string) bool) error {
	switch {
	case origins == nil, e.Marker, !isStored(e):
		return nil
	case e.DestinationID == store.NullVersion: // Another write may get the same ID.
		return nil
	}
	origin, err := origins.OriginOf(ctx, e.DestinationID)
	if origin.SourceID == "" || err != nil {
		return err
	}
	if e.State != record.EntrySurplus {
		e.CopyOf = e.SourceID
		return nil
	}
	e.CopyOf = origin.SourceID
	switch {
	case e.Cause != "": // The source has its content.
	case origin.Erased, origins.MayBeErased() && isGone(origin.SourceID):
		e.Cause = record.CauseErased
	}
	return nil
}
