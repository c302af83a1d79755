package api

import (
	"context"
	"errors"
	"net/http"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/openapi"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
)

func (h *jobHandlers) deletionRoutes() []route {
	return []route{
		{"GET /v1/jobs/{id}/deletions", atCurrentNode, fsm.Viewer, h.listDeletions,
			openapi.New("listDeletions", "List the deletions that a pass has planned, or that a limit has prevented").
				PagedByKey("integer").Returns(client.DeletionList{}).Errors(missing, unavailable)},
		{"POST /v1/jobs/{id}/deletions", atLeader, fsm.Operator, h.approveDeletions,
			openapi.New("approveDeletions", "Delete the listed objects once, without changing the job's mode or limits").
				Body(client.Approval{}).Returns(client.Job{}).Errors(missing, conflict)},
	}
}

// pendingDeletions returns a job and its list of deletions, without the objects.
func (h *jobHandlers) pendingDeletions(id string) (job *fsm.Job, list *client.DeletionList, err error) {
	if _, err := h.state.job(id); err != nil {
		return nil, nil, err
	}
	h.state.Read(func(s *fsm.State) {
		job = s.Job(id)
		if job == nil {
			err = fsm.ErrNoJob
			return
		}
		list = &client.DeletionList{
			Total: s.DeletionsToReview(job), Objects: []client.Deletion{}, Review: job.DeletionReview(), Obstacle: s.WhyNotApprovable(job),
		}
	})
	return job, list, err
}

func (h *jobHandlers) listDeletions(ctx context.Context, in *request) (*response, error) {
	job, list, err := h.pendingDeletions(in.PathValue("id"))
	if err != nil {
		return nil, err
	}
	limit, err := queryInt(in, "limit", maxPage, 1, maxPage)
	if err != nil {
		return nil, err
	}
	after, err := queryInt(in, "after", 0, 0, 1<<53)
	if err != nil {
		return nil, err
	}
	if after < list.Total {
		list.Objects, err = h.jobs.Deletions(ctx, job, after, int(limit))
	}
	if len(list.Objects) == int(limit) && after+limit < list.Total {
		list.Next = after + limit
	}
	return responseWith(list, err)
}

func (h *jobHandlers) approveDeletions(ctx context.Context, in *request) (*response, error) {
	var body client.Approval
	if err := decode(in.body, &body); err != nil {
		return nil, err
	}
	outdated := problemWith(http.StatusConflict, client.CodeConflict, "the deletions have changed",
		message.New("api.deletions_changed", "the job ran another pass or was edited after you read the list; review it again"))
	job, list, err := h.pendingDeletions(in.PathValue("id"))
	switch {
	case err != nil:
		return nil, err
	case in.replay != nil:
		return h.describe(ctx, job.ID)
	case body.Review != list.Review:
		return nil, outdated
	case list.Obstacle != "":
		return nil, stateProblemWith(message.New("api.cannot_approve",
			"cannot approve the deletions of job %q: %s", job.ID, message.Stored(list.Obstacle)))
	}
	root, err := h.state.job(job.Root())
	if err != nil {
		return nil, err
	}
	cmd := fsm.RetryJob{Job: root.ID, Nonce: root.Nonce, Approves: list.Review}
	if job.Parent != "" {
		cmd.Child = job.ID
	}
	err = h.proposer.propose(ctx, in, "approve-deletions", job.ID, cmd)
	if errors.Is(err, fsm.ErrOutdated) || errors.Is(err, fsm.ErrJobState) {
		return nil, outdated
	}
	if err != nil {
		return nil, err
	}
	h.log.Info("deletions approved", "job", job.ID, "objects", list.Total, "by", in.caller)
	return h.describe(ctx, job.ID)
}
