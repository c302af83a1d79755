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

// Collector sorts records by key, using a bounded amount of memory.
type Collector struct {
	records int64
	sorter  *sorting.Sorter // nil if no root hash is needed
	sums    *aggregator     // nil if totals are not needed
	buckets *bucketTally    // nil unless the totals of a parent are needed
	texts   bool            // keep the records, not just their hashes
}

// NewCollector returns a Collector that keeps the records, for writing a report whose statement is
// already signed.
func NewCollector() *Collector { return &Collector{sorter: sorting.New(sortMemory), texts: true} }

// NewSummary returns a Collector that computes the totals and hashes for a statement, without
// keeping the records.
func NewSummary(about *Statement) *Collector {
	c := &Collector{sorter: sorting.New(sortMemory), sums: newAggregator(about.Started, about.Finished)}
	if about.Buckets != nil {
		c.buckets = &bucketTally{objects: map[string]*bucketObjects{}}
	}
	return c
}

// Add adds the JSON of one record.
func (c *Collector) Add(text []byte) error {
	r, err := record.Decode(text)
	if err != nil {
		return err
	}
	if c.sums != nil {
		c.sums.addRecord(r)
	}
	if c.buckets != nil {
		if err := c.buckets.add(r, text); err != nil {
			return err
		}
	}
	c.records++
	if c.sorter == nil {
		return nil
	}
	leaf := leafHash(text)
	if !c.texts {
		text = nil
	}
	return c.sorter.Add(sortKey(r, leaf), text)
}

// Len returns the number of records added so far.
func (c *Collector) Len() int64 { return c.records }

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

// each calls visit for each record in sorted order.
func (c *Collector) each(ctx context.Context, visit func(leaf hash, text []byte) error) error {
	sorted, err := c.sorter.Sorted(ctx)
	if err != nil {
		return err
	}
	defer sorted.Close()
	for n := 0; ; n++ {
		at, text, ok, err := sorted.Peek()
		if err != nil || !ok {
			return err
		}
		if n%4096 == 0 && ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := visit(leafOf(at), text); err != nil {
			return err
		}
		sorted.Take()
	}
}

// State fills in the totals, record count and Merkle hashes of s.
func (c *Collector) State(ctx context.Context, s *Statement) (err error) {
	if c.sorter != nil {
		t := NewTree()
		err := c.each(ctx, func(leaf hash, _ []byte) error {
			t.Add(leaf)
			return nil
		})
		if err != nil {
			return err
		}
		s.Root, s.Blocks = t.Root(), t.Blocks()
	}
	s.complete(c.records, c.sums)
	if c.buckets != nil {
		s.Buckets, err = c.buckets.sum()
	}
	return err
}

func (s *Statement) complete(records int64, sums *aggregator) {
	s.Records, s.Sums = records, sums.Sums
	s.Unchanged, s.Compared, s.Denied = sums.unchanged, audit.ComparedIn(s.Verify, sums.compared), sums.denied
	s.ETagMismatches = sums.etagMismatches
	s.Conflicts = sums.conflicts
	if s.Type == fsm.TypeCopy {
		s.Proof, s.FirstUnproven = sums.proof, sums.firstUnproven
	}
}
