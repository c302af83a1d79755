package localrun

import "github.com/bucketbrigade/brigade/fsm"

func (rn *Runner) listingsDisagree(j *fsm.Job) (disagree bool) {
	rn.engine.machine.Read(func(s *fsm.State) { disagree = s.ListingsDisagree(j) })
	return disagree
}

// RetriesWithPass reports whether a retry would start a new pass, because it needs fresh listings.
func (r *Result) RetriesWithPass() bool { return r.rn.listingsDisagree(r.Job) }

// OutrunBySource reports whether fsm.Job.OutrunBySource holds for the job, or for every bucket that
// did not succeed.
func (r *Result) OutrunBySource() bool {
	if !r.Job.IsParent() {
		return r.Job.OutrunBySource()
	}
	outrun, b := 0, r.Job.Buckets
	for _, child := range r.rn.engine.children(r.Job) {
		if child.Child.State == fsm.BucketFailed && child.Child.Began && child.OutrunBySource() {
			outrun++
		}
	}
	return r.Job.State == fsm.Failed && outrun > 0 && b.Succeeded+outrun == b.Total()
}

// retry retries the failures of j's pass.
func (rn *Runner) retry(j *fsm.Job) error {
	if rn.listingsDisagree(j) {
		return rn.startPass(rn.stop.Soft)
	}
	return rn.engine.propose(rn.stop.Soft, fsm.RetryJob{Job: j.ID, Nonce: j.Nonce})
}
