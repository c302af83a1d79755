// Package ledger carries the evidence of a copy into the records of later passes.
//
// A job's ledger has one entry for each object that the job has copied, sorted by key. When a pass
// has run all of its tasks, [Carry] sorts the records that the ledger does not include yet and
// merges them into it. It then rewrites the pass's records, adding the evidence to those of
// unchanged objects. Readers of records therefore need no knowledge of earlier passes. Both sorts
// spill to TMPDIR, so memory use does not depend on the number of objects.
//
// An entry also holds the properties that the copy lacks. They outlast its evidence, until the object
// is copied again, is refreshed, or leaves the source.
package ledger

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store/sorting"
)

// sortMemory is the memory for each of the two sorts, in bytes.
const sortMemory = 8 << 20

var newline = []byte("\n")

// Result is the result of Carry.
type Result struct {
	Command fsm.CarryEvidence
	Carried int64 // the number of records that gained evidence
	Unread  int64 // the number of records and entries that no node could supply
}

// carrier is the state of one call of Carry.
type carrier struct {
	spool record.Spool
	in    manifest.Reader
	job   *fsm.Job
	// events holds one event for each record to merge, ordered by key, pass and position.
	events *sorting.Sorter
	// found holds the additions to the records of the current pass, ordered by their positions. A value
	// consists of three lines, which may be empty: the JSON of the losses and of the evidence, and
	// an MD5.
	found *sorting.Sorter
	// prune is set if an entry whose key has no record in the current pass no longer exists.
	prune    bool
	keepsMD5 bool // see md5.go

	unread  int64            // the number of lines in lost segments
	carried int64            // the number of records that gain evidence
	lost    map[string]int64 // the number of new entries with each kind of loss
}

// Carry writes the job's new ledger and records to the spool, and returns the command that installs
// them. job.Ledger must not be nil.
//
// Segments that cannot be read are skipped. If mayReturn is set, the node that has them may come
// back, so the command leaves the ledger as it is and a later pass merges it.
func Carry(ctx context.Context, spool record.Spool, job *fsm.Job, mayReturn bool) (Result, error) {
	return carry(ctx, spool, job, mayReturn, sortMemory)
}

func carry(ctx context.Context, spool record.Spool, job *fsm.Job, mayReturn bool, memory int) (Result, error) {
	c := &carrier{spool: spool, in: newReader(spool), job: job, events: sorting.New(memory), found: sorting.New(memory)}
	c.keepsMD5 = job.LedgerKeepsMD5()
	defer c.events.Discard()
	defer c.found.Discard()
	if err := c.collect(ctx); err != nil {
		return Result{}, fmt.Errorf("sort the records: %w", err)
	}
	merged, err := c.merge(ctx)
	if err != nil {
		return Result{}, fmt.Errorf("merge the records into the ledger: %w", err)
	}
	r := Result{Carried: c.carried, Unread: c.unread}
	r.Command = fsm.CarryEvidence{Job: job.ID, Nonce: job.Nonce, Incarnation: job.Incarnation, Pass: job.Pass}
	if r.Unread == 0 || !mayReturn || len(job.Ledger.Unmerged) >= fsm.MergeAfter {
		r.Command.Merge, r.Command.Merged, r.Command.Lost = true, merged, c.lost
	}
	if r.Command.Audit, err = c.rewrite(ctx); err != nil {
		return Result{}, fmt.Errorf("add the evidence to the records: %w", err)
	}
	return r, nil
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

// read returns the text of a segment, or nil if it is lost.
func (c *carrier) read(ctx context.Context, s fsm.Segment) ([]byte, error) {
	text, lost, err := c.in.Text(ctx, s, nil)
	// A canceled search for a segment may look like its loss.
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return nil, err
	}
	if lost {
		c.unread += s.Lines
		return nil, nil
	}
	// A wrong count would shift the positions, and so give evidence to the wrong records.
	if lines := int64(bytes.Count(text, newline)); lines != s.Lines {
		return nil, fmt.Errorf("segment %x has %d lines instead of %d", s.Name, lines, s.Lines)
	}
	return text, nil
}

