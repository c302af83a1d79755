package transfer

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
)

// recordLines are records as they will stand in a segment: JSON, one a line. As text they take a third of what they take as
// values, and the collector has nothing to look at in it; thousands of them wait in each task.
type recordLines struct {
	text    []byte
	lines   []recordLine
	changed map[int][]byte // lines that were changed since
	line    bytes.Buffer   // reused

	first, last string // the lowest and the highest key
}

// recordLine is what is known of a record without reading it.
type recordLine struct {
	end      int // in the text; the line before it ends where this one begins
	failed   bool
	toDelete bool // only the destination has it, and it is to be deleted
	listed   bool // found in the destination's listing since
}

func (l *recordLines) len() int { return len(l.lines) }

// emptied returns no records, in the memory of these.
func (l *recordLines) emptied() recordLines { return recordLines{text: l.text[:0], lines: l.lines[:0]} }

// add appends one record.
func (l *recordLines) add(r *Record) error {
	if err := l.encode(r); err != nil {
		return err
	}
	if cap(l.text)-len(l.text) < l.line.Len() { // append grows by a quarter, which would copy each line five times
		l.text = slices.Grow(l.text, max(l.line.Len(), min(2*len(l.text), advanceText-len(l.text))))
	}
	key := r.ExactKey()
	if len(l.lines) == 0 {
		l.first, l.last = key, key
	}
	l.first, l.last = min(l.first, key), max(l.last, key)
	l.text = append(l.text, l.line.Bytes()...)
	l.lines = append(l.lines, recordLine{end: len(l.text), failed: r.Outcome == Failed, toDelete: r.ToDelete()})
	return nil
}

func (l *recordLines) encode(r *Record) error {
	l.line.Reset()
	if line, ok := appendRecord(l.line.AvailableBuffer(), r); ok {
		l.line.Write(append(line, '\n'))
		return nil
	}
	enc := json.NewEncoder(&l.line)
	enc.SetEscapeHTML(false)
	// By value, or every record would have to live on the heap.
	if err := enc.Encode(*r); err != nil {
		return fmt.Errorf("encode record of %q: %w", r.Key, err)
	}
	return nil
}

// at returns line i with its end.
func (l *recordLines) at(i int) []byte {
	if line, ok := l.changed[i]; ok {
		return line
	}
	start := 0
	if i > 0 {
		start = l.lines[i-1].end
	}
	return l.text[start:l.lines[i].end]
}

// change rewrites record i.
func (l *recordLines) change(i int, edit func(*Record)) error {
	r, err := DecodeRecord(bytes.TrimSuffix(l.at(i), []byte("\n")))
	if err != nil {
		return err
	}
	edit(r)
	if err := l.encode(r); err != nil {
		return err
	}
	if l.changed == nil {
		l.changed = map[int][]byte{}
	}
	l.changed[i] = slices.Clone(l.line.Bytes())
	l.lines[i].failed = r.Outcome == Failed
	return nil
}

// listed notes that the object of record i, whose Listed is not set, was found in the destination's listing.
func (l *recordLines) listed(i int) { l.lines[i].listed = true }

// listedEnd takes the place of the end of the line of a record that is listed.
const listedEnd = `,"listed":true}` + "\n"

// Which lines join takes.
func anyLine(*recordLine) bool        { return true }
func failedLine(l *recordLine) bool   { return l.failed }
func deletionLine(l *recordLine) bool { return l.toDelete }

// join returns the text of the records that are wanted, and how many they are. The text may be their own memory.
func (l *recordLines) join(wanted func(*recordLine) bool) (text []byte, lines int64) {
	size := 0
	for i := range l.lines {
		if wanted(&l.lines[i]) {
			size += len(l.at(i)) + len(listedEnd)
			lines++
		}
	}
	if int(lines) == l.len() && l.changed == nil && !slices.ContainsFunc(l.lines, func(line recordLine) bool { return line.listed }) {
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
			text = append(text[:len(text)-len("}\n")], listedEnd...)
		}
	}
	return text, lines
}
