package moved

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/ledger"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store/sorting"
)

// purpose determines which objects a set has.
type purpose int

const (
	toProtect purpose = iota // also those that may have been moved, which need protection but prove nothing
	toVerify                 // not those that have left the destination
	toResume                 // exactly those that were moved
)

// The kinds of events in the history of a key.
const (
	arrival   = 'a' // a move has brought an object to the key
	departure = 'd' // a move has taken it away
	sighting  = 's'
)

// orderBytes is the length of the time and the position, which follow a key and order its events.
const orderBytes = 16

// loader sorts the events of the keys at a job's destination.
type loader struct {
	spool  record.Spool
	ends   *fsm.Ends
	sorter *sorting.Sorter
}

// load returns the objects that the movers have moved to the destination of a job.
func (a Accounting) load(ctx context.Context, ends *fsm.Ends, movers []Mover, p purpose) (*set, error) {
	l := &loader{a.Spool, ends, sorting.New(sortMemory)}
	defer l.sorter.Discard()
	for i := range movers {
		m := &movers[i]
		if p != toProtect && !m.sharesSource(ends) {
			continue
		}
		if err := l.addArrivals(ctx, m, i, p == toProtect); err != nil {
			return nil, fmt.Errorf("read the records of the objects that job %s has moved: %w; to continue without them, run %s",
				m.Job, err, a.release(m, ""))
		}
	}
	if p != toResume && l.sorter.Len() > 0 {
		for i := range movers { // Without these records, objects only stay protected for longer.
			_ = l.addDepartures(ctx, &movers[i])
			_ = l.addSightings(ctx, &movers[i])
		}
	}
	s := &set{movers: movers}
	return s, cmp.Or(l.merge(ctx, s, p), context.Cause(ctx))
}

func (l *loader) add(kind byte, key string, at time.Time, r record.Record) error {
	r.SetKey(key)
	line, err := record.Append([]byte{kind}, &r)
	if err != nil {
		return err
	}
	order := []byte(strings.ReplaceAll(key, "\x00", "\x00\xff") + "\x00\x00")
	for _, n := range []int64{at.UnixMilli(), l.sorter.Len()} {
		order = binary.BigEndian.AppendUint64(order, uint64(n)) //nolint:gosec // only the order matters
	}
	return l.sorter.Add(string(order), line)
}

// addArrivals adds the objects that m has brought to the destination. index is its position in set.movers.
func (l *loader) addArrivals(ctx context.Context, m *Mover, index int, unsettled bool) error {
	if !m.BringsTo(&l.ends.Destination) {
		return nil
	}
	add := func(r *record.Record) error {
		key, ok := m.rekey(&l.ends.Destination, r.RawKey())
		if !ok {
			return nil
		}
		return l.add(arrival, key, r.At, record.Record{
			Outcome: r.Outcome, Size: r.Size, ModTime: r.ModTime, Version: r.Version, Sums: r.Sums, How: r.How,
			At: r.At, StoredAt: r.StoredAt, Attempts: index,
		})
	}
	if err := ledger.EachMoved(ctx, l.spool, m.Moved, add); err != nil || !unsettled {
		return err
	}
	return ledger.EachUnsettled(ctx, l.spool, m.Unsettled, add)
}

// addDepartures adds the objects that m has taken from the destination.
func (l *loader) addDepartures(ctx context.Context, m *Mover) error {
	if !m.takesFrom(&l.ends.Destination) {
		return nil
	}
	return ledger.EachMoved(ctx, l.spool, m.Moved, func(r *record.Record) error {
		key, ok := strings.CutPrefix(pathOf(&m.Source, r.RawKey()), directory(&l.ends.Destination))
		if !ok || r.IsFolder() { // A directory may have stayed.
			return nil
		}
		return l.add(departure, key, r.At, record.Record{At: r.At})
	})
}

// addSightings adds what m has found out. Its source concerns only the jobs that have the same one.
func (l *loader) addSightings(ctx context.Context, m *Mover) error {
	if !m.At.At.Overlaps(&l.ends.Destination) {
		return nil
	}
	sameSource := m.sharesSource(l.ends)
	return ledger.EachSighting(ctx, l.spool, m.Sightings, func(r *record.Record) error {
		key, ok := m.rekey(&l.ends.Destination, r.RawKey())
		if !ok || r.Sighting != record.SightingGone && !sameSource {
			return nil
		}
		at := r.At
		if at.Before(r.MovedAt) { // The clocks of two nodes differ.
			at = r.MovedAt
		}
		return l.add(sighting, key, at, record.Record{At: r.At, StoredAt: r.StoredAt, Sighting: r.Sighting, MovedAt: r.MovedAt})
	})
}

// merge adds the latest arrival of each key to s, with the outcome of the events that followed it.
func (l *loader) merge(ctx context.Context, s *set, p purpose) error {
	sorted, err := l.sorter.Sorted(ctx)
	if err != nil {
		return err
	}
	defer sorted.Close()
	var lines [][]byte
	var previous string // the key of the last element of lines
	for {
		order, event, ok, err := sorted.Peek()
		if err != nil {
			return err
		}
		if !ok {
			return s.addBlock(lines)
		}
		key, kind, last := order[:len(order)-orderBytes], event[0], len(lines)-1
		switch {
		case key == previous && kind == arrival:
			lines[last] = bytes.Clone(event[1:])
		case key == previous:
			var f fate
			lines[last], f, err = applyEvent(lines[last], kind, event[1:])
			if p == toVerify && !f.left.IsZero() {
				lines, previous = lines[:last], ""
			}
		case kind == arrival:
			if len(lines) == blockObjects {
				lines, err = nil, s.addBlock(lines)
			}
			lines, previous = append(lines, bytes.Clone(event[1:])), strings.Clone(key)
		}
		if err != nil {
			return err
		}
		sorted.Take()
	}
}

// applyEvent returns the line of a moved object, and its fate, after a departure or a sighting.
func applyEvent(line []byte, kind byte, event []byte) ([]byte, fate, error) {
	r, err := record.Decode(line)
	e, eventErr := record.Decode(event)
	if err := cmp.Or(err, eventErr); err != nil {
		return nil, fate{}, err
	}
	f := decodeFate(r)
	if kind == departure {
		f = f.afterDeparture(e.At)
	} else {
		f = f.afterSighting(e)
	}
	r.CheckedAt, r.Sighting = f.left, ""
	if f.held {
		r.Sighting = record.SightingHeld
	}
	line, err = record.Append(nil, r)
	return line, f, err
}

// decodeFate returns the fate in a record of a set, whose CheckedAt holds fate.left.
func decodeFate(r *record.Record) fate {
	return fate{
		moved: r.At, stored: r.StoredAt, settled: r.Outcome == record.Moved,
		left: r.CheckedAt, held: r.Sighting == record.SightingHeld,
	}
}
