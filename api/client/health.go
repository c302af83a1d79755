package client

import (
	"time"
)

// JobHealth reports whether a job is getting its work done and, if not, why. Metrics and notifications
// report the same condition.
type JobHealth struct {
	// One of ok, failing, stalled, blocked or overdue.
	Condition Condition `json:"condition"`
	// Cause is set if the condition is not ok, and also while a healthy job waits for something.
	Cause *Cause `json:"cause,omitempty"`
	// Since is when the failures, the wait or the lag began.
	Since         *time.Time `json:"since,omitempty"`
	LastSuccessAt *time.Time `json:"last_success_at,omitempty"` // End of the last successful pass.
	// When the job last committed a result other than a failure. Absent below feature level 4.
	LastProgressAt *time.Time `json:"last_progress_at,omitempty"`
	// DueAt is when the next success is or was expected. It is absent if no schedule, failure or
	// pending change sets such a time.
	DueAt *time.Time `json:"due_at,omitempty"`
}

// Sick reports whether the job needs attention. h may be nil.
func (h *JobHealth) Sick() bool { return h != nil && h.Condition != ConditionOK }

// Cause describes what a job waits for, or why it has failed.
type Cause struct {
	// Code identifies the cause, such as outage or max_jobs. Later releases may add codes.
	Code   CauseCode `json:"code"`
	Text   string    `json:"text"`             // The cause and its arguments in words.
	Remedy string    `json:"remedy,omitempty"` // What to do if the cause lasts.

	Side     string   `json:"side,omitempty"` // Either source or destination.
	Endpoint string   `json:"endpoint,omitempty"`
	Class    string   `json:"class,omitempty"`   // The error class, such as auth.
	Nodes    []Worker `json:"nodes,omitempty"`   // Up to 10 nodes that are concerned.
	Buckets  []string `json:"buckets,omitempty"` // Up to 10 source buckets that have this cause.
	Jobs     []string `json:"jobs,omitempty"`    // Up to 10 jobs that this job waits for.

	Message       *Message `json:"message,omitempty"`        // Text as a code with arguments.
	RemedyMessage *Message `json:"remedy_message,omitempty"` // Remedy as a code with arguments.
}
