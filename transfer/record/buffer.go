package record

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// Buffer collects records in the form that a segment stores, one line of JSON each. A task holds
// thousands of them. As text they need a third of the memory, and the garbage collector does not
// scan them.
type Buffer struct {
	text    []byte
	lines   []Line
	changed map[int][]byte // replacements for the lines modified by Change, by index
	stamp   stampCache
	kinds   []kind // the kinds of the lines; a kind may occur more than once

	first, last string // the lowest and the highest key
}

// Line describes one record in a Buffer without decoding it.
type Line struct {
	end      int // the offset of the line's end; the line starts where the previous one ends
	failed   bool
	deadLink bool
	toDelete bool // the object exists only at the destination and is marked for deletion
	folder   bool // the key is that of a folder
	listed   bool // set by MarkListed
	// storedAt is the time given to MarkStored, in Unix nanoseconds; 0 means none.
	storedAt int64

	kind           int // an index of Buffer.kinds
	size, versions int64
}

// Len returns the number of records.
func (l *Buffer) Len() int { return len(l.lines) }

// Size returns the length of the records' text in bytes.
func (l *Buffer) Size() int { return len(l.text) }

// Emptied returns an empty Buffer that reuses this one's memory.
func (l *Buffer) Emptied() Buffer { return Buffer{text: l.text[:0], lines: l.lines[:0]} }

// lineRoom is the free space in bytes that Add ensures before it encodes a record. Few are longer.
const lineRoom = 1 << 10

// Add appends one record.
func (l *Buffer) Add(r *Record) error {
	// Grow the buffer explicitly. The built-in append grows it by only a quarter, which would copy
	// each line five times.
	if cap(l.text)-len(l.text) < lineRoom {
		l.text = slices.Grow(l.text, max(lineRoom, min(2*len(l.text), MaxText-len(l.text))))
	}
	text, err := appendCached(l.text, r, &l.stamp)
	if err != nil {
		return err
	}
	text = append(text, '\n')
	l.text = text
	switch key := r.RawKey(); {
	case len(l.lines) == 0:
		l.first, l.last = key, key
	case key > l.last:
		l.last = key
	case key < l.first:
		l.first = key
	}
	l.lines = append(l.lines, Line{
		end: len(l.text), failed: r.needsNewCopy(), deadLink: r.IsDeadLink(), toDelete: r.ToDelete(),
		folder: r.IsFolder(),
	})
	l.classify(&l.lines[len(l.lines)-1], r)
	return nil
}

// classify keeps the properties of r that the totals need.
func (l *Buffer) classify(line *Line, r *Record) {
	k := kindOf(r)
	line.size, line.versions = r.Size, r.versions()
	for line.kind = len(l.kinds) - 1; line.kind >= max(0, len(l.kinds)-maxKinds); line.kind-- {
		if l.kinds[line.kind] == k {
			return
		}
	}
	line.kind, l.kinds = len(l.kinds), append(l.kinds, k)
}

// totals returns the Segment.Totals of all records.
func (l *Buffer) totals() string {
	var t Tally
	for i := range l.lines {
		line := &l.lines[i]
		k := l.kinds[line.kind]
		k.set(flagListed, line.listed)
		t.add(k, line.size, line.versions)
	}
	return t.Encode()
}

// Append appends the JSON encoding of r to b, without a newline.
func Append(b []byte, r *Record) ([]byte, error) { return appendCached(b, r, nil) }

// appendCached is like Append, but uses and updates cache, unless that is nil.
func appendCached(b []byte, r *Record, cache *stampCache) ([]byte, error) {
	if line, ok := appendRecord(b, r, cache); ok {
		return line, nil
	}
	out := bytes.NewBuffer(b)
	enc := json.NewEncoder(out)
	enc.SetEscapeHTML(false)
	// Pass the record by value, or every record would escape to the heap.
	if err := enc.Encode(*r); err != nil {
		return nil, fmt.Errorf("encode record of %q: %w", r.Key, err)
	}
	return out.Bytes()[:out.Len()-len("\n")], nil
}

