package ledger

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"

	"github.com/bucketbrigade/brigade/transfer/record"
)

// lostMark precedes the losses in the JSON of a record.
const lostMark = `,"lost":`

// noEvidence is the size in an entry that only holds losses. It describes no object.
const noEvidence = -1

// hasEvidence reports whether e, which may be nil, has the evidence of a copy.
func (e *entry) hasEvidence() bool { return e != nil && e.Size != noEvidence }

// isPartial reports whether e comes from a pass that added to a history or recovered a copy, so that
// the earlier losses of the key may still apply. Only the entry of an event can be partial.
func (e *entry) isPartial() bool { return e.Recovered }

// losses returns the losses of e, which may be nil.
func (e *entry) losses() []string {
	if e == nil {
		return nil
	}
	return e.Evidence.Lost
}

// lossesAfter returns the losses that remain after a pass that refreshed the given kinds of properties
// and found the given losses. e may be nil.
func (e *entry) lossesAfter(refreshed, found []string) []string {
	kept := slices.DeleteFunc(slices.Clone(e.losses()), func(line string) bool {
		return slices.Contains(refreshed, record.LossKind(line))
	})
	return record.MergeLosses(kept, found)
}

// withLosses returns a complete entry like e that has the given losses. It returns e if that is one.
func (e *entry) withLosses(lost []string) (*entry, error) {
	if !e.isPartial() && slices.Equal(lost, e.losses()) {
		return e, nil
	}
	r, evidence := *e.Record, *e.Evidence
	evidence.Lost = lost
	r.Evidence, r.Recovered, r.Refreshed = &evidence, false, nil
	line, err := record.Append(append(strconv.AppendUint(nil, e.incarnation, 10), ' '), &r)
	return &entry{line, e.incarnation, &r}, err
}

// lossEntry returns an entry without evidence for a sort key, or nil if there are no losses to keep.
// old is the key's previous entry, or nil.
func lossEntry(key string, old *entry, lost []string) (*entry, error) {
	if len(lost) == 0 {
		return nil, nil
	}
	if old != nil && !old.hasEvidence() {
		return old.withLosses(lost)
	}
	r := &record.Record{Size: noEvidence, Evidence: &record.Evidence{}}
	r.SetKey(objectKey(key))
	return (&entry{Record: r}).withLosses(lost)
}

// countLosses counts an entry of the new ledger.
func (c *carrier) countLosses(e *entry) {
	for _, kind := range record.LossKinds(e.losses()) {
		if c.lost == nil {
			c.lost = map[string]int64{}
		}
		c.lost[kind]++
	}
}

// appendWithLosses appends the record in line with the losses in the JSON array lost instead of its own.
func appendWithLosses(b, line, lost []byte) ([]byte, error) {
	if !bytes.Contains(line, []byte(lostMark)) && !bytes.Contains(line, []byte(record.EvidenceMark)) {
		b = append(append(b, line[:len(line)-len("}")]...), lostMark...)
		return append(append(b, lost...), '}'), nil
	}
	r, err := record.Decode(line)
	if err != nil {
		return nil, err
	}
	r.Lost = nil
	if err := json.Unmarshal(lost, &r.Lost); err != nil {
		return nil, err
	}
	return record.Append(b, r)
}
