package manifest

import (
	"context"
	"fmt"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// Writer stores lines in as many segments as they need.
type Writer struct {
	Spool record.Spool
	// List holds the segments that have been stored, in order.
	List []fsm.Segment

	text  []byte
	lines int64
}

// Add appends a line, which must not contain a newline. It first ends the current segment if the
// line would make it longer than record.MaxText.
func (w *Writer) Add(ctx context.Context, line []byte) error {
	if len(w.text)+len(line) >= record.MaxText {
		if err := w.Flush(ctx); err != nil {
			return err
		}
	}
	w.text = append(append(w.text, line...), '\n')
	w.lines++
	return nil
}

// Discard drops the lines that have not been flushed.
func (w *Writer) Discard() { w.text, w.lines = w.text[:0], 0 }

// Flush stores the buffered lines as a segment, unless there are none.
func (w *Writer) Flush(ctx context.Context) error {
	if w.lines == 0 {
		return nil
	}
	data, err := record.Compress(w.text)
	if err != nil {
		return err
	}
	name, err := w.Spool.Put(ctx, data)
	if err != nil {
		return fmt.Errorf("store a segment: %w", err)
	}
	w.List = append(w.List, fsm.Segment{Name: name[:], Lines: w.lines})
	w.Discard()
	return nil
}
