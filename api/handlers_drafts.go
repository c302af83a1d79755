package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/openapi"
	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/placement"
)

// Drafts helps a client to write a job. Its methods change nothing, and return an InvalidJob error
// for invalid input.
type Drafts interface {
	// JobKeys describes the keys of a job file in the given language.
	JobKeys(lang string) *client.JobKeys
	// Convert returns a draft in all of its forms.
	Convert(client.Draft) (*client.Converted, error)
	// Browse lists a location with the permissions that a job has on this node.
	Browse(context.Context, client.Browse) (*client.Directory, error)
	// Plan predicts a job's first pass. If the job's placement excludes this node, the plan has a
	// problem and elsewhere is that placement.
	Plan(context.Context, client.PlanRequest) (plan *client.Plan, elsewhere *placement.Rule, err error)
	// PreparePlan is like Plan, but leaves the listing to complete, which is nil if the plan is final.
	PreparePlan(context.Context, client.PlanRequest) (p *client.Plan, complete PlanFunc, elsewhere *placement.Rule, err error)
}

// Limits on the requests that read stores.
const (
	maxPlans    = 2       // at a time, per node
	maxBrowsers = 8       // at a time, per node
	maxPlanSize = 8 << 20 // bytes in another node's response

	maxPlanConcurrency = 4096
)

// draftHandlers serves the routes that prepare a job.
type draftHandlers struct {
	drafts          Drafts // may be nil
	members         Members
	peers           *peerClient
	plans, browsers slots
	runs            *planRuns
}

// slots limits the number of concurrent requests to its capacity.
type slots chan struct{}

// limit returns a handler that rejects a request if all slots are taken.
func (s slots) limit(serve handler) handler {
	return func(ctx context.Context, in *request) (*response, error) {
		select {
		case s <- struct{}{}:
			defer func() { <-s }()
			return serve(ctx, in)
		default:
			return nil, problemf(http.StatusTooManyRequests, client.CodeTooMany, "too many requests",
				"this node is already serving %d such requests; try again in a few seconds", cap(s))
		}
	}
}

// routes returns the routes for drafts, which require the same role as submitting a job.
func (h *draftHandlers) routes() []route {
	op := openapi.New
	supported := func(serve handler) handler {
		if h.drafts != nil {
			return serve
		}
		return func(context.Context, *request) (*response, error) {
			return nil, notFound("this node cannot prepare jobs")
		}
	}
	return []route{
		{"GET /v1/job-keys", atNode, fsm.Operator, supported(h.listKeys), op("listJobKeys", "Describe the keys of a job file").
			Param("lang", "query", "string", "Language of the help: en (the default) or zh.").Returns(client.JobKeys{}).Errors(missing)},
		{"POST /v1/convert", atNode, fsm.Operator, supported(h.convert),
			op("convertJob", "Convert between a job file and form fields, and check the values").
				Body(client.Draft{}).Returns(client.Converted{}).Errors(missing)},
		{"POST /v1/browse", atNode, fsm.Operator, supported(h.browsers.limit(h.browse)),
			op("browse", "List one page of the buckets, directories and objects at a location").
				Body(client.Browse{}).Returns(client.Directory{}).Errors(missing)},
		{"POST /v1/plan", atNode, fsm.Operator, supported(h.plans.limit(h.plan)),
			op("planJob", "Predict a job's first pass, without submitting it").
				Body(client.PlanRequest{}).Returns(client.Plan{}).Errors(missing)},
		{"POST /v1/plans", atNode, fsm.Operator, supported(h.startPlan),
			op("startPlan", "Start a plan that continues in the background until it is complete").
				Body(client.PlanRequest{}).Returns(client.PlanRun{}).Status(http.StatusAccepted).Errors(missing)},
		{"GET /v1/plans/{id}", atNode, fsm.Operator, h.atPlanNode(h.showPlan),
			op("showPlan", "Get the progress or the result of a plan that this token has started").
				Returns(client.PlanRun{}).Errors(missing)},
		{"DELETE /v1/plans/{id}", atNode, fsm.Operator, h.atPlanNode(h.cancelPlan),
			op("cancelPlan", "Stop and discard a plan that this token has started").Returns(client.PlanRun{}).Errors(missing)},
	}
}

func (h *draftHandlers) listKeys(_ context.Context, in *request) (*response, error) {
	return &response{document: h.drafts.JobKeys(in.URL.Query().Get("lang"))}, nil
}

func (h *draftHandlers) convert(_ context.Context, in *request) (*response, error) {
	var d client.Draft
	if err := decode(in.body, &d); err != nil {
		return nil, err
	}
	if d.File != "" && len(d.Fields) > 0 {
		return nil, badRequest("send either file or fields, not both")
	}
	return responseWith(h.drafts.Convert(d))
}

func (h *draftHandlers) browse(ctx context.Context, in *request) (*response, error) {
	var b client.Browse
	if err := decode(in.body, &b); err != nil {
		return nil, err
	}
	return responseWith(h.drafts.Browse(ctx, b))
}

