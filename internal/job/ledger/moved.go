package ledger

import (
	"bytes"
	"context"
	"fmt"
	"strconv"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// The entry of a moved object is its record. Unlike other entries, it outlasts the source object,
// and only another copy of the key replaces it.

const movedMark = `"outcome":"` + string(record.Moved) + `"`

// isMoved reports whether e, which may be nil, is the entry of a moved object.
func (e *entry) isMoved() bool { return e != nil && e.Outcome == record.Moved }

// appendMoved appends the entry for an object that pass p moved.
func appendMoved(b []byte, r *record.Record, p *fsm.PassRecords) ([]byte, error) {
	e := record.Record{
		Key: r.Key, KeyBase64: r.KeyBase64, Outcome: r.Outcome, Size: r.Size, ModTime: r.ModTime, Version: r.Version,
		Sums: r.Sums, How: r.How, At: r.At, Evidence: &record.Evidence{Pass: p.Pass, At: r.At, Lost: r.Lost},
	}
	return record.Append(append(strconv.AppendUint(b, p.Incarnation, 10), ' '), &e)
}

// applyMoved returns the entry that a key has after an event of kind eventMoved.
func applyMoved(e *entry, event []byte) (*entry, error) {
	next, err := parseEntry(bytes.Clone(event[1:]))
	if err != nil || e.isMoved() && next.At.Before(e.At) {
		return e, err
	}
	return next.withLosses(record.MergeLosses(e.losses(), next.losses()))
}

// EachMoved calls visit for the records of the objects that a job has moved, in no particular order.
// list is its fsm.Writer.Moved. A key may have several records. EachMoved fails if a segment is lost.
func EachMoved(ctx context.Context, spool record.Spool, list []fsm.Segment, visit func(*record.Record) error) error {
	return eachRecord(ctx, spool, list, movedMark, visit)
}

// EachUnsettled is like EachMoved for the objects that a job may have moved. list is its
// fsm.Writer.Unsettled.
func EachUnsettled(ctx context.Context, spool record.Spool, list []fsm.Segment, visit func(*record.Record) error) error {
	return eachRecord(ctx, spool, list, "", func(r *record.Record) error {
		if r.Outcome == record.Copied || r.Outcome == record.Skipped || r.Outcome == record.Moved || r.How == record.HowOnlyCopy {
			return visit(r)
		}
		return nil
	})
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
			r, err = record.Decode(bytes.TrimSuffix(line[bytes.IndexByte(line, '{'):], newline)) // An entry begins with a number.
			if err == nil {
				err = visit(r)
			}
		}
		return err
	})
}
