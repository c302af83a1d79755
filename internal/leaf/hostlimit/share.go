package hostlimit

// Limits on a Report.
const (
	MaxReported = 2048 // hosts
	MaxName     = 300  // bytes in the name of a host
)

// Share is one node's portion of a host's limits. A field means nothing unless the host has that limit.
type Share struct {
	Connections int     `json:"c,omitempty"`
	Rate        float64 `json:"r,omitempty"` // in requests per second
}

// Report holds the limited hosts that a node wants to send requests to, each with the share that the
// node may be using. The node has given up its shares of all other hosts.
type Report map[string]Share

// Valid reports whether a Report that was received over the network is within the limits.
func (r Report) Valid() bool {
	for host, share := range r {
		if len(host) > MaxName || share.Connections < 0 || share.Rate < 0 {
			return false
		}
	}
	return len(r) <= MaxReported
}

// Grant is the leader's response to a Report.
type Grant struct {
	Settings Settings         `json:"settings,omitzero"` // the job's current limits
	Shares   map[string]Share `json:"shares,omitempty"`  // by host; a missing host has no share
	// TasksWait is set if the job has tasks that wait for a slot, and may have work for other hosts.
	TasksWait bool `json:"tasks_wait,omitempty"`
}
