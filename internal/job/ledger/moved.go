package ledger

import (
	"bytes"
	"context"
	"fmt"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/transfer/record"
)

const movedMark = `"outcome":"` + string(record.Moved) + `"`

// EachMoved calls visit for the records of the objects that a job has moved, in no particular order.
// list is its fsm.Writer.Moved. A key may have several records. EachMoved fails if a segment is lost.
func EachMoved(ctx context.Context, spool record.Spool, list []fsm.Segment, visit func(*record.Record) error) error {
	return eachRecord(ctx, spool, list, movedMark, visit)
}

// EachUnsettled is like EachMoved for the objects that a job may have moved. list is its
// fsm.Writer.Unsettled.
func EachUnsettled(ctx context.Context, spool record.Spool, list []fsm.Segment, visit func(*record.Record) error) error {
	return eachRecord(ctx, spool, list, "", func(r *record.Record) error {
		if mayBeMoved(r.Outcome, r.How) {
			return visit(r)
		}
		return nil
	})
}

// mayBeMoved reports whether a move may have deleted the source of an object with such a record.
func mayBeMoved(outcome record.Outcome, how string) bool {
	switch outcome {
	case record.Copied, record.Skipped, record.Moved:
		return true
	}
	return how == record.HowOnlyCopy
}

// EachSighting is like EachMoved for the records that have a Sighting. list is a job's fsm.Writer.Sightings.
func EachSighting(ctx context.Context, spool record.Spool, list []fsm.Segment, visit func(*record.Record) error) error {
	return eachRecord(ctx, spool, list, `"sighting":"`, visit)
}

// eachRecord calls visit for the records and entries whose text contains mark.
func eachRecord(ctx context.Context, spool record.Spool, list []fsm.Segment, mark string, visit func(*record.Record) error) error {
	in := newReader(spool)
	return in.Walk(ctx, manifest.All(list...), func(s fsm.Segment, _ int64) error {
		text, lost, err := in.Text(ctx, s, nil)
		if lost {
			return fmt.Errorf("segment %x is lost", s.Name)
		}
		for line := range bytes.Lines(text) {
			if err != nil || !bytes.Contains(line, []byte(mark)) {
				continue
			}
			var r *record.Record
			r, err = record.Decode(bytes.TrimSuffix(line[bytes.IndexByte(line, '{'):], []byte("\n"))) // A merged entry begins with a number.
			if err == nil {
				err = visit(r)
			}
		}
		return err
	})
}
