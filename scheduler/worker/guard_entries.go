package worker

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// entryName returns the suffix under which protection caches an entry of a key's history. side is "source"
// or "destination". Every write without versioning reuses the null ID, so its ETag counts too.
func entryName(side, id, etag string) string {
	if id != store.NullVersion {
		etag = ""
	}
	return "\x00" + side + "\x00" + id + "\x00" + etag
}

// addEntry adds r to keys under both of its names, if it pairs two entries of a history.
func (p *protection) addEntry(keys map[uint64]filledKey, r *record.Record) {
	if e := r.Entry; e != nil && e.SourceID != "" && e.DestinationID != "" {
		k := filledKey{copyID: e.DestinationID}
		keys[p.hash(r.RawKey()+entryName("source", e.SourceID, r.Version))] = k
		keys[p.hash(r.RawKey()+entryName("destination", e.DestinationID, r.ETag))] = k
	}
}

// CopyOf implements transfer.EntryRecords.
func (p *protection) CopyOf(ctx context.Context, src *store.Version) (id string, err error) {
	err = p.each(ctx, src.Key, entryName("source", src.ID, src.ETag), false, func(k filledKey) bool {
		id = k.copyID
		return false
	})
	if err != nil {
		return "", record.SpoolError(ctx, "read the records of earlier passes", record.SegmentLost, err)
	}
	return id, nil
}

// Recorded implements transfer.EntryRecords. If the records cannot be read, the entry is unknown.
func (p *protection) Recorded(dst *store.Version, own bool) (found bool) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	_ = p.each(ctx, dst.Key, entryName("destination", dst.ID, dst.ETag), own, func(filledKey) bool {
		found = true
		return false
	})
	if found || !dst.Marker {
		return found
	}
	// The marker of a key that the source has lost completely is recorded only as a deletion.
	_ = p.each(ctx, dst.Key, "", own, func(k filledKey) bool {
		found = k.author == transfer.AuthorUnknown && k.size == 0
		return false
	})
	return found
}
