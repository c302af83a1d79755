package history

import (
	"context"
	"encoding/binary"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store/sorting"
)

// logMemory is the size in bytes above which a Log moves to a temporary file.
const logMemory = 32 << 10

// Log holds one record for each entry of a history, oldest first, in a bounded amount of memory.
type Log struct{ records *sorting.Sorter }

func newLog() *Log { return &Log{sorting.New(logMemory)} }

// add numbers and appends a record.
func (l *Log) add(r *record.Record) error {
	r.Entry.Index = l.records.Len()
	text, err := record.Append(nil, r)
	if err != nil {
		return err
	}
	return l.records.Add(string(binary.BigEndian.AppendUint64(nil, uint64(r.Entry.Index))), text)
}

// Drain calls visit for each record in order, and then discards the log.
func (l *Log) Drain(ctx context.Context, visit func(*record.Record) error) error {
	defer l.Discard()
	sorted, err := l.records.Sorted(ctx)
	if err != nil {
		return err
	}
	defer sorted.Close()
	for ; ; sorted.Take() {
		_, text, ok, err := sorted.Peek()
		if err != nil || !ok {
			return err
		}
		r, err := record.Decode(text)
		if err != nil {
			return err
		}
		if err := visit(r); err != nil {
			return err
		}
	}
}

// update applies edit to each record in order.
func (l *Log) update(ctx context.Context, edit func(*record.Record) error) error {
	old := *l
	*l = *newLog()
	return old.Drain(ctx, func(r *record.Record) error {
		if err := edit(r); err != nil {
			return err
		}
		return l.add(r)
	})
}

// Discard releases the log's temporary file. l may be nil.
func (l *Log) Discard() {
	if l != nil {
		l.records.Discard()
	}
}
