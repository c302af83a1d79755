package client

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// DestinationList is the response to GET /v1/destinations.
type DestinationList struct {
	Destinations []Destination `json:"destinations"` // Ordered by server and path.
	Freshness
}

// Destination is the cluster's record of a location that jobs write to.
type Destination struct {
	ID string `json:"id"` // Derived from the location.
	Location
	// ProtectedSince is the time of the earliest cutover. No job overwrites or deletes an object that
	// was written here since then. It is absent if the destination is not protected.
	ProtectedSince *time.Time `json:"protected_since,omitempty"`
	Writers        []Writer   `json:"writers"`
}

// Writer is a job that writes, or wrote, to a destination.
type Writer struct {
	Job    string   `json:"job"`
	Source Location `json:"source"`
	Former bool     `json:"former,omitempty"` // The job has been removed, or writes elsewhere now.
	// Uncounted is the number of the job's copies that do not count toward delete.max_share, because
	// its deletions were not carried out.
	Uncounted int64 `json:"uncounted,omitempty"`
	// Differences is set for a verify job whose differences no pass has replaced yet.
	Differences bool `json:"differences,omitempty"`
}

// Destinations returns the records of all destinations.
func (c *Client) Destinations(ctx context.Context) (*DestinationList, error) {
	return get[DestinationList](ctx, c, "/v1/destinations")
}

// ReleaseDestination ends the protection of a destination, and forgets its former writers.
func (c *Client) ReleaseDestination(ctx context.Context, id string) error {
	return c.call(ctx, http.MethodDelete, "/v1/destinations/"+url.PathEscape(id), nil, nil, nil)
}
