package history

import (
	"hash/maphash"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// tail summarizes the logged entries of a history, as far as the next write depends on them.
type tail struct {
	paired  int64 // the source entries that are logged
	stored  int64 // the destination entries that are logged
	visible bool  // the destination's newest entry is a version
	hasNull bool  // the destination has a null entry
	// hasVersions is set if the destination has a version other than the null version.
	hasVersions bool
	diverged    bool // the destination's newest entry is surplus, or may be
	sameIDs     bool // a copy has the ID of its source entry
	// taken holds the hashes of the destination's IDs that a pending entry may have too.
	taken map[uint64]bool

	newest time.Time // the time of the destination's newest entry, to the millisecond
	ties   int       // the number of entries with that time
}

// add logs an entry.
func (r *Replay) add(entry *record.Record) error {
	e := entry.Entry
	stamper, ok := r.Stores.Destination.(store.VersionStamper)
	foreignID := e.State != record.EntryCopied && e.DestinationID != e.SourceID
	if ok && foreignID && stamper.ValidVersionID(e.DestinationID) {
		r.tail.take(e.DestinationID)
	}
	r.tail.add(e)
	return r.log.add(entry)
}

var idSeed = maphash.MakeSeed()

func (t *tail) take(id string) {
	if t.taken == nil {
		t.taken = map[uint64]bool{}
	}
	t.taken[maphash.String(idSeed, id)] = true
}

func (t *tail) add(e *record.Entry) {
	if e.State != record.EntrySurplus {
		t.paired++
	}
	if !isStored(e) {
		return
	}
	t.stored++
	t.visible, t.diverged = !e.Marker, e.State == record.EntrySurplus
	t.hasNull = t.hasNull || e.DestinationID == store.NullVersion
	t.hasVersions = t.hasVersions || !e.Marker && e.DestinationID != store.NullVersion
	t.sameIDs = t.sameIDs || e.SourceID == e.DestinationID && e.SourceID != store.NullVersion
	if at := e.DestinationTime.Truncate(time.Millisecond); !at.Equal(t.newest) {
		t.newest, t.ties = at, 0
	}
	t.ties++
}

// isStored reports whether the destination has an entry.
func isStored(e *record.Entry) bool {
	return e.State != record.EntryOmitted && e.State != record.EntryWithheld
}

// mayOmitMarker reports whether the destination may ignore a delete marker at this point, because it
// would hide no version. A server that keeps IDs stores every marker.
func (t *tail) mayOmitMarker() bool { return !t.visible && !t.sameIDs }

// stamp returns the ID and time for the copy of v on a server that accepts them.
func (t *tail) stamp(v *store.Version, server store.VersionStamper) store.VersionStamp {
	// The server orders a history by time, and lists times to the millisecond.
	stamp := store.VersionStamp{Time: versions.Written(v).Truncate(time.Millisecond)}
	switch {
	case v.ModTime.IsZero():
	case stamp.Time.Equal(t.newest) && !t.diverged: // Another client's entry may be anywhere in its millisecond.
		stamp.Time = t.newest.Add(time.Duration(t.ties))
	case !stamp.Time.After(t.newest):
		stamp.Time = t.newest.Add(time.Millisecond)
	}
	// A write with an existing ID would replace that entry.
	taken := t.taken[maphash.String(idSeed, v.ID)] || v.ID == store.NullVersion && t.hasNull
	switch {
	case !taken && server.ValidVersionID(v.ID):
		stamp.ID = v.ID
	case v.Marker && !t.visible: // the server would ignore this marker if it had no ID
		stamp.ID = server.NewVersionID()
	}
	stamp.First = stamp.ID != "" && t.stored == 0
	return stamp
}
