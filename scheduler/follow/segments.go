package follow

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// batchLine is one line in the segment of a batch.
type batchLine struct {
	Bucket string `json:"b,omitempty"`
	Key    []byte `json:"k,omitempty"`
	Since  int64  `json:"t"`           // arrival time in Unix nanoseconds
	Class  string `json:"c,omitempty"` // error class of the last attempt, if it failed
	Sample bool   `json:"s,omitempty"` // the key has not changed; see queueSample
}

// segmentWriter stores lines in as many segments as they need.
type segmentWriter struct {
	spool    record.Spool
	text     []byte
	lines    int64
	segments []fsm.Segment
}

// add appends a line, which must not contain a newline.
func (w *segmentWriter) add(ctx context.Context, line []byte) error {
	w.text = append(append(w.text, line...), '\n')
	w.lines++
	if len(w.text) < record.MaxText {
		return nil
	}
	return w.flush(ctx)
}

// flush ends the current segment, unless it is empty.
func (w *segmentWriter) flush(ctx context.Context) error {
	if w.lines == 0 {
		return nil
	}
	data, err := record.Compress(w.text)
	if err != nil {
		return err
	}
	name, err := w.spool.Put(ctx, data)
	if err != nil {
		return fmt.Errorf("store a segment: %w", err)
	}
	w.segments = append(w.segments, fsm.Segment{Name: name[:], Lines: w.lines})
	w.text, w.lines = w.text[:0], 0
	return nil
}

// writeBatches stores lines in order, and returns their batches without IDs.
func writeBatches(ctx context.Context, spool record.Spool, lines []batchLine) (batches []fsm.ChangeBatch, err error) {
	w := segmentWriter{spool: spool}
	for i := range lines {
		text, _ := json.Marshal(&lines[i]) // strings, bytes and integers always encode
		if err := w.add(ctx, text); err != nil {
			return nil, err
		}
	}
	if err := w.flush(ctx); err != nil {
		return nil, err
	}
	for _, segment := range w.segments {
		b := fsm.ChangeBatch{Segment: segment, Since: lines[0].Since}
		for _, line := range lines[:segment.Lines] {
			b.Since = min(b.Since, line.Since)
		}
		batches, lines = append(batches, b), lines[segment.Lines:]
	}
	return batches, nil
}

// readLines calls f for each line of a segment or manifest.
func readLines(ctx context.Context, spool record.Spool, segment fsm.Segment, f func(line []byte) error) error {
	segments, err := manifest.Leaves(ctx, spool, []fsm.Segment{segment})
	if err != nil {
		return err
	}
	for i := range segments {
		data, err := spool.Get(ctx, [32]byte(segments[i].Name))
		if err != nil {
			return fmt.Errorf("read a segment: %w", err)
		}
		for line, err := range record.Lines(data) {
			if err == nil {
				err = f(line)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// readRecords calls f for each record of a segment or manifest.
func readRecords(ctx context.Context, spool record.Spool, segment fsm.Segment, f func(*record.Record)) error {
	return readLines(ctx, spool, segment, func(line []byte) error {
		r, err := record.Decode(line)
		if err == nil {
			f(r)
		}
		return err
	})
}

const (
	mergeSegments = 32   // number of small segments that are merged at a time
	smallSegment  = 2500 // in lines
)

// mergeRecords combines the small segments at the end of a job's ChangeRecords, so that the bounded
// list holds many records. It returns nil if there are too few. Records that prove nothing are
// dropped, because a failing key would otherwise displace all others.
func mergeRecords(ctx context.Context, spool record.Spool, list []fsm.Segment) (*fsm.MergeRecords, error) {
	first := len(list)
	for first > 0 && !list[first-1].Manifest && list[first-1].Lines < smallSegment {
		first--
	}
	if len(list)-first < mergeSegments {
		return nil, nil
	}
	w := segmentWriter{spool: spool}
	var failed error
	for _, segment := range list[first:] {
		// An unreadable segment loses only its evidence.
		_ = readLines(ctx, spool, segment, func(line []byte) error {
			head, err := record.DecodeHead(line)
			if err == nil && failed == nil && isEvidence(head.Outcome) {
				failed = w.add(ctx, line)
			}
			return err
		})
	}
	if failed == nil {
		failed = w.flush(ctx)
	}
	return &fsm.MergeRecords{Count: len(list) - first, First: list[first].Name, Into: w.segments}, failed
}

func isEvidence(o record.Outcome) bool {
	return o == record.Copied || o == record.Deleted || o == record.Version
}
