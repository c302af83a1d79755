package follow

import (
	"bytes"
	"context"
	"math/rand/v2"
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// This file takes keys from a job's records and queues them as if they had changed, so that the
// follower checks them again.

// Limits on the sample that a cutover takes.
const (
	sampleKeys     = 64
	sampleSegments = 16 // the segments that the keys are spread over
	sampleBuckets  = 32
	maxSampleReads = 4 * sampleSegments // for each bucket; a segment may hold only filtered keys
)

// owners returns the jobs that hold the records of a watching job: itself, or its children.
func (e *jobEnv) owners() (owners []*fsm.Job) {
	e.read(func(s *fsm.State, root *fsm.Job) {
		owners = []*fsm.Job{root}
		if root.IsParent() {
			owners = slices.DeleteFunc(s.Children(root.ID), func(child *fsm.Job) bool { return !child.CanOwnFollower() })
		}
	})
	return owners
}

func (e *jobEnv) lineOf(owner *fsm.Job, r *record.Record) batchLine {
	line := batchLine{Key: []byte(r.RawKey()), Since: e.now()}
	if owner.Child != nil {
		line.Bucket = owner.Child.Bucket.Source
	}
	return line
}

// needsRevisit reports whether a job must queue the objects that kept changing during its last pass.
func needsRevisit(job *fsm.Job) bool {
	switch {
	case job.Proof == nil || job.Proof.Pass != job.Pass: // The last pass has not succeeded.
		return false
	case !job.Following():
		return false
	case job.Watch.Gap != nil: // Another pass follows.
		return false
	}
	return job.Proof.Changed != 0
}

// queueChanged queues the objects that kept changing during the last pass. They may have changed
// without an event, as a file does that is written through another hard link.
func (e *jobEnv) queueChanged(ctx context.Context, job *fsm.Job) error {
	if !needsRevisit(job) {
		return nil
	}
	p := job.Proof
	cmd := fsm.QueueChanges{Job: e.id, Nonce: e.nonce, Internal: true, ChangedIn: p.Pass}
	lines, err := e.changedKeys(ctx, p.Changed)
	if err == nil {
		cmd.Batches, err = writeBatches(ctx, e.Spool, lines)
	}
	if err != nil || int64(len(lines)) < p.Changed {
		cmd.Gap = "objects kept changing during the last pass"
	}
	return e.Propose(ctx, cmd)
}

// changedKeys reads the n keys that the last pass recorded as changing. It returns none if n is large.
func (e *jobEnv) changedKeys(ctx context.Context, n int64) (lines []batchLine, err error) {
	changing := func(g record.Group) bool { return g.Outcome == record.Changed || g.Outcome == record.Unmoved }
	for _, owner := range e.owners() {
		if owner.Counts.Changed+owner.Counts.Unmoved == 0 || n > change.MaxBatch {
			continue
		}
		err := manifest.Reader{Get: e.Spool.Get}.Walk(ctx, manifest.All(owner.Audit...), func(s fsm.Segment, _ int64) error {
			if groups, err := record.DecodeTotals(s.Totals, s.Lines); err == nil && !slices.ContainsFunc(groups, changing) {
				return nil
			}
			return readRecords(ctx, e.Spool, s, func(r *record.Record) {
				if changing(record.GroupOf(r)) {
					lines = append(lines, e.lineOf(owner, r))
				}
			})
		})
		if err != nil {
			return nil, err
		}
	}
	return lines, nil
}

// queueSample queues some of the keys that the job's records show at the destination. The job watches
// only its source, so it would not notice otherwise that the destination has been emptied or replaced.
// The dispatcher opens a gap if one of the keys has to be copied or deleted.
func (e *jobEnv) queueSample(ctx context.Context, job *fsm.Job) error {
	random := rand.New(rand.NewPCG(uint64(job.Cutover().Stopped), job.Watch.LastBatch)) //nolint:gosec // not a secret
	owners := slices.DeleteFunc(e.owners(), func(j *fsm.Job) bool { return len(j.Audit)+len(j.ChangeRecords) == 0 })
	owners = pick(random, owners, sampleBuckets)
	var lines []batchLine
	for _, owner := range owners {
		found, err := e.sampleOf(ctx, random, owner, max(1, sampleSegments/len(owners)))
		if ctx.Err() != nil {
			return err
		}
		if err != nil || len(found) == 0 && owner.Counts.Copied+owner.Counts.Skipped > 0 {
			return e.openGap(ctx, "the records that identify the destination cannot be read")
		}
		lines = append(lines, pick(random, found, max(4, sampleKeys/len(owners)))...)
	}
	batches, err := writeBatches(ctx, e.Spool, lines)
	if err != nil || len(batches) == 0 {
		return err
	}
	return e.Propose(ctx, fsm.QueueChanges{Job: e.id, Nonce: e.nonce, Batches: batches, Internal: true})
}

// sampleOf returns up to sampleKeys keys from each of the wanted number of random segments.
func (e *jobEnv) sampleOf(ctx context.Context, random *rand.Rand, owner *fsm.Job, wanted int) (lines []batchLine, err error) {
	segments, err := manifest.Leaves(ctx, e.Spool, slices.Concat(owner.Audit, owner.ChangeRecords))
	if err != nil {
		return nil, err
	}
	for i, segment := range pick(random, segments, maxSampleReads) {
		if i >= wanted && len(lines) >= sampleKeys {
			break
		}
		var found []batchLine
		err := readRecords(ctx, e.Spool, segment, func(r *record.Record) {
			if r.Outcome == record.Copied || r.Outcome == record.Skipped {
				found = append(found, e.lineOf(owner, r))
				found[len(found)-1].Sample = true
			}
		})
		if err != nil {
			return nil, err
		}
		// A key that changes often has many records, which must not crowd out the other keys.
		lines = distinct(append(lines, pick(random, distinct(found), sampleKeys)...))
	}
	return lines, nil
}

// distinct sorts the lines of a bucket, and keeps one for each key.
func distinct(lines []batchLine) []batchLine {
	slices.SortFunc(lines, func(a, b batchLine) int { return bytes.Compare(a.Key, b.Key) })
	return slices.CompactFunc(lines, func(a, b batchLine) bool { return bytes.Equal(a.Key, b.Key) })
}

// pick shuffles a list and returns up to n of its elements.
func pick[T any](random *rand.Rand, list []T, n int) []T {
	random.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list[:min(n, len(list))]
}