func planRequestOf(in *request) (r client.PlanRequest, err error) {
	err = decode(in.body, &r)
	switch {
	case err != nil:
	case r.Job == nil:
		err = badRequest("the field job is required")
	case r.Rate < 0:
		err = badRequest("the field rate must not be negative")
	case r.Concurrency < 0 || r.Concurrency > maxPlanConcurrency:
		err = badRequest("the field concurrency must be between 0 and %d", maxPlanConcurrency)
	}
	return r, err
}

// plan plans a job on this node or, if its placement excludes this node, on one that it allows.
func (h *draftHandlers) plan(ctx context.Context, in *request) (*response, error) {
	r, err := planRequestOf(in)
	if err != nil {
		return nil, err
	}
	plan, elsewhere, err := h.drafts.Plan(ctx, r)
	if other := planElsewhere[client.Plan](ctx, h, in, elsewhere, plan); other != nil {
		return &response{document: other}, nil
	}
	return responseWith(plan, err)
}

// startPlan is like plan, but starts a run in the background.
func (h *draftHandlers) startPlan(ctx context.Context, in *request) (*response, error) {
	r, err := planRequestOf(in)
	if err != nil {
		return nil, err
	}
	plan, complete, elsewhere, err := h.drafts.PreparePlan(ctx, r)
	if err != nil {
		return nil, err
	}
	if other := planElsewhere[client.PlanRun](ctx, h, in, elsewhere, plan); other != nil {
		return &response{status: http.StatusAccepted, document: other}, nil
	}
	run, err := h.runs.start(planOwner(in), plan, complete)
	if err != nil {
		return nil, err
	}
	return &response{status: http.StatusAccepted, document: run.await(ctx)}, nil
}

func planOwner(in *request) string { return cmp.Or(in.caller.Token, in.caller.Name) }

func (h *draftHandlers) showPlan(ctx context.Context, run *planRun) *client.PlanRun {
	return run.await(ctx)
}

func (h *draftHandlers) cancelPlan(ctx context.Context, run *planRun) *client.PlanRun {
	h.runs.discard(run)
	return run.await(ctx) // Its slot is free once it has ended.
}

// atPlanNode returns a handler that calls serve with the caller's run, on the node that has it.
func (h *draftHandlers) atPlanNode(serve func(context.Context, *planRun) *client.PlanRun) handler {
	return func(ctx context.Context, in *request) (*response, error) {
		id := in.PathValue("id")
		if _, node, ok := strings.Cut(id, "."); ok && node != h.runs.node && h.canForward(in) {
			for _, n := range h.members.Machines(ctx) {
				if n.ID == node && n.State == client.Alive {
					return h.relayRun(ctx, in, node)
				}
			}
		}
		run, err := h.runs.find(planOwner(in), id)
		if err != nil {
			return nil, err
		}
		return &response{document: serve(ctx, run)}, nil
	}
}

func (h *draftHandlers) relayRun(ctx context.Context, in *request, node string) (*response, error) {
	var run client.PlanRun
	err := h.askNode(ctx, in, node, &run)
	if _, answered := errors.AsType[*client.Problem](err); err != nil && !answered {
		err = problemf(http.StatusServiceUnavailable, client.CodeNotReady, "not ready", "node %s, which makes the plan, did not respond; try again", node)
	}
	return responseWith(&run, err)
}

func (h *draftHandlers) canForward(in *request) bool {
	return h.peers.transport != nil && in.Header.Get(ForwardedHeader) == ""
}

// planElsewhere forwards a request to the nodes that rule allows, and returns the first document that
// one of them sends. It returns nil if rule is nil or no node succeeds, and notes a failure in plan.
func planElsewhere[T any](ctx context.Context, h *draftHandlers, in *request, rule *placement.Rule, plan *client.Plan) *T {
	if rule == nil || !h.canForward(in) {
		return nil
	}
	for _, n := range h.members.Machines(ctx) {
		if n.State != client.Alive || !rule.Allows(n.Member()) {
			continue
		}
		var other T
		err := h.askNode(ctx, in, n.ID, &other)
		if err == nil {
			return &other
		}
		plan.Problem = "node " + n.ID + " could not plan the job: " + err.Error()
	}
	return nil
}

// askNode forwards a request to a node and decodes its response. It requires canForward.
func (h *draftHandlers) askNode(ctx context.Context, in *request, node string, into any) error {
	r, err := h.peers.newRequest(ctx, in)
	if err != nil {
		return err
	}
	resp, err := h.peers.transport.ForwardTo(node, r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(io.LimitReader(resp.Body, maxPlanSize))
	if err != nil {
		return err
	}
	if resp.StatusCode >= http.StatusMultipleChoices {
		return wire.DecodeProblem(node, resp, data, new(client.Problem))
	}
	return json.Unmarshal(data, into)
}

// JobKeyOf returns the dotted path of the job key that err concerns, or "" if it is unknown.
func JobKeyOf(err error) string {
	var keyed interface{ KeyPath() string }
	var sided interface{ Side() string }
	switch {
	case errors.As(err, &keyed):
		return keyed.KeyPath()
	case errors.As(err, &sided):
		return sided.Side() + ".url"
	}
	return ""
}
