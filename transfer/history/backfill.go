package history

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// canBackfill reports whether the history begins with omitted delete markers that can be inserted.
// MinIO ignores a marker for a key without entries, but accepts one with an earlier time once the
// first version exists.
func (r *Replay) canBackfill() bool {
	t := &r.tail
	return !r.Verify && r.Stores.DestinationState.Enabled && t.leading > 0 && t.firstKept && !t.otherIDs
}

// backfill inserts the omitted markers before the first version, oldest first.
func (r *Replay) backfill(ctx context.Context, server store.VersionStamper) error {
	t := &r.tail
	return r.log.update(ctx, func(entry *record.Record) error {
		e := entry.Entry
		if e.State != record.EntryOmitted || t.leading == 0 {
			return nil
		}
		stamp := store.VersionStamp{ID: e.SourceID, Time: e.SourceTime.Add(time.Duration(e.Index))}
		if !stamp.Time.Before(t.first) { // the two were written in the same millisecond
			stamp.Time = t.first.Add(-time.Duration(t.leading))
		}
		t.leading--
		if !server.ValidVersionID(stamp.ID) || stamp.ID == store.NullVersion && t.hasNull {
			return nil
		}
		e.State, e.DestinationID = record.EntryCopied, stamp.ID
		err := r.repeatUnwritten(ctx, func() error {
			_, uncertain, err := r.sendMarker(ctx, stamp)
			if uncertain != nil && err == nil {
				return r.awaitWrite(ctx, uncertain)
			}
			return err
		})
		t.stored++
		return err
	})
}