// The kinds of events. The first byte of an event's value is its kind.
const (
	eventCopied    = 'c' // followed by the new entry
	eventFollowed  = 'f' // like eventCopied, for a change that may be older than the key's entry
	eventUnchanged = 'u' // followed by a record with the versions and losses that the pass saw
	eventSeen      = 's' // like eventUnchanged without the versions; the record is omitted if it is empty
	eventDoubted   = 'd' // like eventSeen, for an object that failed or is of unknown origin
	eventMoved     = 'm' // followed by the new entry
	eventGone      = 'g' // the object no longer exists at the source
)

// orderSize is the length of the suffix of an event's key: the index of its pass in one byte, and
// the position of its record.
const orderSize = 1 + 8

// sortKey encodes an object's key so that keys keep their order when a suffix is added.
func sortKey(key string) string { return strings.ReplaceAll(key, "\x00", "\x00\xff") + "\x00\x00" }

// objectKey is the inverse of sortKey.
func objectKey(key string) string {
	return strings.ReplaceAll(strings.TrimSuffix(key, "\x00\x00"), "\x00\xff", "\x00")
}

// currentPass returns the index that the events of the current pass have.
func (c *carrier) currentPass() byte { return byte(len(c.job.Ledger.Unmerged)) } //nolint:gosec // fsm limits the length

// collect adds an event for each record that the ledger does not include yet.
func (c *carrier) collect(ctx context.Context) error {
	j := c.job
	index := byte(0)
	for _, p := range j.Ledger.Unmerged {
		if err := c.collectPass(ctx, index, p); err != nil {
			return err
		}
		index++
	}
	unread := c.unread
	err := c.collectPass(ctx, index, fsm.PassRecords{Incarnation: j.Incarnation, Pass: j.Pass, Audit: j.Audit, From: j.Ledger.From})
	c.prune = j.ListedAll() && j.Ledger.From == 0 && c.unread == unread
	return err
}

func (c *carrier) collectPass(ctx context.Context, index byte, p fsm.PassRecords) error {
	var value []byte
	return c.in.Walk(ctx, manifest.All(p.Audit...), func(s fsm.Segment, at int64) error {
		if at+s.Lines <= p.From {
			return nil
		}
		text, err := c.read(ctx, s)
		if err != nil {
			return err
		}
		for line := range bytes.Lines(text) {
			at++
			if at <= p.From {
				continue
			}
			r, err := record.Decode(bytes.TrimSuffix(line, newline))
			if err != nil {
				return err
			}
			if r.Outcome == record.Version || r.Outcome == record.Unmoved {
				continue // the key has a record of its own
			}
			// Other change records cannot be ordered among those of the pass. An entry that they have
			// outdated is harmless, because it describes no version that a later pass can see.
			if p.Changes && r.Outcome != record.Copied && r.Outcome != record.Moved {
				continue
			}
			if value, err = appendEvent(value[:0], r, &p); err != nil {
				return err
			}
			order := binary.BigEndian.AppendUint64([]byte{index}, uint64(at-1)) //nolint:gosec // never negative
			if err := c.events.Add(sortKey(r.RawKey())+string(order), value); err != nil {
				return err
			}
		}
		return nil
	})
}

