package importer

import (
	"context"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// setUpBucket creates or configures a job's destination bucket. The worker calls it.
func (im *Importer) setUpBucket(ctx context.Context, j *fsm.Job, commit protocol.CommitBucket) error {
	spec, err := im.unsealSpec(j)
	if err != nil {
		return err
	}
	ends, err := im.withCredentials(j, spec)
	if err != nil {
		return err
	}
	if im.opts.Repeats && j.BucketClosing() { // The state has no schedule, so it takes each pass for the last.
		j = new(*j)
		j.Bucket = new(*j.Bucket)
		j.Bucket.Final = false
	}
	return im.env.SetUpBucket(ctx, j, ends, spec, commit)
}

// mayOwnBucket reports whether the job has tried to create its bucket. Its state must then be kept
// even if no pass has started, or the next run would not configure the bucket.
func (im *Importer) mayOwnBucket() bool {
	j := im.engine.job(im.want.ID)
	return j != nil && j.Bucket != nil && j.Bucket.Intent != 0
}
