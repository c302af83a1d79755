package report

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// Summarize fills in the totals and hashes of s, and returns the records that could not be read. If
// brief is set, it counts segments by their totals where it can, and computes no root hash. progress
// may be nil.
func Summarize(ctx context.Context, s *Statement, pass audit.Pass, brief bool, progress Progress) (client.Missing, error) {
	c := NewSummary(s)
	defer c.Close()
	c.Progress = progress
	if brief {
		c.skipRoot()
	}
	missing, err := c.read(ctx, s, pass)
	if err != nil {
		return missing, err
	}
	return missing, c.State(ctx, s)
}

// skipRoot lets an empty collector count segments by their totals, which have no hashes or times.
func (c *Collector) skipRoot() { c.sorter, c.sums.Over = nil, []Amount{} }

// read adds the records of a pass, and sets s.Segments.
func (c *Collector) read(ctx context.Context, s *Statement, pass audit.Pass) (client.Missing, error) {
	names := sha256.New()
	var invalid error
	pass.Redact, pass.ChecksSkipped = true, c.sorter == nil && audit.ChecksSegments(pass.Job)
	pass.Skip = func(bucket string, segment fsm.Segment) bool {
		names.Write(segment.Name)
		if c.sorter != nil || segment.Totals == "" {
			return false
		}
		invalid = cmp.Or(invalid, c.added.flush()) // Earlier records may supply the examples.
		return c.addTotals(bucket, audit.GroupsOf(segment))
	}
	missing, err := pass.Lines(ctx, c.Add)
	s.Segments = hex.EncodeToString(names.Sum(nil))
	return missing, cmp.Or(err, invalid)
}

// addTotals counts a segment by its totals. It returns false if the records must be read instead.
func (c *Collector) addTotals(bucket string, groups []record.Group) bool {
	if groups == nil || slices.ContainsFunc(groups, c.sums.needsKey) {
		return false
	}
	for _, g := range groups {
		if g.IsRetryable() {
			continue // These are read from the lists of failed keys and dead links, which have no totals.
		}
		c.records += g.Count
		c.sums.add(g)
		if c.buckets != nil {
			c.buckets.addObjects(bucket, g)
		}
	}
	return true
}
