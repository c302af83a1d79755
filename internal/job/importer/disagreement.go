package importer

import (
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
)

// listingsDisagree is fsm.Job.ListingsDisagree for a job or any of its buckets.
func (im *Importer) listingsDisagree(j *fsm.Job) bool {
	parts := audit.PartsOf(j, im.engine.buckets(j))
	return slices.ContainsFunc(parts, func(p audit.Part) bool { return p.Job.ListingsDisagree() })
}

// RetriesWithPass reports whether a retry would start a new pass, because it needs fresh listings.
func (r *Result) RetriesWithPass() bool { return r.im.listingsDisagree(r.Job) }

// OutrunBySource reports whether fsm.Job.OutrunBySource holds for the job, or for every bucket that
// did not succeed.
func (r *Result) OutrunBySource() bool {
	if !r.Job.IsParent() {
		return r.Job.OutrunBySource()
	}
	outrun, b := 0, r.Job.Buckets
	for _, child := range r.im.engine.children(r.Job) {
		if child.Child.State == fsm.BucketFailed && child.Child.Began && child.OutrunBySource() {
			outrun++
		}
	}
	return r.Job.State == fsm.Failed && outrun > 0 && b.Succeeded+outrun == b.Total()
}

// retry retries the failures of j's pass.
func (im *Importer) retry(j *fsm.Job) error {
	if im.listingsDisagree(j) {
		return im.startPass(im.stop.Soft)
	}
	return im.engine.propose(im.stop.Soft, fsm.RetryJob{Job: j.ID, Nonce: j.Nonce})
}
