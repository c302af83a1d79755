package api

import (
	"time"

	"github.com/bucketbrigade/brigade/scheduler"
)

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

// Failing describes nodes on which the latest objects of a running job all failed.
type Failing struct {
	Side    string    `json:"side"`    // source or destination
	Class   string    `json:"class"`   // the class of the errors, such as auth
	Reason  string    `json:"reason"`  // the latest error on one of the nodes
	Since   time.Time `json:"since"`   // the time of the first failure
	Objects int64     `json:"objects"` // consecutive failures, summed over the nodes
	Nodes   []string  `json:"nodes"`   // node IDs
	Names   []string  `json:"names"`   // the names of the nodes, in the same order
}

// NewFailing converts the failures in a job's status.
func NewFailing(all []scheduler.Failing) (out []Failing) {
	for _, f := range all {
		out = append(out, Failing{
			Side: f.Side, Class: f.Class, Reason: f.Reason, Since: f.Since.UTC(), Objects: f.Objects,
			Nodes: f.Nodes, Names: f.Names,
		})
	}
	return out
}
