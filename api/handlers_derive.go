package api

import (
	"context"
	"errors"
	"net/http"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/openapi"
	"github.com/bucketbrigade/brigade/fsm"
)

func (h *jobHandlers) deriveRoute() route {
	return route{"POST /v1/jobs/{id}/derive", atLeader, fsm.Operator, h.derive,
		withInstance(openapi.New("deriveJob", "Submit a job that verifies or repairs a copy job, with its options and credentials")).
			Body(client.DerivedJob{}).Returns(client.Created{}, "Location").Status(http.StatusCreated).Errors(missing, conflict)}
}

func (h *jobHandlers) derive(ctx context.Context, in *request) (*response, error) {
	var wanted client.DerivedJob
	if err := decode(in.body, &wanted); err != nil {
		return nil, err
	}
	if wanted.ID == "" || (wanted.Verify == "") == (wanted.Repair == "") {
		return nil, badRequest("expected an id, and either verify or repair")
	}
	base, err := h.state.job(in.PathValue("id"))
	if err != nil {
		return nil, err
	}
	if err := errors.Join(checkInstance(in, base), rejectChild("verify", base)); err != nil {
		return nil, err
	}
	var check *fsm.Job
	if wanted.Repair != "" {
		check, err = h.state.job(wanted.Repair)
		if err != nil {
			return nil, err
		}
	}
	cmd, err := h.jobs.Derive(ctx, base, check, wanted, nonceOf(in))
	if err != nil {
		return nil, err
	}
	return h.submit(ctx, in, &cmd)
}

// derivedFrom returns client.Job.DerivedFrom.
func (h *jobHandlers) derivedFrom(job *fsm.Job) (id string) {
	h.state.Read(func(s *fsm.State) {
		if d := job.Derived; d != nil && d.From(s.Job(d.Job)) && (job.Type == fsm.TypeCopy || d.Current(s.Job(d.Job))) {
			id = d.Job
		}
	})
	return id
}

// derivedJobs returns client.Job.DerivedJobs.
func (h *jobHandlers) derivedJobs(base *fsm.Job) (all []client.Derivative) {
	h.state.Read(func(s *fsm.State) {
		for _, id := range s.DerivedJobs(base) {
			job := s.Job(id)
			// An edit or a cutover can turn a repair into a job whose records protect data.
			protects := job.Limits.Move || len(job.Moved) > 0 || job.Cutover().Ready != 0
			all = append(all, client.Derivative{ID: id, Instance: instanceOf(job), Disposable: job.HasEnded() && !protects})
		}
	})
	return all
}

// awaitedRepair returns client.Job.AwaitedRepair.
func (h *jobHandlers) awaitedRepair(job *fsm.Job) (id string) {
	if job.Following() {
		h.state.Read(func(s *fsm.State) { id = s.UnfinishedRepair(job) })
	}
	return id
}