// appendEvent appends the value of the event for a record of pass p.
func appendEvent(b []byte, r *record.Record, p *fsm.PassRecords) ([]byte, error) {
	switch {
	case r.Outcome == record.Moved:
		return appendMoved(append(b, eventMoved), r, p)
	case r.Recovered && r.Sent == "" && r.Size > 0:
		// Only its time suggests that the job wrote the object, and another program may have.
		return appendLosses(append(b, eventDoubted), r)
	case p.Changes:
		return appendEntry(append(b, eventFollowed), r, p)
	case r.Outcome == record.Copied:
		return appendEntry(append(b, eventCopied), r, p)
	case r.Outcome == record.Failed || r.Outcome == record.Changed:
		return append(b, eventDoubted), nil
	case r.Outcome == record.Incomplete: // Each pass reports these losses again.
		return append(b, eventSeen), nil
	case r.Outcome != record.Skipped && r.Outcome != record.Filtered:
		return append(b, eventGone), nil
	case r.StoredAt.IsZero() || r.Evidence != nil:
		return appendLosses(append(b, eventSeen), r)
	}
	seen := versionsOf(r)
	seen.ETag, seen.Sums, seen.Lost, seen.Refreshed = r.ETag, r.Sums, r.Lost, r.Refreshed
	return record.Append(append(b, eventUnchanged), &seen)
}

// appendLosses appends a record with the findings of r about losses, if it has any.
func appendLosses(b []byte, r *record.Record) ([]byte, error) {
	if len(r.Lost)+len(r.Refreshed) == 0 {
		return b, nil
	}
	return record.Append(b, &record.Record{Lost: r.Lost, Refreshed: r.Refreshed})
}

// rewrite returns a manifest of the pass's records, in the same order, with their evidence added.
func (c *carrier) rewrite(ctx context.Context) (fsm.Segment, error) {
	found, err := c.found.Sorted(ctx)
	if err != nil {
		return fsm.Segment{}, err
	}
	defer found.Close()
	out := &manifest.Writer{Spool: c.spool}
	err = c.in.Walk(ctx, manifest.All(c.job.Audit...), func(s fsm.Segment, at int64) error {
		next, _, ok, err := found.Peek()
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		if !ok || position(next) >= at+s.Lines {
			return out.Keep(ctx, s)
		}
		text, err := c.read(ctx, s)
		if err != nil {
			return err
		}
		if text == nil {
			return fmt.Errorf("segment %x is no longer available", s.Name)
		}
		out.First, out.Last = s.First, s.Last
		return addEvidence(ctx, out, text, at, found)
	})
	if err != nil {
		return fsm.Segment{}, err
	}
	return manifest.Append(ctx, c.spool, out.List)
}

// addEvidence writes the records in text, of which the first is at position at, to out. It takes
// their evidence from found.
func addEvidence(ctx context.Context, out *manifest.Writer, text []byte, at int64, found *sorting.Sorted) error {
	var joined []byte
	for line := range bytes.Lines(text) {
		line = bytes.TrimSuffix(line, newline)
		next, additions, ok, err := found.Peek()
		if err != nil {
			return err
		}
		if ok && position(next) == at {
			if joined, err = appendJoined(joined[:0], line, additions); err != nil {
				return err
			}
			line = joined
			found.Take()
		}
		if err := out.Add(ctx, line); err != nil {
			return err
		}
		at++
	}
	return out.Flush(ctx)
}

// appendJoined appends a record with its additions, which are a value of carrier.found.
func appendJoined(b, line, additions []byte) (_ []byte, err error) {
	lost, evidence, _ := bytes.Cut(additions, newline)
	evidence, sum, _ := bytes.Cut(evidence, newline)
	if len(sum) > 0 {
		if line, err = addMD5(line, sum); err != nil {
			return nil, err
		}
	}
	if len(lost) > 0 {
		b, err = appendWithLosses(b, line, lost)
	} else {
		b = append(b, line...)
	}
	if err != nil || len(evidence) == 0 {
		return b, err
	}
	b = append(b[:len(b)-len("}")], record.EvidenceMark...)
	return append(append(b, evidence...), '}'), nil
}

// position decodes a key of carrier.found.
func position(key string) int64 {
	return int64(binary.BigEndian.Uint64([]byte(key))) //nolint:gosec // encoded from an int64
}
