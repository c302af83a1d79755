package client

import (
	"context"
	"net/http"

	"github.com/bucketbrigade/brigade/fsm"
)

// CutoverPreparing is the first Cutover.Stage of a switch through a gate. Applications still write to the source.
const CutoverPreparing = string(fsm.CutoverPreparing)

// GateStep is the body of POST /v1/jobs/ID/gate, with which `ctl cutover --switch-with` records its progress.
type GateStep struct {
	Step string `json:"step"` // One of compare, prepare, held, decide, switched, abort and lapsed.
	// Attempt is an ID that the caller chooses for the step prepare, and repeats in the later steps.
	Attempt string `json:"attempt,omitempty"`
	// Servers is GateFindings.Servers, for the step prepare.
	Servers []string `json:"servers,omitempty"`
}

// The values of GateQuery.Subject.
const (
	GateScope    = "scope"    // whether a gate can switch the job's source to its destination
	GateUploads  = "uploads"  // which multipart uploads are in progress at the source
	GateBypass   = "bypass"   // whether the job's writes reach both servers during a hold
	GateSettings = "settings" // whether the source's late settings or users have changed
)

// GateQuery is the body of POST /v1/jobs/ID/gate/inspection.
type GateQuery struct {
	Subject   string   `json:"subject"`             // One of scope, uploads, bypass and settings.
	Addresses []string `json:"addresses,omitempty"` // For scope, up to 16 URLs of the gate. They are not contacted.
	// MaxAgeSeconds, unless it is 0, leaves out the uploads that began earlier.
	MaxAgeSeconds float64 `json:"max_age_seconds,omitempty"`
	// MaxIdleSeconds is the time without a new part after which an upload counts as abandoned. 0 means 60.
	MaxIdleSeconds float64 `json:"max_idle_seconds,omitempty"`
}

// GateFindings is the response to a GateQuery.
type GateFindings struct {
	Refusal string `json:"refusal,omitempty"` // Why no gate can switch this job.
	Partial string `json:"partial,omitempty"` // What the job leaves out of the server.
	// Gated is source or destination if the job reaches that side through the gate.
	Gated   string   `json:"gated,omitempty"`
	Servers []string `json:"servers,omitempty"` // The gate's addresses, as the records of destinations name them.
	// Settings is a digest of the source's late bucket settings and users. It reveals no secret. If the
	// job carries users, it also differs between two processes.
	Settings string `json:"settings,omitempty"`
	// Unlisted says why the source may have uploads that it does not list.
	Unlisted string `json:"unlisted,omitempty"`
	// Upload is the BUCKET/KEY of the oldest upload in progress.
	Upload           string  `json:"upload,omitempty"`
	UploadAgeSeconds float64 `json:"upload_age_seconds,omitempty"`
	// Abandoned is the number of abandoned uploads that are older than Upload, and began in the last five
	// minutes.
	Abandoned int `json:"abandoned,omitempty"`
}

// StepGate records one step of a switch through a gate. Repeating a step of an attempt has no effect.
func (c *Client) StepGate(ctx context.Context, id string, step GateStep) (*Job, error) {
	return c.act(ctx, id, "gate", step)
}

// InspectGate examines a job's servers for a switch through a gate. It changes nothing.
func (c *Client) InspectGate(ctx context.Context, id string, query GateQuery) (*GateFindings, error) {
	return send[GateFindings](ctx, c, http.MethodPost, jobPath(id)+"/gate/inspection", query)
}
