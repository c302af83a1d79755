package api

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
)

// jobHandlers serves the routes that submit, show, edit and control jobs.
type jobHandlers struct {
	jobs     Jobs
	state    *localState
	leader   Leader
	proposer *proposer
	spool    Spool // may be nil
	log      *slog.Logger
}

const (
	maxPage           = 1000
	defaultErrorsPage = 100 // default page size for failed keys, also used in a job's document
	maxReason         = 500 // in bytes
)

// add creates a job. Repeating the request with the same Idempotency-Key has no further effect.
func (h *jobHandlers) add(ctx context.Context, in *request) (*response, error) {
	cmd, err := h.jobs.Submission(ctx, in.body, nonceOf(in))
	if err != nil {
		return nil, err
	}
	return h.submit(ctx, in, &cmd)
}

func (h *jobHandlers) submit(ctx context.Context, in *request, cmd *fsm.SubmitJob) (*response, error) {
	if err := h.proposer.propose(ctx, in, "add", cmd.ID, *cmd); errors.Is(err, fsm.ErrJobExists) {
		return nil, problemWith(http.StatusConflict, client.CodeJobExists, "a job with this ID already exists",
			message.New("api.job_exists", "a job with the ID %q already exists; choose another ID or remove that job first", cmd.ID))
	} else if err != nil {
		return nil, err
	}
	h.log.Info("job submitted", "job", cmd.ID, "by", in.caller)
	return &response{status: http.StatusCreated, location: "/v1/jobs/" + url.PathEscape(cmd.ID), document: &client.Created{ID: cmd.ID}}, nil
}

func (h *jobHandlers) list(_ context.Context, in *request) (*response, error) {
	limit, err := queryInt(in, "limit", maxPage, 1, maxPage)
	if err != nil {
		return nil, err
	}
	var ids []string
	var checks jobstatus.Checks
	h.state.Read(func(state *fsm.State) {
		checks = jobstatus.ChecksOf(state)
		for _, job := range state.Jobs() {
			ids = append(ids, job.ID)
		}
	})
	start, found := slices.BinarySearch(ids, in.URL.Query().Get("after"))
	if found {
		start++
	}
	withLocations := in.URL.Query().Get("locations") == "true"
	list := &client.JobList{Jobs: []client.Job{}}
	for _, id := range ids[start:] {
		if len(list.Jobs) == int(limit) {
			list.Next = list.Jobs[len(list.Jobs)-1].ID
			break
		}
		if st, ok := h.leader.Status(id); ok {
			d := jobstatus.NewLiveJob(st)
			d.Buckets, d.DerivedFrom = h.state.summarizeBuckets(st.Job), h.derivedFrom(st.Job)
			d.Findings = checks.Findings(st.Job)
			h.state.Read(func(s *fsm.State) {
				d.PendingDeletions = s.DeletionsToReview(st.Job)
				if st.Job.Attempt != nil || st.Job.IsMigration() {
					jobstatus.AddMigration(&d, s, st.Job)
				}
			})
			if withLocations {
				d.Source, d.Destination = h.locations(st.Job)
			}
			list.Jobs = append(list.Jobs, d)
		}
	}
	return &response{document: list}, nil
}

func (h *jobHandlers) show(ctx context.Context, in *request) (*response, error) {
	return h.describe(ctx, in.PathValue("id"))
}

func (h *jobHandlers) describe(ctx context.Context, id string) (*response, error) {
	st, ok := h.leader.Status(id)
	if !ok || st.Job.IsFollower() {
		_, err := h.state.job(id)
		return nil, errors.Join(err, fsm.ErrNoJob)
	}
	d := jobstatus.NewLiveJob(st)
	d.Nodes, d.FailedBy = jobstatus.NewNodes(st), st.Job.Classes
	d.SkippedEntries = jobstatus.SkippedEntries(st.Job, &st.Counts)
	var buckets []jobstatus.BucketJob
	h.state.Read(func(s *fsm.State) {
		buckets, d.PendingDeletions = jobstatus.BucketsOf(s, st.Job), s.DeletionsToReview(st.Job)
	})
	jobstatus.AddBuckets(&d, st.Job, buckets)
	d.Instance = instanceOf(st.Job)
	d.DerivedFrom, d.AwaitedRepair = h.derivedFrom(st.Job), h.awaitedRepair(st.Job)
	d.DerivedJobs = h.derivedJobs(st.Job)
	h.state.Read(func(s *fsm.State) {
		d.OtherWriters, d.AwaitedWriter = s.OtherWriters(st.Job)
		if len(d.DerivedJobs) > 0 {
			d.Findings = jobstatus.ChecksOf(s).Findings(st.Job)
		}
		jobstatus.AddMigration(&d, s, st.Job)
	})
	found, err := h.firstErrors(ctx, st.Job)
	if err != nil {
		// The rest of the document is still useful. The errors have their own endpoint, which will
		// report this failure.
		h.log.Warn("cannot read the job's failed keys", "job", id, "error", err)
	} else if len(found) > 0 {
		d.Errors = found
	}
	return &response{document: &d}, nil
}

// firstErrors returns the first page of a job's errors. Other failures leave room for some dead links.
func (h *jobHandlers) firstErrors(ctx context.Context, job *fsm.Job) ([]client.KeyError, error) {
	page, err := h.jobs.Errors(ctx, job, "", defaultErrorsPage)
	if err != nil {
		return nil, err
	}
	if page.Continue == "" || len(job.DeadLinks) == 0 {
		return page.Errors, nil
	}
	dead, err := h.jobs.FirstDeadLinks(ctx, job)
	others := slices.DeleteFunc(page.Errors, func(e client.KeyError) bool { return e.Class == fsm.DeadLinkClass })
	return append(others[:min(len(others), defaultErrorsPage-len(dead))], dead...), err
}

