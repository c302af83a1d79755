package report

import (
	"context"
	"encoding/binary"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store/sorting"
)

// sortMemory is the memory available for sorting, in bytes. Larger inputs spill to TMPDIR.
const sortMemory = 16 << 20

// Progress receives the number of records that a step, "reading" or "writing", has processed.
type Progress func(step string, records int64)

// Collector sorts records by key, using a bounded amount of memory.
type Collector struct {
	Progress Progress // may be nil

	records int64
	added   batches
	sorter  *sorting.Sorter // nil if no root hash is needed
	sums    *aggregator     // nil if totals are not needed
	buckets *bucketTally    // nil unless the totals of a parent are needed
	texts   bool            // keep the records, not just their hashes
}

// NewCollector returns a Collector that keeps the records, for writing a report whose statement is
// already signed.
func NewCollector() *Collector {
	c := &Collector{sorter: sorting.New(sortMemory), texts: true}
	c.added.work = c.decode
	return c
}

// NewSummary returns a Collector that computes the totals and hashes for a statement, without
// keeping the records.
func NewSummary(about *Statement) *Collector {
	c := NewCollector()
	c.sums, c.texts = newAggregator(about.Started, about.Finished), false
	if about.Buckets != nil {
		c.buckets = &bucketTally{objects: map[string]*bucketObjects{}}
	}
	return c
}

// Add adds the JSON of one record. A later call may report that it is invalid.
func (c *Collector) Add(text []byte) error {
	c.records++
	c.report("reading", c.records)
	return c.added.add(row{text: text})
}

func (c *Collector) report(step string, records int64) {
	if c.Progress != nil && records%4096 == 0 {
		c.Progress(step, records)
	}
}

// decode implements batches.work for new records.
func (c *Collector) decode(rows []row) func() error {
	records, keys := make([]*record.Record, len(rows)), make([]string, len(rows))
	for i := range rows {
		r, err := record.Decode(rows[i].text)
		if err != nil {
			return failed(err)
		}
		records[i] = r
		if c.sorter != nil {
			keys[i] = sortKey(r, leafHash(rows[i].text))
		}
	}
	return func() (err error) {
		for i := 0; i < len(rows) && err == nil; i++ {
			err = c.keep(records[i], keys[i], rows[i].text)
		}
		return err
	}
}

func (c *Collector) keep(r *record.Record, sortKey string, text []byte) error {
	if c.sums != nil {
		c.sums.addRecord(r)
	}
	if c.buckets != nil {
		if err := c.buckets.add(r, text); err != nil {
			return err
		}
	}
	if c.sorter == nil {
		return nil
	}
	if !c.texts {
		text = nil
	}
	return c.sorter.Add(sortKey, text)
}

// Close releases the collector's memory and temporary files.
func (c *Collector) Close() {
	if c.sorter != nil {
		c.sorter.Discard()
	}
}

// sortKey returns a string that orders records bytewise by key, and records with the same key by
// hash. The record of a history comes first, and is followed by those of its entries, oldest first.
func sortKey(r *record.Record, leaf hash) string {
	var position []byte
	if r.Entry != nil {
		position = binary.BigEndian.AppendUint64(nil, uint64(r.Entry.Index)+1) //nolint:gosec // never negative
	} else if r.History != nil {
		position = make([]byte, 8)
	}
	return strings.ReplaceAll(r.RawKey(), "\x00", "\x00\xff") + "\x00\x00" + string(position) + string(leaf[:])
}

// leafOf extracts the leaf hash from a sort key.
func leafOf(sortKey string) hash { return hash([]byte(sortKey[len(sortKey)-len(hash{}):])) }

// each calls visit for each record in sorted order, and returns their Merkle tree.
func (c *Collector) each(ctx context.Context, visit func(row) error) (*Tree, error) {
	if err := c.added.flush(); err != nil || c.sorter == nil {
		return nil, err
	}
	sorted, err := c.sorter.Sorted(ctx)
	if err != nil {
		return nil, err
	}
	defer sorted.Close()
	for t := NewTree(); ; sorted.Take() {
		at, text, ok, err := sorted.Peek()
		if err != nil || !ok {
			return t, err
		}
		if t.leaves%4096 == 0 && ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		leaf := leafOf(at)
		t.Add(leaf)
		if err := visit(row{n: t.leaves, leaf: leaf, text: text}); err != nil {
			return nil, err
		}
	}
}

// State fills in the totals, record count and Merkle hashes of s.
func (c *Collector) State(ctx context.Context, s *Statement) error {
	t, err := c.each(ctx, func(row) error { return nil })
	if err != nil {
		return err
	}
	return c.complete(s, t)
}

// complete implements State. t is nil if no root hash is needed.
func (c *Collector) complete(s *Statement, t *Tree) (err error) {
	if t != nil {
		s.Root, s.Blocks = t.Root(), t.Blocks()
	}
	s.setTotals(c.records, c.sums)
	if c.buckets != nil {
		s.Buckets, err = c.buckets.sum()
	}
	return err
}

func (s *Statement) setTotals(records int64, sums *aggregator) {
	s.Records, s.Sums = records, sums.Sums
	s.Unchanged, s.Compared, s.Denied = sums.unchanged, audit.ComparedIn(s.Verify, sums.compared), sums.denied
	s.ETagMismatches, s.WholeGET = sums.etagMismatches, sums.wholeGET
	s.Conflicts, s.URLs = sums.conflicts, sums.urls
	if s.Type == fsm.TypeCopy {
		s.Proof, s.FirstUnproven = sums.proof, sums.firstUnproven
		s.firstSpecial = sums.firstSpecial
	}
}