// at returns line i, including its newline.
func (l *Buffer) at(i int) []byte {
	if line, ok := l.changed[i]; ok {
		return line
	}
	start := 0
	if i > 0 {
		start = l.lines[i-1].end
	}
	return l.text[start:l.lines[i].end]
}

// Change applies edit to record i.
func (l *Buffer) Change(i int, edit func(*Record)) error {
	r, err := Decode(bytes.TrimSuffix(l.at(i), []byte("\n")))
	if err != nil {
		return err
	}
	edit(r)
	line, err := Append(make([]byte, 0, len(l.at(i))), r)
	if err != nil {
		return err
	}
	if l.changed == nil {
		l.changed = map[int][]byte{}
	}
	l.changed[i] = append(line, '\n')
	l.lines[i].failed = r.needsNewCopy()
	l.classify(&l.lines[i], r)
	return nil
}

// MarkListed records that the object of record i was found in the destination's listing. The record
// must not already have Listed set.
func (l *Buffer) MarkListed(i int) { l.lines[i].listed = true }

// MarkStored is like MarkListed, and also sets the record's StoredAt, unless at is zero.
func (l *Buffer) MarkStored(i int, at time.Time) {
	l.MarkListed(i)
	if nanos := at.UnixNano(); time.Unix(0, nanos).Equal(at) {
		l.lines[i].storedAt = nanos
	}
}

// maxMarks is the maximum length of the fields that appendMarks adds to a record.
const maxMarks = len(`,"listed":true,"stored_at":""`) + len(time.RFC3339Nano)

// appendMarks adds the fields of a line that was marked as listed to the last record in text.
func (line *Line) appendMarks(text []byte) []byte {
	w := recordWriter{b: append(text[:len(text)-len("}\n")], `,"listed":true`...)}
	if line.storedAt != 0 {
		w.time(`,"stored_at":`, time.Unix(0, line.storedAt).UTC())
	}
	return append(w.b, "}\n"...)
}

// AnyLine selects every record.
func AnyLine(*Line) bool { return true }

// FailedLine selects the records of failed objects, and of unmoved ones whose copies differ.
func FailedLine(l *Line) bool { return l.failed }

// DeletionLine selects the records of objects that are to be deleted.
func DeletionLine(l *Line) bool { return l.toDelete }

// FolderLine selects the records whose keys are those of folders.
func FolderLine(l *Line) bool { return l.folder }

// join returns the text of the selected records and their number. The text may alias the buffer's
// memory.
func (l *Buffer) join(wanted func(*Line) bool) (text []byte, lines int64) {
	size := 0
	for i := range l.lines {
		if wanted(&l.lines[i]) {
			size += len(l.at(i)) + maxMarks
			lines++
		}
	}
	if int(lines) == l.Len() && l.changed == nil && !slices.ContainsFunc(l.lines, func(line Line) bool { return line.listed }) {
		return l.text, lines
	}
	text = make([]byte, 0, size)
	for i := range l.lines {
		line := &l.lines[i]
		if !wanted(line) {
			continue
		}
		text = append(text, l.at(i)...)
		if line.listed {
			text = line.appendMarks(text)
		}
	}
	return text, lines
}

// Spool stores the selected records as one segment. It returns nil if none is selected.
func (l *Buffer) Spool(ctx context.Context, spool Spool, wanted func(*Line) bool) (*Segment, error) {
	text, lines := l.join(wanted)
	if lines == 0 {
		return nil, nil
	}
	data, err := Compress(text)
	if err != nil {
		return nil, err
	}
	name, err := spool.Put(ctx, data)
	if err != nil {
		return nil, err
	}
	s := &Segment{Name: name, Lines: lines, First: displayKey(l.first), Last: displayKey(l.last)}
	if int(lines) == l.Len() {
		s.Totals = l.totals()
	}
	return s, nil
}
