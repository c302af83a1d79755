package worker

import (
	"context"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// switchedProtection implements transfer.SwitchedProtection with the job's own records.
type switchedProtection struct{ *protection }

// extraName is the suffix under which protection caches a key that only the destination had.
const extraName = "\x00extra"

// addAfterSwitch completes the entry of r in keys with what only a switchedProtection needs.
func (p *protection) addAfterSwitch(keys map[uint64]filledKey, r *record.Record) {
	p.addTags(keys, r)
	switch r.Outcome {
	case record.Extra:
		keys[p.hash(r.RawKey()+extraName)] = filledKey{}
	case record.Copied, record.Skipped, record.Deleted:
		name := p.hash(r.RawKey())
		k := keys[name]
		k.at = r.At.UnixNano()
		if r.Outcome != record.Deleted {
			k.source, k.etag = p.hash(r.Version), p.hash(r.ETag)
		}
		if r.Outcome != record.Deleted && !r.StoredAt.IsZero() {
			k.stored = r.StoredAt.UnixNano()
		}
		// Such a record omits an ETag that both sides have. Without it, an application's object of the same
		// size would pass for a copy that was stored in the same second.
		if r.Outcome == record.Skipped && k.stored != 0 && k.etag == 0 {
			k.etag = k.source
		}
		keys[name] = k
	}
}

// ArrivalOf implements transfer.SwitchedProtection.
func (p switchedProtection) ArrivalOf(ctx context.Context, src, dst *store.Object) (a transfer.Arrival) {
	err := p.each(ctx, src.Key, "", true, func(k filledKey) bool {
		if !k.namesSource(p.hash(src.ETag), src.Size, src.ModTime) {
			return true
		}
		a.Arrived = true
		if stored := timeOf(k.stored); stored.After(a.Stored) {
			a.Stored = stored
		}
		a.Intact = dst != nil && k.size < 0 && k.etag == p.hash(dst.ETag)
		return dst != nil && !a.Intact
	})
	if err != nil {
		return transfer.Arrival{}
	}
	return a
}

// namesSource reports whether the record is about a copy of the source object with the given values.
func (k filledKey) namesSource(etag uint64, size int64, modified time.Time) bool {
	switch {
	case k.source != etag:
		return false
	case k.size < 0: // The digest of a history covers all of its entries.
		return etag != 0
	case k.author == transfer.AuthorUnknown:
		return false
	}
	return k.size == size && record.SameTime(time.Unix(0, k.modified), modified)
}

// FateOf implements transfer.SwitchedProtection. The records of a pass and those of the changes during it
// are not in order, so their times decide.
func (p switchedProtection) FateOf(ctx context.Context, key string) transfer.Fate {
	fate, latest := transfer.FateUnseen, int64(0)
	err := p.each(ctx, key, "", false, func(k filledKey) bool {
		if fate != transfer.FateUnseen && k.at <= latest {
			return true
		}
		fate, latest = transfer.FateKept, k.at
		if k.author == transfer.AuthorUnknown {
			fate = transfer.FateDeleted
		}
		return true
	})
	if err == nil && fate == transfer.FateUnseen {
		err = p.each(ctx, key, extraName, false, func(filledKey) bool {
			fate = transfer.FateKept
			return false
		})
	}
	if err != nil {
		return transfer.FateKept
	}
	return fate
}

// tagsName returns the suffix under which protection caches the tags of a source object or version.
func tagsName(versionID, etag string) string { return "\x00tags\x00" + versionID + "\x00" + etag }

// addTags adds the tags that r has noted to keys, unless a later record has done so.
func (p *protection) addTags(keys map[uint64]filledKey, r *record.Record) {
	tags, versionID := r.NotedTags(), ""
	if tags == "" {
		return
	}
	if r.Entry != nil {
		versionID = r.Entry.SourceID
	}
	name := p.hash(r.RawKey() + tagsName(versionID, r.Version))
	if earlier, known := keys[name]; !known || earlier.at <= r.At.UnixNano() {
		keys[name] = filledKey{tags: strings.Clone(tags), at: r.At.UnixNano()}
	}
}

var _ transfer.TagRecords = switchedProtection{}

// TagsOf implements transfer.TagRecords. As in FateOf, the times of the records decide.
func (p switchedProtection) TagsOf(ctx context.Context, src *store.Object, versionID string) string {
	var latest filledKey
	err := p.each(ctx, src.Key, tagsName(versionID, src.ETag), true, func(k filledKey) bool {
		if latest.tags == "" || k.at > latest.at {
			latest = k
		}
		return true
	})
	if err != nil {
		return ""
	}
	return latest.tags
}
