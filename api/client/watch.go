package client

import (
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// The values of Watch.State.
const (
	WatchConnecting = "connecting"  // the subscription has not started yet
	WatchCatchingUp = "catching_up" // events arrive, but a full pass must still close a gap
	WatchApplying   = "applying"    // there is no gap, and changes are pending or objects were kept
	WatchInSync     = "in_sync"     // there is no gap and no pending change
	WatchDown       = "down"        // the subscription failed and is being retried
	WatchPolling    = "polling"     // the source has no events or incomplete ones, so passes are repeated
	WatchPaused     = "paused"      // changes are collected, but not applied
	WatchEnded      = "ended"       // the job was canceled, or its cutover is ready or done
)

// Watch is the status of a job that follows the changes at its source.
type Watch struct {
	// State is one of connecting, catching_up, applying, in_sync, down, polling, paused and ended.
	State string `json:"state"`
	// InSync is true if the subscription works and Job.Verdict is positive.
	InSync bool `json:"in_sync"`
	// Live is true if the subscription works. It is kept until the switch of a cutover is confirmed.
	Live bool `json:"live,omitempty"`
	// Incomplete is true if the source is known to send no events for some changes. The job applies the
	// events that arrive, but is polling and never live.
	Incomplete bool `json:"incomplete,omitempty"`
	// Source is the kind of subscription in use. Without one, it is the job key watch.source.
	Source string `json:"source"`
	Node   string `json:"node,omitempty"` // ID of the node that holds the subscription.
	// Since is the time at which the subscription last started, failed or moved to another node.
	Since *time.Time `json:"since,omitempty"`
	// Detail is the subscription's error, or advice on what to configure. It may have several lines.
	Detail string `json:"detail,omitempty"`

	// LagSeconds is the age of the oldest pending change, or 0 if there is none. It does not include
	// the changes that were missed in a gap.
	LagSeconds    float64 `json:"lag_seconds"`
	MaxLagSeconds float64 `json:"max_lag_seconds"` // The lag above which a notification is sent.
	Backlog       int64   `json:"backlog"`         // Number of pending keys, including failing and held ones.
	Failing       int64   `json:"failing"`         // Number of keys whose last attempt failed.
	Held          int64   `json:"held"`            // Number of deletions that would exceed a delete limit.
	// Problem says why changes are not being applied.
	Problem string `json:"problem,omitempty"`
	// SlowestKey names the key that causes the lag, once that is a few seconds. It may be shortened.
	SlowestKey string `json:"slowest_key,omitempty"`
	// Errors holds the 20 oldest of the keys that Failing counts.
	Errors []KeyError `json:"errors,omitempty"`

	Gap          *Gap      `json:"gap,omitempty"`            // Absent if no change can have been missed.
	LastFullPass *FullPass `json:"last_full_pass,omitempty"` // Absent until a pass has succeeded.
	// Outdated says what another job has done or found at the destination since the last pass began. A
	// cutover then needs another pass.
	Outdated string `json:"outdated,omitempty"`

	Received     int64      `json:"received"`                 // Number of changes that were queued.
	Dropped      int64      `json:"dropped"`                  // Number of malformed, oversized and foreign events.
	LastChangeAt *time.Time `json:"last_change_at,omitempty"` // When the latest change was queued.
	// LateKey is the key of the latest change, if that arrived during a cutover.
	LateKey string `json:"late_key,omitempty"`
	// Objects counts the outcomes of all attempts to apply a change. It does not include passes.
	Objects Objects `json:"objects"`
	Bytes   Bytes   `json:"bytes"` // The sizes that correspond to Objects.

	Cutover *Cutover `json:"cutover,omitempty"` // Absent until a cutover begins.
}

// Lag returns LagSeconds as a duration.
func (w *Watch) Lag() time.Duration { return time.Duration(w.LagSeconds * float64(time.Second)) }

// Stage returns the stage of the cutover, or "" if w is nil or no cutover has begun.
func (w *Watch) Stage() string {
	if w == nil || w.Cutover == nil {
		return ""
	}
	return w.Cutover.Stage
}

// Watching reports whether the job watches its source, and has been neither canceled nor cut over.
func (j *Job) Watching() bool {
	return j.Watch != nil && j.State != JobCanceled && j.Watch.Stage() != CutoverDone
}

// Gap is a period in which changes may have been missed. Only a full pass closes it.
type Gap struct {
	Since    time.Time `json:"since"` // Time of the oldest change that may have been missed.
	Reason   string    `json:"reason"`
	Pass     uint64    `json:"pass"`               // The first pass that can close the gap.
	Failures int       `json:"failures,omitempty"` // Number of consecutive passes and retries that failed.
}

// FullPass describes a successful pass of a watching job.
type FullPass struct {
	StartedAt  time.Time `json:"started_at"`
	FinishedAt time.Time `json:"finished_at"`
	Copied     int64     `json:"copied"` // Number of objects that the pass copied.
	Bytes      int64     `json:"bytes"`  // Total size of those objects.
}

// The values of Cutover.Stage, in order. A strict cutover compares before it is ready instead.
const (
	CutoverDraining  = string(fsm.CutoverDraining)
	CutoverReady     = string(fsm.CutoverReady)
	CutoverComparing = string(fsm.CutoverComparing)
	CutoverDone      = string(fsm.CutoverDone)
)

// Cutover is the progress of the switch from a job's source to its destination. Each time is absent
// until that step has been taken.
type Cutover struct {
	Stage     string     `json:"stage"`                // One of preparing, draining, ready, comparing and done.
	Strict    bool       `json:"strict"`               // Whether the final comparison precedes the switch.
	StoppedAt *time.Time `json:"stopped_at,omitempty"` // When the operator confirmed that writes had stopped.
	DrainedAt *time.Time `json:"drained_at,omitempty"` // When the last changes had been applied.
	// ReadyAt is when it became safe to switch. The job does not overwrite or delete objects that were
	// written at the destination since then.
	ReadyAt *time.Time `json:"ready_at,omitempty"`
	// Withdrawn is set in the stage ready while it is no longer safe to switch; see Job.Verdict.
	Withdrawn  bool       `json:"withdrawn,omitempty"`
	SwitchedAt *time.Time `json:"switched_at,omitempty"` // When the operator confirmed the switch.
	DoneAt     *time.Time `json:"done_at,omitempty"`
	// GateAttempt is the GateStep.Attempt of a switch through a gate. The stage ready then means that the
	// decision to switch is stored, and that the gate has yet to confirm it.
	GateAttempt string `json:"gate_attempt,omitempty"`
	Prepared    bool   `json:"prepared,omitempty"` // Whether the stage preparing is complete, so that the hold can begin.
}
