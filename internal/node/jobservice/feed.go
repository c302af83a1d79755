package jobservice

import (
	"context"

	"github.com/bucketbrigade/brigade/change"
	"github.com/bucketbrigade/brigade/fsm"
)

// Watch subscribes to the changes at a job's source, until ctx ends or the subscription breaks.
func (svc *Service) Watch(ctx context.Context, j *fsm.Job, sink change.Sink) error {
	sides, _, err := svc.unsealSides(j)
	if err != nil {
		return err
	}
	return svc.Env.ForJob(j.ID).Watch(ctx, sides, j, sink)
}
