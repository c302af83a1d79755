package client

import (
	"context"
	"net/http"
	"strconv"
	"time"
)

// Event names on the /v1/events stream.
const (
	EventReset  = "reset"  // a Reset, after which the client must reload all state
	EventJob    = "job"    // a JobChange
	EventNode   = "node"   // a NodeChange
	EventLeader = "leader" // a LeaderChange
)

// Reset is the first event of a stream that does not resume an earlier stream. The client should
// reload all state.
type Reset struct {
	Index uint64 `json:"index"`
}

// JobChange is the event sent when a job is submitted, changes state or is removed.
type JobChange struct {
	Index   uint64   `json:"index"` // Log index at which the change was observed.
	ID      string   `json:"id"`
	State   JobState `json:"state"` // The job's new state, or its last state if it was removed.
	Pass    uint64   `json:"pass"`
	Reason  string   `json:"reason,omitempty"`
	Removed bool     `json:"removed,omitempty"`
}

// NodeChange is the event sent when a node joins, changes state or leaves the cluster.
type NodeChange struct {
	ID       string `json:"id"`
	State    string `json:"state"` // One of alive, dead or left.
	Draining bool   `json:"draining,omitempty"`
}

// LeaderChange is the event sent when the leader changes. The ID is empty if the responding node
// knows no leader.
type LeaderChange struct {
	ID string `json:"id"`
}

// Event is one entry in the audit history, as returned by GET /v1/history.
type Event struct {
	// Sequence number, starting at 1. Old events are eventually discarded.
	Number  uint64    `json:"number"`
	At      time.Time `json:"at"`
	Actor   string    `json:"actor"`           // Name of the token; "local" is the token in a node's data directory.
	Token   string    `json:"token,omitempty"` // ID of the token.
	Role    Role      `json:"role"`
	From    string    `json:"from"` // Address of the client.
	Node    string    `json:"node"` // ID of the node that received the request.
	Request string    `json:"request"`
	// The action, such as add, pause, continue, redo, retry, rm, drain, undrain, set or token-add.
	Verb   string `json:"verb"`
	Target string `json:"target,omitempty"` // The affected job, node, token or setting names.

	NodeName   string `json:"node_name,omitempty"`   // Name of the node that received the request.
	TargetName string `json:"target_name,omitempty"` // Name of the target, if that is the ID of a node.
}

// History is the response to GET /v1/history, oldest event first.
type History struct {
	Events []Event `json:"events"`
	Next   uint64  `json:"next,omitempty"` // The `after` value for the next page; 0 on the last page.
	Freshness
}

// History returns all retained events.
func (c *Client) History(ctx context.Context) (*History, error) {
	all := &History{Events: []Event{}}
	for after := uint64(0); ; {
		var page History
		if err := c.call(ctx, http.MethodGet, "/v1/history?after="+strconv.FormatUint(after, 10), nil, nil, &page); err != nil {
			return nil, err
		}
		all.Events, all.Freshness = append(all.Events, page.Events...), page.Freshness
		if after = page.Next; after == 0 {
			return all, nil
		}
	}
}
