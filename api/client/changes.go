package client

import (
	"context"
	"net/http"
	"net/url"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/fsm"
)

// Changes is the body of POST /v1/jobs/ID/changes. It may hold up to 10,000 keys and 1 MiB of JSON.
type Changes struct {
	// Keys names objects that may have been written or deleted, relative to the job's source. For a
	// job that copies all buckets, each has the form BUCKET/KEY.
	Keys []string `json:"keys,omitempty"`
	// KeysBase64 holds further keys, which need not be valid UTF-8.
	KeysBase64 [][]byte `json:"keys_base64,omitempty"`
}

// Receipt is the response to a submission of changes or events.
type Receipt struct {
	Accepted int64  `json:"accepted"`         // Number of changes that the cluster has stored.
	Dropped  int64  `json:"dropped"`          // Number of keys or events that the job cannot use.
	Detail   string `json:"detail,omitempty"` // What was wrong with the submission, if anything.
}

// The values of CutoverStep.Step.
const (
	StepStopped  = string(fsm.StepStopped)  // writes to the source have stopped
	StepSwitched = string(fsm.StepSwitched) // applications now use the destination
	StepAbort    = string(fsm.StepAbort)    // the job follows changes again
)

// CutoverStep is the body of POST /v1/jobs/ID/cutover.
type CutoverStep struct {
	Step string `json:"step"` // One of stopped, switched and abort.
	// Strict runs the final comparison before the switch. It is chosen with the step stopped.
	Strict bool `json:"strict,omitempty"`
}

// SubmitChanges reports changed keys to a watching job, and returns once the cluster has stored
// them. See Changes for the form of the keys and the limits.
func (c *Client) SubmitChanges(ctx context.Context, id string, keys []string) (*Receipt, error) {
	var body Changes
	for _, key := range keys {
		if utf8.ValidString(key) {
			body.Keys = append(body.Keys, key)
		} else {
			body.KeysBase64 = append(body.KeysBase64, []byte(key))
		}
	}
	return send[Receipt](ctx, c, http.MethodPost, jobPath(id)+"/changes", body)
}

// SubmitEvent passes a store's event notification to a watching job. The argument sender names the
// kind of store, such as "minio", and may be empty.
func (c *Client) SubmitEvent(ctx context.Context, id, sender string, message []byte) (*Receipt, error) {
	path := jobPath(id) + "/events"
	if sender != "" {
		path += "?sender=" + url.QueryEscape(sender)
	}
	var d Receipt
	return &d, c.call(ctx, http.MethodPost, path, nil, message, &d)
}

// Cutover takes one step of the cutover of a watching job or a migration. It does not wait for the result,
// which appears in Job.Watch.Cutover or Job.Final. Repeating a step has no effect, except that StepStopped
// begins another attempt if Final.Step is blocked or done.
func (c *Client) Cutover(ctx context.Context, id string, step CutoverStep) (*Job, error) {
	return c.act(ctx, id, "cutover", step)
}
