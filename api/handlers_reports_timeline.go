package api

import (
	"context"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

func (h *reportHandlers) showTimeline(_ context.Context, in *request) (*response, error) {
	job, err := h.state.job(in.PathValue("id"))
	if err != nil {
		return nil, err
	}
	var d *client.Timeline
	h.state.Read(func(state *fsm.State) {
		// The job is read again, so that it is as recent as the history.
		if root := state.Job(job.Root()); root != nil {
			d = jobstatus.NewTimeline(state, root)
		}
	})
	if d == nil {
		return nil, fsm.ErrNoJob
	}
	if rank(in.caller.Role) < rank(fsm.Operator) { // The names come from the history, which needs that role.
		for i := range d.Events {
			d.Events[i].Actor = ""
		}
	}
	return &response{document: d}, nil
}
