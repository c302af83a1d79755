package api

import "github.com/bucketbrigade/brigade/scheduler"

// Bottleneck is what holds a running job back now, or held a finished pass back for most of its time.
type Bottleneck struct {
	Cause     string `json:"cause"`               // source, destination, both_sides, disk, network, cpu or limit
	Side      string `json:"side,omitempty"`      // of a disk: source or destination
	Limit     string `json:"limit,omitempty"`     // bandwidth or requests
	LimitOf   string `json:"limit_of,omitempty"`  // job, cluster, nodes, or an endpoint by its name
	Throttled bool   `json:"throttled,omitempty"` // the side asked for fewer requests
	Capped    bool   `json:"capped,omitempty"`    // as much is in flight as the nodes' concurrency allows
}

// NewBottleneck returns nil where the cause is not known.
func NewBottleneck(b scheduler.Bottleneck) *Bottleneck {
	if b.Cause == "" {
		return nil
	}
	return (*Bottleneck)(&b)
}
