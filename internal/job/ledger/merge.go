package ledger

import (
	"bytes"
	"context"
	"encoding/json"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store/sorting"
)

// The sizes of a ledger's segments, in bytes of text.
const (
	minText = record.MaxText / 4 // a smaller segment is combined with its neighbor
	// newText is the size of new segments. It leaves room to grow, so that adding an entry does not
	// shift all the entries after it.
	newText = record.MaxText * 2 / 3
)

// merger merges the sorted events into the entries of the old ledger.
type merger struct {
	*carrier
	sorted *sorting.Sorted
	out    manifest.Writer
}

// merge writes the new ledger and fills c.found. It returns nil if the ledger has no entries.
func (c *carrier) merge(ctx context.Context) (*fsm.Segment, error) {
	sorted, err := c.events.Sorted(ctx)
	if err != nil {
		return nil, err
	}
	defer sorted.Close()
	m := &merger{carrier: c, sorted: sorted, out: manifest.Writer{Spool: c.spool}}
	if old := c.job.Ledger.Merged; old != nil {
		visit := func(s fsm.Segment, _ int64) error { return m.mergeSegment(ctx, s) }
		if err := c.in.Walk(ctx, manifest.All(*old), visit); err != nil {
			return nil, err
		}
	}
	if _, err := m.addNew(ctx, ""); err != nil {
		return nil, err
	}
	if err := m.out.Flush(ctx); err != nil || len(m.out.List) == 0 {
		return nil, err
	}
	top, err := manifest.Append(ctx, c.spool, m.out.List)
	return &top, err
}

// mergeSegment merges the events up to the last key of one segment of the old ledger. The new
// ledger ends a segment at the same key, so a segment without changes keeps its name, and the spool
// does not store it again.
func (m *merger) mergeSegment(ctx context.Context, s fsm.Segment) error {
	text, err := m.read(ctx, s)
	if err != nil {
		return err
	}
	unchanged, segments := m.out.Buffered() == 0, len(m.out.List)
	for line := range bytes.Lines(text) {
		old, err := parseEntry(bytes.TrimSuffix(line, newline))
		if err != nil {
			return err
		}
		key := sortKey(old.RawKey())
		added, err := m.addNew(ctx, key)
		if err != nil {
			return err
		}
		now, err := m.mergeKey(ctx, key, old)
		if err != nil {
			return err
		}
		unchanged = unchanged && !added && now == old
	}
	switch {
	case m.out.Buffered() < minText:
		return nil
	case unchanged && len(m.out.List) == segments:
		m.out.Discard()
		return m.out.Keep(ctx, s)
	}
	return m.out.Flush(ctx)
}

// addNew merges the events of the keys below the given sort key, which have no entry in the old
// ledger. The key "" stands for the end. addNew reports whether it added any entries.
func (m *merger) addNew(ctx context.Context, below string) (added bool, err error) {
	for {
		at, _, ok, err := m.sorted.Peek()
		if err != nil || !ok {
			return added, err
		}
		key := at[:len(at)-orderSize]
		if below != "" && key >= below {
			return added, nil
		}
		now, err := m.mergeKey(ctx, key, nil)
		if err != nil {
			return added, err
		}
		added = added || now != nil
		if below == "" && m.out.Buffered() >= newText {
			if err := m.out.Flush(ctx); err != nil {
				return added, err
			}
		}
	}
}

// mergeKey applies the events of one key to its entry e, which may be nil. It writes and returns
// the resulting entry, or nil if there is none. Only the key's last record can get the evidence and
// the losses.
func (m *merger) mergeKey(ctx context.Context, key string, e *entry) (*entry, error) {
	var position string // that of the last record, if it belongs to the current pass
	var unchanged bool  // that record describes an unchanged object
	for {
		at, value, ok, err := m.sorted.Peek()
		if err != nil {
			return nil, err
		}
		if !ok || at[:len(at)-orderSize] != key {
			break
		}
		if e, err = apply(key, e, value); err != nil {
			return nil, err
		}
		position, unchanged = "", value[0] == eventUnchanged
		if unchanged && m.keepsMD5 {
			if e, err = withMD5(key, e, value); err != nil {
				return nil, err
			}
		}
		if at[len(key)] == m.currentPass() && !e.isMoved() {
			position = at[len(key)+1:]
		}
		m.sorted.Take()
	}
	if e == nil || m.prune && position == "" && !e.isMoved() {
		return nil, ctx.Err()
	}
	if position != "" {
		if err := m.addFound(position, e, unchanged && e.hasEvidence()); err != nil {
			return nil, err
		}
	}
	m.countLosses(e)
	return e, m.out.Add(ctx, e.line)
}

// addFound passes the losses of e, and its evidence and MD5 if those are wanted, to the record at
// position.
func (m *merger) addFound(position string, e *entry, withEvidence bool) (err error) {
	var value []byte
	if lost := e.losses(); len(lost) > 0 {
		if value, err = json.Marshal(lost); err != nil {
			return err
		}
	} else if !withEvidence {
		return nil
	}
	value = append(value, '\n')
	if withEvidence && e.Evidence.How != howHashed {
		m.carried++
		value = append(value, e.evidence(m.job.Incarnation)...)
	}
	if sum := e.Sums["md5"]; withEvidence && sum != "" {
		value = append(append(value, '\n'), sum...)
	}
	return m.found.Add(position, value)
}

// apply returns the entry that the given sort key has after an event. e and the result may be nil.
func apply(key string, e *entry, event []byte) (*entry, error) {
	kind := event[0]
	switch {
	case kind == eventMoved:
		return applyMoved(e, event)
	case e.isMoved() && kind != eventCopied && kind != eventFollowed:
		return e, nil
	case kind == eventGone:
		return nil, nil
	}
	if kind == eventCopied || kind == eventFollowed {
		next, err := parseEntry(bytes.Clone(event[1:]))
		switch {
		case err != nil:
			return nil, err
		case kind == eventFollowed && e.hasEvidence() && next.olderThan(e):
			return e, nil
		case next.isPartial():
			return next.withLosses(e.lossesAfter(next.Refreshed, next.losses()))
		}
		return next, nil
	}
	if e == nil && !bytes.Contains(event, []byte(lostMark)) {
		return nil, nil
	}
	now := &record.Record{}
	if len(event) > 1 {
		var err error
		if now, err = record.Decode(event[1:]); err != nil {
			return nil, err
		}
	}
	lost := e.lossesAfter(now.Refreshed, now.Lost)
	if !e.hasEvidence() || kind == eventDoubted || kind == eventUnchanged && !e.describes(now) {
		return lossEntry(key, e, lost)
	}
	return e.withLosses(lost)
}
