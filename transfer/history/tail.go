package history

import (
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
	// sameIDs and otherIDs are set if a copy has, or does not have, the ID of its source entry.
	sameIDs, otherIDs bool

	newest time.Time // the time of the destination's newest entry, to the millisecond
	ties   int       // the number of entries with that time
}

// add logs an entry.
func (r *Replay) add(entry *record.Record) error {
	if err := r.checkSurplus(entry.Entry); err != nil {
		return err
	}
	r.tail.add(entry.Entry)
	return r.log.add(entry)
}

func (t *tail) add(e *record.Entry) {
	if e.State != record.EntrySurplus {
		t.paired++
	}
	if e.State == record.EntryOmitted {
		return
	}
	t.stored++
	t.visible = !e.Marker
	t.hasNull = t.hasNull || e.DestinationID == store.NullVersion
	if isPaired(e) && e.SourceID != store.NullVersion {
		t.sameIDs = t.sameIDs || e.SourceID == e.DestinationID
		t.otherIDs = t.otherIDs || e.SourceID != e.DestinationID
	}
	if at := e.DestinationTime.Truncate(time.Millisecond); !at.Equal(t.newest) {
		t.newest, t.ties = at, 0
	}
	t.ties++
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
	case stamp.Time.Equal(t.newest):
		stamp.Time = t.newest.Add(time.Duration(t.ties))
	case stamp.Time.Before(t.newest):
		stamp.Time = t.newest.Add(time.Millisecond)
	}
	// A write with an existing ID would replace that entry. Once IDs differ, any of them may be in use.
	taken := t.otherIDs || v.ID == store.NullVersion && t.hasNull
	switch {
	case !taken && server.ValidVersionID(v.ID):
		stamp.ID = v.ID
	case v.Marker && !t.visible: // the server would ignore this marker if it had no ID
		stamp.ID = server.NewVersionID()
	}
	stamp.First = stamp.ID != "" && t.stored == 0
	return stamp
}
