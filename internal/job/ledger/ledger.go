// Package ledger looks up keys in the records of a job's earlier passes. Tasks use it to skip
// comparisons that have been made before, and to add the evidence of a copy and its losses to the
// records that they write. See DESIGN.md.
package ledger

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// ledger implements transfer.LedgerReader. All tasks of a pass on one node share it.
type ledger struct {
	in          manifest.Reader
	layers      []*layer // newest first
	incarnation uint64   // of the job whose records get the evidence
	keepsMD5    bool     // see fsm.Job.LedgerKeepsMD5
	hasLosses   bool     // some entries may have losses

	hashed atomic.Int64 // the total length of segment.hashes
}

// Open returns the ledger in job.Ledger, or nil if there is none. It reads nothing yet.
func Open(from record.Spool, job *fsm.Job) transfer.LedgerReader {
	switch {
	case job.Ledger != nil:
	case job.Type == fsm.TypeCopy && job.PrevStart != 0: // Its passes have found no objects, so they vouch for none.
		return &ledger{}
	default:
		return nil
	}
	l := &ledger{in: newReader(from), incarnation: job.Incarnation, keepsMD5: job.LedgerKeepsMD5(), hasLosses: len(job.Lost) > 0}
	for _, p := range slices.Backward(job.Ledger.Unmerged) {
		l.layers = append(l.layers, &layer{PassRecords: p})
	}
	if m := job.Ledger.Merged; m != nil {
		l.layers = append(l.layers, &layer{PassRecords: fsm.PassRecords{Audit: []fsm.Segment{*m}}, merged: true})
	}
	return l
}

// peeker is a spool that can read the segments of other nodes without keeping them.
type peeker interface {
	Peek(ctx context.Context, name [32]byte) ([]byte, error)
}

// newReader returns a reader that tolerates lost segments.
func newReader(from record.Spool) manifest.Reader {
	r := manifest.Reader{Get: from.Get, IsLost: spool.IsLost}
	if p, ok := from.(peeker); ok {
		r.Get = p.Peek
	}
	return r
}

// Cursor implements transfer.LedgerReader.
func (l *ledger) Cursor(ctx context.Context) transfer.LedgerCursor {
	return &cursor{ledger: l, ctx: ctx, pages: map[*segment]*page{}}
}

// cursor implements transfer.LedgerCursor.
type cursor struct {
	*ledger
	ctx context.Context

	mu      sync.Mutex
	pages   map[*segment]*page // the segments that have been read; nil for one that cannot be
	spare   *page              // an evicted page, whose memory the next one reuses; may be nil
	grown   bool               // a page has been added since the last eviction
	clock   int64              // counts lookups
	settled string             // the key of the last call of Join
	unread  bool               // the current lookup has missed records

	segments []*segment // buffers for find
	found    []found
	joined   record.Decoder // holds the evidence that Join has returned, until its next call
	scratch  record.Decoder // for lookups that return no part of a record
}

// Proof implements transfer.LedgerCursor.
func (c *cursor) Proof(now *record.Record) (record.Proof, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.find(now.RawKey(), new(record.Decoder))
	if !e.describes(now) {
		return record.Proof{}, false
	}
	// Surplus entries could be paired with the wrong versions unless their content is compared.
	if h := e.seen.History; now.History != nil && (h == nil || h.Surplus > 0) {
		return record.Proof{}, false
	}
	return e.proof()
}

// Outdated implements transfer.LedgerCursor.
func (c *cursor) Outdated(now *record.Record) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.find(now.RawKey(), &c.scratch)
	return e.seen != nil && !now.StoredAt.IsZero() && !e.describes(now)
}

// KnowsHeaders reports whether an earlier pass has copied or compared the headers of the two versions that
// now names.
func (c *cursor) KnowsHeaders(now *record.Record) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.find(now.RawKey(), &c.scratch).knowsHeaders(now)
}

// Attributes returns the finding about the attributes of now's key in its latest record, and whether that
// record names the same two versions. Join does not repeat a finding, so each pass has to confirm it.
func (c *cursor) Attributes(now *record.Record) (found record.EqualAttributes, unchanged bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.find(now.RawKey(), &c.scratch)
	if e.seen == nil {
		return record.EqualAttributes{}, false
	}
	return e.seen.EqualAttributes(), e.describes(now)
}

