package localrun

import (
	"errors"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer"
)

// checkParent rejects a job with buckets.all whose deletions the user would have to confirm. The
// buckets reach that point one by one, so there is never a complete list to show.
func checkParent(j *conf.Job, opts Options) error {
	if !j.Buckets.All || j.Delete.Mode != conf.DeleteApply || opts.ConfirmDeletions == nil {
		return nil
	}
	return exitcode.UsageError(errors.New("deletions in all buckets cannot be confirmed interactively; " +
		"review them with --dry-run, then use --yes"))
}

// withBuckets returns a function that calls onSettled with the bucket before the key of each
// child's object. It returns nil if onSettled is nil.
func (e *engine) withBuckets(onSettled func(transfer.Settled)) func(transfer.Settled) {
	if onSettled == nil {
		return nil
	}
	return func(s transfer.Settled) {
		if j := e.job(s.Job); j != nil && j.Child != nil {
			s.Key = audit.KeyInBucket(j.Child.Bucket.Source, s.Key)
		}
		onSettled(s)
	}
}

// addBuckets adds the names of buckets to the progress of a parent.
func (e *engine) addBuckets(p *Progress) {
	e.machine.Read(func(s *fsm.State) {
		for _, child := range s.Children(p.Job.ID) {
			if child.Child.State == fsm.BucketRunning {
				p.Buckets = append(p.Buckets, child.Child.Bucket.Source)
			}
		}
		for i, object := range p.Largest {
			if j := s.Job(object.Job); j != nil && j.Child != nil {
				p.Largest[i].Key = audit.KeyInBucket(j.Child.Bucket.Source, object.Key)
			}
		}
	})
}

// buckets returns the buckets of a parent, or nil for any other job.
func (e *engine) buckets(j *fsm.Job) (buckets []jobstatus.BucketJob) {
	e.machine.Read(func(s *fsm.State) { buckets = jobstatus.BucketsOf(s, j) })
	return buckets
}
