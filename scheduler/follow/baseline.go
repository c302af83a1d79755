package follow

import (
	"context"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// This file looks up keys in the records of the previous pass. They show whether a key is new or
// gone, which an object's time does not: a replica keeps the time of its original.

// maxBaselineReads is the number of the previous pass's segments that are read after a pass.
const maxBaselineReads = 16

// baseline is a pass that has succeeded and left no gap, so that every later change is due an event.
type baseline struct {
	revision, generation uint64 // of the job when the pass ended
	// records holds the Job.Audit of each owner that has listed its whole source, by job ID. The
	// spool may have removed the segments since.
	records map[string][]fsm.Segment
}

func newBaseline(job *fsm.Job, owners []*fsm.Job) *baseline {
	b := &baseline{revision: job.Revision, generation: job.Generation, records: map[string][]fsm.Segment{}}
	for _, owner := range owners {
		tookPart := owner.Started >= job.Started
		if tookPart && owner.Rests() && owner.ListedAll() {
			b.records[owner.ID] = owner.Audit
		}
	}
	return b
}

// recordsFor returns the baseline's records of one of a job's owners. ok is false unless they cover
// all keys that the owner lists now.
func (b *baseline) recordsFor(job, owner *fsm.Job) (records []fsm.Segment, ok bool) {
	edited := job.Revision != b.revision || job.Generation != b.generation
	if edited {
		return nil, false
	}
	records, ok = b.records[owner.ID]
	return records, ok
}

// presence is what a pass has found of a key at the source. If a key has several records, the
// greatest value applies.
type presence int

const (
	absent   presence = iota // the source did not list the key
	unknown                  // a segment that may have the key was not read
	listed                   // the source listed the key, but the pass left no copy
	mirrored                 // the pass copied the key, or found it equal
)

func presenceOf(r *record.Record) presence {
	switch r.Outcome {
	case record.Extra, record.Deleted, record.Kept:
		return absent
	case record.Copied, record.Skipped:
		return mirrored
	}
	return listed
}

// baselineReader reads at most maxBaselineReads segments.
type baselineReader struct {
	spool record.Spool
	reads int
}

// lookUp returns the presence of each key in the records of a pass. The first keys get the reads.
func (b *baselineReader) lookUp(ctx context.Context, records []fsm.Segment, keys []string) map[string]presence {
	found := make(map[string]presence, len(keys))
	segments, err := manifest.Leaves(ctx, b.spool, records)
	for _, key := range keys {
		found[key] = absent
		if err != nil {
			found[key] = unknown
		}
	}
	wasRead := map[int]bool{} // by index in segments; false if the attempt failed
	for _, key := range keys {
		for i, s := range segments {
			if !record.MayHold(s.First, s.Last, key) {
				continue
			}
			if _, tried := wasRead[i]; !tried {
				wasRead[i] = b.read(ctx, s, found)
			}
			if !wasRead[i] {
				found[key] = max(found[key], unknown)
				break
			}
		}
	}
	return found
}

// read updates the keys in found from a segment, and reports whether it has seen all of its records.
func (b *baselineReader) read(ctx context.Context, s fsm.Segment, found map[string]presence) bool {
	if b.reads == maxBaselineReads {
		return false
	}
	b.reads++
	err := readRecords(ctx, b.spool, s, func(r *record.Record) {
		if known, wanted := found[r.RawKey()]; wanted {
			found[r.RawKey()] = max(known, presenceOf(r))
		}
	})
	return err == nil
}
