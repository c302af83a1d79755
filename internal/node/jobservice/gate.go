package jobservice

import (
	"context"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/gatecheck"
)

// InspectGate examines a job's servers for a switch through a gate.
func (svc *Service) InspectGate(ctx context.Context, j *fsm.Job, query client.GateQuery) (*client.GateFindings, error) {
	sides, spec, err := svc.Unseal(j)
	if err != nil {
		return nil, err
	}
	var children []*fsm.Job
	svc.Machine.Read(func(s *fsm.State) { children = s.Children(j.ID) })
	return gatecheck.Inspect(ctx, svc.Env.ForJob(j.ID), sides, spec, children, query)
}
