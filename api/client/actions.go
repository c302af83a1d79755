package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
)

// DeletionList is a page of the objects that a job's pass has selected for deletion.
type DeletionList struct {
	Total   int64      `json:"total"` // Number of pending deletions on all pages.
	Objects []Deletion `json:"objects"`
	Review  string     `json:"review"` // Identifies the whole list in an approval.
	// Obstacle is the reason why the list cannot be approved now. It is absent if it can.
	Obstacle string `json:"obstacle,omitempty"`
	Next     int64  `json:"next,omitempty"` // The `after` value for the next page; absent on the last page.
	Freshness
}

// Deletion is an object that is selected for deletion.
type Deletion struct {
	ObjectKey
	Size int64 `json:"size"`
}

// Approval is the body of POST /v1/jobs/ID/deletions.
type Approval struct {
	Review string `json:"review"` // The value from the list that was reviewed.
}

// DerivedJob is the body of POST /v1/jobs/ID/derive. Exactly one of Verify and Repair must be set.
type DerivedJob struct {
	ID     string `json:"id"`               // ID of the new job.
	Verify string `json:"verify,omitempty"` // Creates a verify job with this value of the job key verify.
	// Repair is the ID of a finished verify job. The new job copies its missing and different objects.
	Repair string `json:"repair,omitempty"`
}

// Deletions returns the pending deletions of a job, without the first after of them.
func (c *Client) Deletions(ctx context.Context, id string, after int64) (*DeletionList, error) {
	return get[DeletionList](ctx, c, "/v1/jobs/"+url.PathEscape(id)+"/deletions?after="+strconv.FormatInt(after, 10))
}

// ApproveDeletions deletes the objects of a DeletionList. It does not change the job's configuration.
func (c *Client) ApproveDeletions(ctx context.Context, id, review string) (*Job, error) {
	return send[Job](ctx, c, http.MethodPost, "/v1/jobs/"+url.PathEscape(id)+"/deletions", Approval{review})
}

// Derive creates a job that verifies or repairs a copy job, with that job's options and credentials.
func (c *Client) Derive(ctx context.Context, id string, wanted DerivedJob) (*Created, error) {
	return send[Created](ctx, c, http.MethodPost, "/v1/jobs/"+url.PathEscape(id)+"/derive", wanted)
}

// Cancel ends a job that is not running. It keeps its records, but cannot be resumed.
func (c *Client) Cancel(ctx context.Context, id, reason string) (*Job, error) {
	return send[Job](ctx, c, http.MethodPost, "/v1/jobs/"+url.PathEscape(id)+"/cancel", Reason{Reason: reason})
}
