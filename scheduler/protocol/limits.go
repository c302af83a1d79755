package protocol

import (
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Share is one node's portion of a bandwidth or request limit.
type Share struct {
	// Job identifies the job, without its incarnation and pass. It is zero for a global limit.
	Job JobKey `json:"job"`
	// Of names the limit. It is "" for the job's bandwidth limit, which is the only limit at
	// feature level 0.
	Of string `json:"of,omitempty"`
	// Rate is in bytes or thousandths of a request per second. It is limit.NoLimit if there is no
	// limit, and 0 if the node must wait.
	Rate int64 `json:"rate"`
}

// ID returns the limit that s is a share of.
func (s *Share) ID() LimitID { return LimitID{s.Job, s.Of} }

// ShareUse is the share of a rate limit that a node is currently enforcing, and the total amount
// that the node has consumed under it.
type ShareUse struct {
	Share
	Used int64 `json:"used,omitempty"`
}

// LimitID identifies a limit that is shared among nodes.
type LimitID struct {
	Job JobKey // zero for a global limit
	Of  string // name of the limit; "" for a job's bandwidth limit
}

// Origin returns where the limit is set, in the form that job statuses use: "job", "cluster",
// "nodes", or the name of an endpoint.
func (id LimitID) Origin() string {
	_, endpoint, _ := strings.Cut(id.Of, " ")
	switch {
	case id.Job != JobKey{}:
		return "job"
	case strings.HasSuffix(id.Of, ofNode):
		return "nodes"
	case endpoint == "":
		return "cluster"
	}
	return endpoint
}

// Components of LimitID.Of. The name of a global limit starts with the resource that it limits.
// That is followed either by ofNode, or by a space and an optional endpoint.
const (
	OfRequests = "requests"
	ofBytes    = "bytes"
	ofNode     = " each node"
)

// RequestUnits is the scale of request limits: shares are expressed in thousandths of a request.
// This allows a limit of a few requests per second to be divided among many nodes.
const RequestUnits = 1000

// LimitKeyOf returns the key under which a job's limits are shared. It is the same for all
// incarnations and passes, and for a parent and all of its children.
func LimitKeyOf(job *fsm.Job) JobKey {
	return JobKey{ID: job.Root(), Nonce: hex.EncodeToString(job.Nonce)}
}

// JobLimit is a job's bandwidth or request limit.
type JobLimit struct {
	Of    string
	Table []fsm.RateSlot
	Units int64 // scale of a share: 1 for bytes, RequestUnits for requests
}

// LimitsOf returns a job's bandwidth and request limits, whether or not they are set.
func LimitsOf(job *fsm.Job) []JobLimit {
	return []JobLimit{{"", job.Limits.Bandwidth, 1}, {OfRequests, job.Limits.Requests, RequestUnits}}
}

// GlobalLimitID returns the ID of a limit that covers several jobs.
func GlobalLimitID(c fsm.GlobalLimit) LimitID {
	of := ofBytes
	if c.Requests {
		of = OfRequests
	}
	if c.EachNode {
		return LimitID{Of: of + ofNode}
	}
	return LimitID{Of: of + " " + ServerOf(c.Endpoint)}
}

// ServerOf normalizes an endpoint for matching against limits. Jobs and settings may spell the same
// host with different case, and with or without the default HTTP or HTTPS port.
func ServerOf(endpoint string) string {
	return strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(endpoint), ":443"), ":80")
}

// EndpointsOf returns a job's endpoints, named as in metrics. It returns nil if the spec cannot be
// decoded.
func EndpointsOf(job *fsm.Job) (names []string) {
	var spec fsm.Spec
	if json.Unmarshal(job.Spec, &spec) != nil {
		return nil
	}
	for _, side := range []*fsm.Side{&spec.Source, spec.Destination} {
		if side == nil || side.URL == "" {
			continue
		}
		if at, err := store.Parse(side.URL); err == nil && !slices.Contains(names, at.Endpoint()) {
			names = append(names, at.Endpoint())
		}
	}
	return names
}
