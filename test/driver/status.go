package driver

import "slices"

// These types repeat the JSON names instead of using the API's types, so that tests notice when a
// name changes.

// Machines is the output of ctl status --machine --json.
type Machines struct {
	Leader string    `json:"leader"`
	Stale  bool      `json:"stale"`
	Index  uint64    `json:"index"`
	Nodes  []Machine `json:"nodes"`
}

// Machine is one node in Machines.
type Machine struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Address string `json:"address"`
	State   string `json:"state"`
	Role    string `json:"role"`
	Busy    int    `json:"busy"` // Busy is the number of tasks that the node holds.
	Disk    string `json:"disk"`

	Temporary bool `json:"temporary"`
}

// Node returns the node with the given ID, or the zero value if there is none.
func (m Machines) Node(id string) Machine {
	i := slices.IndexFunc(m.Nodes, func(n Machine) bool { return n.ID == id })
	if i < 0 {
		return Machine{}
	}
	return m.Nodes[i]
}

// Job is the output of ctl status --jobID --json, and of import --json.
type Job struct {
	ID          string           `json:"id"`
	State       string           `json:"state"`
	Reason      string           `json:"reason"`
	Pass        int              `json:"pass"`
	ListingDone bool             `json:"listing_done"`
	Objects     map[string]int64 `json:"objects"`
	Bytes       map[string]int64 `json:"bytes"`
	Tasks       map[string]int64 `json:"tasks"`
	Stale       bool             `json:"stale"`
	NextRetryAt string           `json:"next_retry_at"`
	NextPassAt  string           `json:"next_pass_at"`
	Nodes       []Readiness      `json:"nodes"`
	Limits      struct {
		Bandwidth int64 `json:"bandwidth"`
	} `json:"limits"`
	Errors []KeyError `json:"errors"`
}

// Readiness reports whether a node can work on a job, and if not, why.
type Readiness struct {
	ID     string `json:"id"`
	Ready  bool   `json:"ready"`
	Side   string `json:"side"`
	Class  string `json:"class"`
	Reason string `json:"reason"`
}

// KeyError describes an object that failed.
type KeyError struct {
	Key       string `json:"key"`
	KeyBase64 []byte `json:"key_base64"`
	Class     string `json:"class"`
	Reason    string `json:"reason"`
}

// ExactKey returns the object's key, even if it is not valid UTF-8.
func (e KeyError) ExactKey() string {
	if e.KeyBase64 != nil {
		return string(e.KeyBase64)
	}
	return e.Key
}
