package ledger

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// layer holds the records of one earlier pass.
type layer struct {
	fsm.PassRecords
	merged bool // the layer is fsm.Ledger.Merged

	mu       sync.Mutex
	opened   atomic.Bool // the following fields are set, and no longer change
	segments []*segment  // ordered by first
	partial  bool        // some segments could not be listed
}

// segment is one segment of a layer.
type segment struct {
	fsm.Segment
	position    int64  // the number of records before it in its pass
	first, last string // inclusive bounds of its keys
	reach       string // the highest last of this and all earlier elements of layer.segments

	hashes atomic.Pointer[[]uint32] // the sorted hashes of its keys; see mayHave
}

// open lists the layer's segments, unless that has been done. It reports whether all are known.
func (l *layer) open(ctx context.Context, in manifest.Reader) bool {
	if l.opened.Load() {
		return !l.partial
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.opened.Load() {
		return !l.partial
	}
	var all []*segment
	var p page
	partial := false
	err := in.Walk(ctx, manifest.All(l.Audit...), func(from fsm.Segment, at int64) error {
		s := &segment{Segment: from, position: at}
		switch {
		case s.setBounds() && !s.Manifest:
		case !p.read(ctx, in, l, s):
			partial = true
			return ctx.Err()
		case len(p.lines) == 0:
			return nil
		default:
			s.first, s.last = string(p.key(0)), string(p.key(len(p.lines)-1))
		}
		all = append(all, s)
		return nil
	})
	if ctx.Err() != nil { // Another task may still succeed.
		return false
	}
	slices.SortFunc(all, func(a, b *segment) int { return strings.Compare(a.first, b.first) })
	reach := ""
	for _, s := range all {
		reach = max(reach, s.last)
		s.reach = reach
	}
	l.segments, l.partial = all, partial || err != nil
	l.opened.Store(true)
	return !l.partial
}

// setBounds derives the bounds from those for display, which may have been shortened or masked. It
// reports whether they distinguish the segment from its neighbors.
func (s *segment) setBounds() bool {
	intact := func(bound string) string {
		if i := strings.IndexAny(bound, "…?"); i >= 0 {
			return bound[:i]
		}
		return bound
	}
	s.first, s.last = intact(s.First), intact(s.Last)
	if s.last == s.Last {
		return s.Last != ""
	}
	// The bound is the lowest key above all that begin with last, which is valid UTF-8.
	end := []byte(s.last)
	if len(end) == 0 || strings.HasPrefix(s.first, s.last) {
		return false
	}
	end[len(end)-1]++
	s.last = string(end)
	return true
}

// containing appends the segments whose bounds include key, newest first.
func (l *layer) containing(list []*segment, key string) []*segment {
	if !l.opened.Load() {
		return list
	}
	i := sort.Search(len(l.segments), func(i int) bool { return l.segments[i].first > key })
	for i--; i >= 0 && l.segments[i].reach >= key; i-- {
		if s := l.segments[i]; s.last >= key {
			list = append(list, s)
		}
	}
	slices.SortFunc(list, func(a, b *segment) int { return cmp.Compare(b.position, a.position) })
	return list
}

// concerns reports whether a record of the layer can change the entry of its key.
func (l *layer) concerns(outcome []byte) bool {
	switch record.Outcome(outcome) {
	case record.Copied:
		return true
	case record.Version, record.Unmoved, record.Incomplete: // The key has a record of its own.
		return false
	}
	// Other change records cannot be ordered among those of the pass. An entry that they have outdated
	// is harmless, because it describes no version that a later pass can see.
	return !l.Changes
}

// decode decodes one line of the layer.
func (l *layer) decode(d *record.Decoder, line []byte) (f found, err error) {
	f = found{pass: l.Pass, incarnation: l.Incarnation, change: l.Changes, merged: l.merged}
	if l.merged {
		var number []byte
		number, line, _ = bytes.Cut(line, []byte(" "))
		if f.incarnation, err = strconv.ParseUint(string(number), 10, 64); err != nil {
			return f, err
		}
	}
	f.Record, err = d.Decode(line)
	return f, err
}
