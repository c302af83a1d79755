package follow

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// This file decides when a job has drained while a gate holds the writes. "The quiet period" in
// internal/job/switchover/DESIGN.md gives the reasons for its times.

const (
	// holdInterval replaces roundInterval and the wait of a poll while applications are waiting.
	holdInterval = 50 * time.Millisecond
	// streamDelay is how long after a write MinIO may take to put its event on the stream.
	streamDelay = time.Second
	// streamLull is how long the stream must have had no event. A delayed stream is still busy after streamDelay.
	streamLull = 300 * time.Millisecond
	// gateExpiry is how long an attempt may stay in one stage before its command counts as dead.
	gateExpiry = 10 * time.Minute
)

// hold is the leader's view of one hold. Its times are monotonic, and never earlier than the actual ones.
type hold struct {
	attempt   string
	began     time.Duration
	lastBatch uint64
	changed   time.Duration // when lastBatch was first seen
}

// horizon returns the time at which a feed of the given kind must have had no unread events.
func (h hold) horizon(kind string) time.Duration {
	if kind != fsm.WatchMinIO { // Queues and webhooks do not show that the source has sent everything.
		return h.changed + QuietPeriod
	}
	return max(h.began+streamDelay, h.changed+streamLull)
}

// PollWait returns how long the poll of the node with a job's feed may wait. Polls carry the feed's progress.
func PollWait(job *fsm.Job) time.Duration {
	switch c := job.Cutover(); {
	case c.Holding():
		return holdInterval
	case c.Stage == fsm.CutoverPreparing: // The poll must end before the horizon of a hold that begins now.
		return streamDelay / 2
	}
	return protocol.MaxWait
}

// isGateAbandoned reports whether the command of a gated cutover has failed to take its next step in time.
func isGateAbandoned(job *fsm.Job, now int64) bool {
	switch {
	case job.Cutover().Ready != 0: // Applications may already write to the destination.
		return false
	case !job.Rests(): // The command waits for the pass.
		return false
	}
	return time.Duration(now-max(job.Cutover().Stopped, job.Finished)) > gateExpiry
}

// superviseGate is endDraining for a gated cutover. It also aborts one whose command has died.
func (sv *supervisor) superviseGate(ctx context.Context, job *fsm.Job, nodes []Node, drained bool) error {
	w, c, now := job.Watch, job.Cutover(), sv.Clock.Monotonic()
	if isGateAbandoned(job, sv.now()) {
		if err := sv.Propose(ctx, fsm.StepGate{Job: sv.id, Nonce: sv.nonce, Step: fsm.GateAbort, Gate: *c.Gate}); err != nil {
			return err
		}
		return sv.openGap(ctx, "the switch was abandoned") // The pass removes the late settings.
	}
	switch {
	case !c.Holding():
		return nil
	case sv.hold.attempt != c.Gate.Attempt:
		sv.hold = hold{attempt: c.Gate.Attempt, began: now, lastBatch: w.LastBatch, changed: now}
	case sv.hold.lastBatch != w.LastBatch:
		sv.hold.lastBatch, sv.hold.changed = w.LastBatch, now
	}
	if !drained || c.Drained != 0 || !feedCaughtUp(job, nodes, sv.hold.horizon(w.Feed.Kind)) {
		return nil
	}
	return sv.Propose(ctx, fsm.StepCutover{Job: sv.id, Nonce: sv.nonce, Step: fsm.StepDrained})
}
