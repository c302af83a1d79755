package client

import (
	"context"
	"net/url"
	"time"
)

// JobRates is a job's throughput history, summed over all nodes, oldest step first.
type JobRates struct {
	Job string `json:"job"`
	// Start of the period. It is later than requested if older data is no longer kept.
	Since       time.Time   `json:"since"`
	Until       time.Time   `json:"until"`
	StepSeconds int64       `json:"step_seconds"`
	Rates       []RatePoint `json:"rates"`
	// Nodes that did not respond, whose traffic is not included.
	Missing []Unheard `json:"missing,omitempty"`
	Freshness
}

// RatePoint is one step of throughput history. Multiply a rate by Seconds to get the total for the
// step.
type RatePoint struct {
	At time.Time `json:"at"` // Start time of the step.
	// Duration of the step, which is shorter than usual if it is still in progress.
	Seconds float64 `json:"seconds"`
	// Data sent to the destination, including failed attempts.
	BytesPerSecond float64 `json:"bytes_per_second"`
	// Data read from the source, and from the destination for verification.
	ReadBytesPerSecond float64 `json:"read_bytes_per_second"`
	// Objects processed, regardless of their outcome.
	ObjectsPerSecond float64 `json:"objects_per_second"`
}

// EndpointRates is the throughput history of each endpoint, oldest step first.
type EndpointRates struct {
	// Start of the period. It is later than requested if older data is no longer kept.
	Since       time.Time `json:"since"`
	Until       time.Time `json:"until"`
	StepSeconds int64     `json:"step_seconds"`
	// Ordered by name. Endpoints without traffic are omitted.
	Endpoints []EndpointSeries `json:"endpoints"`
	Missing   []Unheard        `json:"missing,omitempty"`
	Freshness
}

// EndpointSeries is the throughput history of one endpoint. bytes_per_second is the data written to
// it, and read_bytes_per_second is the data read from it.
type EndpointSeries struct {
	Endpoint string      `json:"endpoint"`
	Rates    []RatePoint `json:"rates"`
}

// Unheard is a node that did not report its throughput.
type Unheard struct {
	ID     string `json:"id"`
	Name   string `json:"name,omitempty"` // The node's display name.
	State  string `json:"state"`          // One of alive, suspect, stopped, dead or left.
	Reason string `json:"reason,omitempty"`
}

// JobRates returns a job's throughput history. If the time since is zero, the history starts with
// the current pass. A zero step means the finest available resolution.
func (c *Client) JobRates(ctx context.Context, id string, since time.Time, step time.Duration) (*JobRates, error) {
	return get[JobRates](ctx, c, jobPath(id)+"/rates?"+rateQuery(since, step).Encode())
}

// Rates returns the throughput history of each endpoint, for one node or, if node is empty, for all
// nodes. If the time since is zero, the history covers the last hour.
func (c *Client) Rates(ctx context.Context, node string, since time.Time, step time.Duration) (*EndpointRates, error) {
	query := rateQuery(since, step)
	if node != "" {
		query.Set("node", node)
	}
	return get[EndpointRates](ctx, c, "/v1/rates?"+query.Encode())
}

func rateQuery(since time.Time, step time.Duration) url.Values {
	query := url.Values{}
	if !since.IsZero() {
		query.Set("since", since.UTC().Format(time.RFC3339))
	}
	if step > 0 {
		query.Set("step", step.String())
	}
	return query
}