func (h *jobHandlers) showSpec(_ context.Context, in *request) (*response, error) {
	job, err := h.state.job(in.PathValue("id"))
	if err != nil {
		return nil, err
	}
	if err := checkInstance(in, job); err != nil {
		return nil, err
	}
	d, err := h.jobs.Description(job)
	if err != nil {
		return nil, err
	}
	return &response{document: d, etag: revisionOf(job)}, nil
}

// Change describes the effect of editing a job.
type Change struct {
	// Command applies the edit. The caller must fill in its Base and Scope. It is valid only if
	// Fields is not empty.
	Command fsm.EditJob
	Fields  []string // sorted dotted paths of the changed keys
	Rest    []string // subset of Fields that cannot change while the job is running
	Places  []string // subset of Rest that can change only before the first pass
}

// revisionOf returns the entity tag (RFC 9110, section 8.8.3) of a job's current configuration.
func revisionOf(job *fsm.Job) string {
	sum := job.SpecHash()
	return `"` + hex.EncodeToString(sum[:16]) + `"`
}

// edit replaces a job's configuration. If-Match must name the revision that the edit is based on,
// so that concurrent edits are not lost.
func (h *jobHandlers) edit(ctx context.Context, in *request) (*response, error) {
	match := in.Header.Get("If-Match")
	if match == "" {
		return nil, problemf(http.StatusPreconditionRequired, client.CodeNoRevision, "missing revision",
			"missing If-Match header: send the ETag returned by GET %s, or * to overwrite any revision", in.URL.Path)
	}
	job, err := h.state.job(in.PathValue("id"))
	if err != nil {
		return nil, err
	}
	if err := errors.Join(checkInstance(in, job), rejectChild("edit", job)); err != nil {
		return nil, err
	}
	if in.replay != nil {
		return editResponse(job, nil), nil
	}
	change, err := h.jobs.Edit(ctx, job, in.body)
	if err != nil {
		return nil, err
	}
	if len(change.Fields) == 0 {
		// Nothing changes. This also happens when a client retries an edit whose response was lost.
		return editResponse(job, nil), nil
	}
	if match != "*" && match != revisionOf(job) {
		return nil, outdatedProblem(job.ID)
	}
	scope := change.scope()
	if !job.Allows(scope) {
		return nil, change.stateProblem(job)
	}
	base := job.SpecHash()
	change.Command.Base, change.Command.Scope = base[:], scope
	err = h.proposer.propose(ctx, in, "edit", job.ID, change.Command)
	now, gone := h.state.job(job.ID)
	switch {
	case errors.Is(err, fsm.ErrOutdated):
		return nil, outdatedProblem(job.ID)
	case errors.Is(err, fsm.ErrJobState) && gone == nil:
		return nil, change.stateProblem(now) // the job started after the check above
	case err != nil:
		return nil, err
	case gone != nil:
		return nil, gone
	}
	h.log.Info("job changed", "job", job.ID, "verb", "edit", "keys", change.Fields, "by", in.caller)
	return editResponse(now, change.Fields), nil
}

func editResponse(job *fsm.Job, fields []string) *response {
	d := &client.Edited{ID: job.ID, State: job.ShownState(), Pass: job.Pass, Changed: append([]string{}, fields...), Revision: revisionOf(job)}
	return &response{document: d, etag: d.Revision}
}

func outdatedProblem(id string) error {
	return problemWith(http.StatusPreconditionFailed, client.CodeOutdated, "the job was modified concurrently",
		message.New("api.job_changed", "job %q has changed since you read its configuration; read it again", id))
}

// scope returns the edit scope that covers all of the changed keys.
func (c *Change) scope() fsm.EditScope {
	switch {
	case len(c.Places) > 0:
		return fsm.EditPlaces
	case len(c.Rest) > 0:
		return fsm.EditRest
	}
	return fsm.EditLive
}

// stateProblem returns an error that lists the keys that cannot be changed in the job's current
// state, and explains how to change them.
func (c *Change) stateProblem(job *fsm.Job) error {
	var text []string
	rest := slices.DeleteFunc(slices.Clone(c.Rest), func(f string) bool { return slices.Contains(c.Places, f) })
	if len(c.Places) > 0 {
		first := ""
		if job.State == fsm.Running {
			first = "pause it and "
		}
		text = append(text, fmt.Sprintf("%s cannot be changed: job %q is %s and in pass %d; submit a new job, or "+
			"%sreset it "+"(ctl redo --paused) and then edit it", joinWords(c.Places, "and"), job.ID, job.ShownState(),
			job.Pass, first))
	}
	if len(rest) > 0 && job.State == fsm.Running {
		text = append(text, fmt.Sprintf("%s cannot be changed while job %q is running; "+
			"pause it (ctl pause), edit it, then resume it (ctl continue)", joinWords(rest, "and"), job.ID))
	}
	p := problemf(http.StatusConflict, client.CodeJobState, "not allowed in the job's current state", "%s", strings.Join(text, "; "))
	p.Keys = c.Rest
	if len(c.Places) == 0 {
		p.Allowed = []fsm.JobState{fsm.Pending, fsm.Paused, fsm.Waiting, fsm.Succeeded, fsm.Failed, fsm.Canceled}
	}
	return p
}
