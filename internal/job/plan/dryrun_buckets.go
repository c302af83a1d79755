package plan

import (
	"context"
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
)

// DryRunBuckets is like DryRun for a job with buckets.all. It calls prepare concurrently with the
// survey and the spec of each child. prepare may set the survey's Prepare, and returns the child's
// state after earlier runs, or nil.
func (s *Survey) DryRunBuckets(ctx context.Context, prepare func(*Survey, fsm.Spec) *fsm.Job) (*DryRun, error) {
	stop := process.WatchSignals(ctx, s.Signals)
	defer stop.Close()
	buckets, results, err := surveyBuckets(stop.Soft, s, func(ctx context.Context, child *Survey) (*DryRun, error) {
		return child.DryRun(ctx, prepare(child, child.spec()))
	})
	if err != nil {
		return nil, stop.WrapError(err)
	}
	total := &DryRun{ID: s.Job.ID, DryRun: true, First: []Key{}, BucketPlan: BucketPlan{Buckets: buckets, CreateBucket: s.creates}}
	for i, p := range results {
		if p == nil {
			continue
		}
		buckets[i].Source, buckets[i].Copy = Amount{p.Objects.Listed, p.Bytes.Listed}, Amount{p.Objects.Copy, p.Bytes.Copy}
		buckets[i].setDeletions(&p.Delete)
		total.addHistories(i, p.Histories)
		total.merge(p)
		total.Ambiguous += p.Ambiguous
	}
	if total.FailingBuckets() == 0 { // A pattern might match in a bucket that could not be listed.
		total.Unmatched = unmatchedInAll(results)
	}
	total.list(s)
	return total, nil
}

// unmatchedInAll returns the patterns that matched no key in any of the dry runs.
func unmatchedInAll(results []*DryRun) []string {
	return slices.DeleteFunc(slices.Clone(results[0].Unmatched), func(pattern string) bool {
		return slices.ContainsFunc(results, func(p *DryRun) bool { return !slices.Contains(p.Unmatched, pattern) })
	})
}

// merge adds the dry run of one bucket to p.
func (p *DryRun) merge(more *DryRun) {
	o, m := &p.Objects, &more.Objects
	o.Listed += m.Listed
	o.Copy += m.Copy
	o.Skip += m.Skip
	o.Filter += m.Filter
	o.Extra += m.Extra
	o.Refused += m.Refused
	o.Newer += m.Newer
	o.Reserved += m.Reserved
	o.Saved += m.Saved
	p.MarkersToCopy += more.MarkersToCopy
	p.Bytes.Listed += more.Bytes.Listed
	p.Bytes.Copy += more.Bytes.Copy
	p.First = appendUpTo(p.First, more.First, maxExamples)
	p.Refused = appendUpTo(p.Refused, more.Refused, maxExamples)
	p.Delete.merge(&more.Delete)
	p.Move.merge(&more.Move)
	p.Omissions.merge(&more.Omissions)
}
