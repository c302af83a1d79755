package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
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
	// ProtectedSince is the time of the earliest cutover. No job that it binds overwrites or deletes an
	// object that was written here since then. It is absent if the destination is not protected.
	ProtectedSince *time.Time `json:"protected_since,omitempty"`
	Writers        []Writer   `json:"writers"`
	// Released and ReleasedMoves hold the paths below the location at which a cutover, or the objects that
	// were moved there, have been released.
	Released      []string `json:"released,omitempty"`
	ReleasedMoves []string `json:"released_moves,omitempty"`
	// ReleasedJobs holds the jobs that wrote here before the cutover, and have been released from it.
	ReleasedJobs []string `json:"released_jobs,omitempty"`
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
	// Moved is set if the location has the only copies of objects that the job has moved.
	Moved bool `json:"moved,omitempty"`
	// Attempted is set if the job has tried to finish a migration, so that applications may have switched.
	Attempted bool `json:"attempted,omitempty"`
	// Only names the prefixes to which the job's cutover is limited, for display. It is absent if there is no limit.
	Only string `json:"only,omitempty"`
}

// Destinations returns the records of all destinations.
func (c *Client) Destinations(ctx context.Context) (*DestinationList, error) {
	return get[DestinationList](ctx, c, "/v1/destinations")
}

// ReleaseDestination ends the protection that cutovers give a destination, and forgets its former writers.
func (c *Client) ReleaseDestination(ctx context.Context, id string) error {
	return c.Release(ctx, id, ReleaseScope{})
}

// ReleaseScope narrows or redirects a release.
type ReleaseScope struct {
	// Path, if not "", is a key below the destination, or a prefix that ends in a slash. Only that is
	// released, also from the records of other destinations that overlap it.
	Path string
	// Moved gives up the objects that were moved there, instead of the protection of cutovers.
	Moved bool
	// Job, if not "", releases only that job, which wrote there before the cutover. It excludes the other fields.
	Job string
}

// Release is like ReleaseDestination, for the given scope.
func (c *Client) Release(ctx context.Context, id string, scope ReleaseScope) error {
	path := "/v1/destinations/" + url.PathEscape(id)
	if scope.Job != "" {
		path += "/jobs/" + url.PathEscape(scope.Job)
	} else if scope != (ReleaseScope{}) { // An older node would ignore parameters, and release everything.
		path += "/part?" + url.Values{"path": {scope.Path}, "moved": {strconv.FormatBool(scope.Moved)}}.Encode()
	}
	return c.call(ctx, http.MethodDelete, path, nil, nil, nil)
}
