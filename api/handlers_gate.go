package api

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/fsm"
)

// inspectionTimeout allows for slow servers and many buckets, and is less than the client's timeout.
const inspectionTimeout = 25 * time.Second

func (h *jobHandlers) stepGate(ctx context.Context, in *request) (*response, error) {
	var body client.GateStep
	job, err := h.gatedJob(in, &body)
	if err != nil {
		return nil, err
	}
	step := fsm.GateStep(body.Step)
	steps := []fsm.GateStep{
		fsm.GateCompare, fsm.GatePrepare, fsm.GateHeld, fsm.GateDecide, fsm.GateSwitched, fsm.GateAbort, fsm.GateLapsed,
	}
	if !slices.Contains(steps, step) {
		return nil, badRequest("unknown step %q; expected one of %v", wire.Sanitize(body.Step, wire.MaxEcho), steps)
	}
	cmd := fsm.StepGate{Job: job.ID, Nonce: job.Nonce, Step: step, Gate: fsm.Gate{Attempt: body.Attempt, Servers: body.Servers}}
	err = h.proposer.propose(ctx, in, "gate-"+body.Step, job.ID, cmd)
	if errors.Is(err, fsm.ErrOutdated) || errors.Is(err, fsm.ErrJobState) {
		return nil, jobStateProblem("job %q cannot take the step %s, because its state has changed", job.ID, step)
	}
	if err != nil {
		return nil, err
	}
	h.log.Info("gate step taken", "job", job.ID, "step", step, "by", in.caller)
	return h.describe(ctx, job.ID)
}

func (h *jobHandlers) inspectGate(ctx context.Context, in *request) (*response, error) {
	var query client.GateQuery
	job, err := h.gatedJob(in, &query)
	subjects := []string{client.GateScope, client.GateUploads, client.GateBypass, client.GateSettings}
	switch {
	case err != nil:
		return nil, err
	case !slices.Contains(subjects, query.Subject):
		return nil, badRequest("unknown subject %q; expected %s", wire.Sanitize(query.Subject, wire.MaxEcho), joinOr(subjects))
	case len(query.Addresses) > fsm.MaxGateServers:
		return nil, badRequest("a gate may have at most %d addresses", fsm.MaxGateServers)
	}
	findings, err := h.jobs.InspectGate(ctx, job, query)
	if err != nil {
		return nil, problemf(http.StatusConflict, client.CodeConflict, "cannot examine the job's servers", "%v", err)
	}
	return responseWith(findings, nil)
}

// gatedJob decodes the body of a request about a gate, and returns its job.
func (h *jobHandlers) gatedJob(in *request, body any) (*fsm.Job, error) {
	if err := decode(in.body, body); err != nil {
		return nil, err
	}
	job, err := h.state.job(in.PathValue("id"))
	if err != nil {
		return nil, err
	}
	return job, errors.Join(checkInstance(in, job), rejectChild("cut over", job))
}
