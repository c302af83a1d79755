package api

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/openapi"
	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/placement"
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
}

// Limits on the requests that read stores.
const (
	maxPlans    = 2       // at a time, per node
	maxBrowsers = 8       // at a time, per node
	maxPlanSize = 8 << 20 // bytes in another node's response
)

// draftHandlers serves the routes that prepare a job.
type draftHandlers struct {
	drafts          Drafts // may be nil
	members         Members
	peers           *peerClient
	plans, browsers slots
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

// plan plans a job on this node or, if its placement excludes this node, on one that it allows.
func (h *draftHandlers) plan(ctx context.Context, in *request) (*response, error) {
	var r client.PlanRequest
	if err := decode(in.body, &r); err != nil {
		return nil, err
	}
	if r.Job == nil {
		return nil, badRequest("the field job is required")
	}
	plan, elsewhere, err := h.drafts.Plan(ctx, r)
	to, ok := h.peers.transport.(nodeForwarder)
	if elsewhere == nil || !ok || in.Header.Get(ForwardedHeader) != "" {
		return responseWith(plan, err)
	}
	for _, n := range h.members.Machines(ctx) {
		if n.State != client.Alive || !elsewhere.Allows(n.Member()) {
			continue
		}
		other, err := h.planOn(ctx, in, to, n.ID)
		if err == nil {
			return &response{document: other}, nil
		}
		plan.Problem = "node " + n.ID + " could not plan the job: " + err.Error()
	}
	return &response{document: plan}, nil
}

func (h *draftHandlers) planOn(ctx context.Context, in *request, to nodeForwarder, node string) (*client.Plan, error) {
	r, err := h.peers.newRequest(ctx, in)
	if err != nil {
		return nil, err
	}
	resp, err := to.ForwardTo(node, r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(io.LimitReader(resp.Body, maxPlanSize))
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		return nil, wire.DecodeProblem(node, resp, data, new(client.Problem))
	}
	var p client.Plan
	return &p, json.Unmarshal(data, &p)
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
