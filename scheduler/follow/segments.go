package follow

import (
	"bytes"
	"context"
	"encoding/json"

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
	// NewestOnly is change.Change.NewestOnly.
	NewestOnly bool `json:"n,omitempty"`
}

// writeBatches stores lines in order, and returns their batches without IDs.
func writeBatches(ctx context.Context, spool record.Spool, lines []batchLine) (batches []fsm.ChangeBatch, err error) {
	w := manifest.Writer{Spool: spool}
	for i := range lines {
		text, _ := json.Marshal(&lines[i]) // strings, bytes and integers always encode
		if err := w.Add(ctx, text); err != nil {
			return nil, err
		}
	}
	if err := w.Flush(ctx); err != nil {
		return nil, err
	}
	for _, segment := range w.List {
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
	r := manifest.Reader{Get: spool.Get}
	return r.Walk(ctx, manifest.All(segment), func(s fsm.Segment, _ int64) error {
		text, _, err := r.Text(ctx, s, nil)
		if err != nil {
			return err
		}
		for line := range bytes.Lines(text) {
			if err := f(bytes.TrimSuffix(line, []byte("\n"))); err != nil {
				return err
			}
		}
		return nil
	})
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
func mergeRecords(ctx context.Context, spool record.Spool, owner *fsm.Job) (*fsm.MergeRecords, error) {
	list := owner.ChangeRecords
	first := len(list)
	for first > 0 && !list[first-1].Manifest && list[first-1].Lines < smallSegment {
		first--
	}
	if len(list)-first < mergeSegments {
		return nil, nil
	}
	w, migrates := manifest.Writer{Spool: spool}, owner.IsMigration()
	var failed error
	for _, segment := range list[first:] {
		unread := readLines(ctx, spool, segment, func(line []byte) error {
			head, err := record.DecodeHead(line)
			if err == nil && failed == nil && isEvidence(head.Outcome, migrates) {
				failed = w.Add(ctx, line)
			}
			return err
		})
		if unread != nil { // It may name moved objects, and may be readable later.
			return nil, nil //nolint:nilerr // The segments stay as they are.
		}
	}
	if failed == nil {
		failed = w.Flush(ctx)
	}
	return &fsm.MergeRecords{Count: len(list) - first, First: list[first].Name, Into: w.List}, failed
}

func isEvidence(o record.Outcome, migrates bool) bool {
	if o == record.Skipped { // If the record of the copy was lost, only this one keeps a later deletion from being undone.
		return migrates
	}
	return o == record.Copied || o == record.Deleted || o == record.Version || o == record.Moved
}
