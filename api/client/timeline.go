package client

import (
	"context"
	"time"
)

// Timeline is the response to GET /v1/jobs/ID/timeline. An event never changes, but the cluster's state
// keeps only the latest ones.
type Timeline struct {
	Job    string          `json:"job"`    // For the job of one bucket, this is its parent.
	Events []TimelineEvent `json:"events"` // Oldest first.
	// Omitted counts the recorded events that did not fit into the list.
	Omitted int `json:"omitted,omitempty"`
	Freshness
}

// TimelineEvent is something that happened to a job, or to a node while the job existed.
type TimelineEvent struct {
	At time.Time `json:"at"`
	// Kind identifies the event, such as paused, pass_ended or node_left. Later releases may add kinds.
	Kind string `json:"kind"`
	// Actor is the name of the token that requested the action. It requires the role operator.
	Actor  string   `json:"actor,omitempty"`
	Node   string   `json:"node,omitempty"`   // The node's name, or its short ID if it has none.
	Reason string   `json:"reason,omitempty"` // Why the job was paused or canceled, or why its pass failed or is repeated.
	Alerts []string `json:"alerts,omitempty"` // The kinds of the notifications, such as job-failed.

	Pass    uint64  `json:"pass,omitempty"`    // The number of the pass; absent if it is no longer known.
	Seconds float64 `json:"seconds,omitempty"` // The duration of a pass that has ended, including its pauses.
	Copied  int64   `json:"copied,omitempty"`  // The number of objects that the pass copied.
	Bytes   int64   `json:"bytes,omitempty"`   // The size of those objects.
	// DeadLinks is the number of dead links that the pass found in a URL list.
	DeadLinks int64 `json:"dead_links,omitempty"`
}

// The kinds of timeline events that a user causes.
const (
	TimelineSubmitted         = "submitted"
	TimelineEdited            = "edited"
	TimelinePaused            = "paused"
	TimelineResumed           = "resumed"
	TimelineRetried           = "retried"
	TimelineRestarted         = "restarted"
	TimelineCanceled          = "canceled"
	TimelinePassRequested     = "pass_requested"
	TimelineDeletionsApproved = "deletions_approved"
	TimelineWritesStopped     = "writes_stopped"
	TimelineSwitched          = "switched"
	TimelineCutoverAborted    = "cutover_aborted"
)

// The kinds of timeline events that a job causes.
const (
	TimelinePassStarted   = "pass_started"
	TimelinePassSucceeded = "pass_succeeded"
	TimelinePassFailed    = "pass_failed"
	TimelinePassRepeated  = "pass_repeated" // The next pass has replaced it at once, for example after an edit.
	TimelinePassEnded     = "pass_ended"    // The result of the pass is no longer known.
	TimelinePausedItself  = "paused_itself"
	TimelineWindowClosed  = "window_closed"
	TimelineAlert         = "alert"
	TimelineRecovered     = "recovered"
	TimelineCutOver       = "cut_over"
)

// The kinds of timeline events about nodes.
const (
	TimelineNodeJoined    = "node_joined" // It may also have restarted after a clean stop.
	TimelineNodeStopped   = "node_stopped"
	TimelineNodeDown      = "node_down"
	TimelineNodeBack      = "node_back"
	TimelineNodeLeaving   = "node_leaving"
	TimelineNodeLeft      = "node_left"
	TimelineNodeDrained   = "node_drained"
	TimelineNodeUndrained = "node_undrained"
)

// Timeline returns the recorded events of a job.
func (c *Client) Timeline(ctx context.Context, id string) (*Timeline, error) {
	return get[Timeline](ctx, c, jobPath(id)+"/timeline")
}
