package jobservice

import (
	"context"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// SetUpBucket creates or configures a job's destination bucket.
func (svc *Service) SetUpBucket(ctx context.Context, j *fsm.Job, commit protocol.CommitBucket) error {
	sides, spec, err := svc.unsealSides(j)
	if err != nil {
		return err
	}
	return svc.Env.ForJob(j.ID).SetUpBucket(ctx, j, sides, spec, commit)
}
