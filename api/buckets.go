package api

import (
	"context"
	"net/http"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
)

func (h *reportHandlers) listBuckets(_ context.Context, in *request) (*response, error) {
	job, err := h.state.job(in.PathValue("id"))
	if err != nil {
		return nil, err
	}
	limit, err := queryInt(in, "limit", maxPage, 1, maxPage)
	if err != nil {
		return nil, err
	}
	var list *client.BucketList
	h.state.Read(func(s *fsm.State) { list = jobstatus.ListBuckets(s, job, in.URL.Query().Get("after"), int(limit)) })
	return &response{document: list}, nil
}

// summarizeBuckets returns the summary of a parent's buckets, or nil for any other job.
func (s *localState) summarizeBuckets(job *fsm.Job) (sum *client.BucketSummary) {
	if job.IsParent() {
		s.Read(func(state *fsm.State) { sum = jobstatus.SummarizeBuckets(job, jobstatus.BucketsOf(state, job)) })
	}
	return sum
}

// rejectChild returns an error if job is a child, which only its parent controls.
func rejectChild(verb string, job *fsm.Job) error {
	if job.Parent == "" {
		return nil
	}
	return problemWith(http.StatusConflict, client.CodeConflict, "the job belongs to another job",
		message.New("api.child_job", "cannot %s job %q, which is one bucket of job %q; %s that job instead", verb, job.ID, job.Parent, verb))
}