// Advance implements transfer.LedgerCursor.
func (c *cursor) Advance(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.settled = key
}

// Join implements transfer.LedgerCursor.
func (c *cursor) Join(r *record.Record) (replaced []string, complete bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.settled = r.RawKey()
	needsEntry := isUnchanged(r) || isPartial(r) || c.hasLosses
	if !needsEntry && !mayLeaveCopy(r) {
		return nil, true
	}
	was := c.find(c.settled, &c.joined)
	if needsEntry {
		c.addEntry(r, was)
		replaced = was.lost
	}
	c.noteFormer(r)
	return replaced, !c.unread
}

// addEntry adds the losses, the evidence and the MD5 in the earlier entry of its key to r.
func (c *cursor) addEntry(r *record.Record, was entry) {
	now := was.after(found{Record: r})
	r.Lost = now.lost
	if now.seen != r || !isUnchanged(r) {
		return
	}
	if !now.evidenceCoversHeaders() && was.knowsHeaders(r) {
		r.NoteEqualHeaders()
	}
	if e := now.evidence; e != nil {
		e.Lost, e.BeforeRestart = now.lost, e.BeforeRestart || now.incarnation != c.incarnation
		r.Evidence = e
	}
	if check := now.compared; check.By != "" && r.Sent == "" {
		r.Sent, r.CheckedAt = check.By, check.At
	}
	if c.keepsMD5 && now.md5 != "" && r.Sums["md5"] == "" {
		if r.Sums == nil {
			r.Sums = map[string]string{}
		}
		r.Sums["md5"] = now.md5
	}
}

// mayLeaveCopy reports whether a copy from an earlier pass may still be at the destination after r.
func mayLeaveCopy(r *record.Record) bool {
	return r.Outcome != record.Copied && r.Outcome != record.Deleted
}

// noteFormer sets r.Former and r.LastCopy if only the records of the last lookup describe the job's copy of the key.
func (c *cursor) noteFormer(r *record.Record) {
	if r.DescribesCopy() || !mayLeaveCopy(r) {
		return
	}
	for _, f := range c.found {
		if f.Outcome == record.Deleted {
			return
		}
		if f.ShowsCopy() {
			r.Former = cmp.Or(r.Former, record.FormerKey)
		}
		// The records of changes may be older than those of the pass before them.
		if known := f.KnownCopy(); known != nil && isLaterCopy(known, r.LastCopy) {
			r.LastCopy = known
		}
	}
}

// isLaterCopy reports whether a copy was stored after another, which may be nil.
func isLaterCopy(c, other *record.Copy) bool {
	if other == nil {
		return true
	}
	return !other.StoredAt.IsZero() && c.StoredAt.After(other.StoredAt)
}

// find returns the entry of a key. d decodes the newest record.
func (c *cursor) find(key string, d *record.Decoder) (e entry) {
	c.collect(key, d)
	for _, f := range slices.Backward(c.found) {
		e = e.after(f)
	}
	return e
}

// collect sets c.found to the records of a key. It reads the layers from the newest, until a record makes
// the older ones irrelevant.
func (c *cursor) collect(key string, d *record.Decoder) {
	c.evict()
	c.clock++
	c.unread, c.found = false, c.found[:0]
	for _, l := range c.layers {
		if c.search(l, key, d) {
			break
		}
	}
}

// search appends the records of a key in one layer to c.found, newest first. It reports whether the
// last one is final.
func (c *cursor) search(l *layer, key string, d *record.Decoder) bool {
	if !l.open(c.ctx, c.in) {
		c.unread = true
	}
	c.segments = l.containing(c.segments[:0], key)
	var lines int64
	for _, s := range c.segments {
		lines += s.Lines
	}
	for _, s := range c.segments {
		if lines > crowdedLines && !c.mayHave(l, s, key) {
			continue
		}
		p := c.page(l, s)
		if p == nil {
			continue
		}
		for _, line := range slices.Backward(p.linesOf(key)) {
			if len(c.found) > 0 {
				d = new(record.Decoder)
			}
			f, err := l.decode(d, p.text[line.start:line.end])
			if err != nil {
				c.unread = true
				continue
			}
			c.found = append(c.found, f)
			if f.isFinal() {
				return true
			}
		}
	}
	return false
}
