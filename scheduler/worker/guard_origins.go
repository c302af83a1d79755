package worker

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// addOrigin adds r to keys if it shows that the job has written a version. owner is the latest record of a key
// that precedes r in its segment, or nil.
func (p *protection) addOrigin(keys map[uint64]filledKey, r, owner *record.Record) {
	e := r.Entry
	if e == nil || e.Marker || e.DestinationID == "" {
		return
	}
	if owner != nil && owner.Key != r.Key {
		owner = nil
	}
	k := filledKey{sourceID: e.CopyOf, erased: e.Cause == record.CauseErased}
	if k.sourceID == "" && isOwnEntry(e, owner) {
		k.sourceID = e.SourceID
	}
	if owner != nil && !k.erased {
		k.at = owner.At.UnixNano()
	}
	if k.sourceID != "" {
		keys[p.hash(r.RawKey()+entryName("origin", e.DestinationID, ""))] = k
	}
}

// isOwnEntry reports whether an entry is a copy, rather than another client's write with equal content. owner
// is the record of its key, or nil.
func isOwnEntry(e *record.Entry, owner *record.Record) bool {
	switch {
	case e.State == record.EntryCopied, e.SourceID == e.DestinationID:
		return true
	case owner == nil || owner.History == nil:
		return false
	case owner.History.Surplus > 0: // Entry.CopyOf is then set for each of the job's copies.
		return false
	}
	return provesWrite(owner)
}

// OriginOf implements transfer.EntryRecords.
func (p *protection) OriginOf(ctx context.Context, key, id string) (origin transfer.VersionOrigin, err error) {
	err = p.each(ctx, key, entryName("origin", id, ""), true, func(k filledKey) bool {
		// A change may have been copied after the pass listed the source, which then only seems to lack it.
		if p.passStart != 0 && k.at > p.passStart {
			return true
		}
		origin = transfer.VersionOrigin{SourceID: k.sourceID, Erased: k.erased}
		return false
	})
	if err != nil {
		return origin, record.SpoolError(ctx, "read the records of earlier passes", record.SegmentLost, err)
	}
	return origin, nil
}
