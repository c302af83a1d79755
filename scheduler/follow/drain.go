package follow

import (
	"context"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// This file decides when the job of a cutover has caught up with its source. See hold.go for a cutover
// whose writes a gate holds.

// QuietPeriod is how long a drained job must be idle before it is safe to switch. Stores report
// whole seconds, and the job's last write must be older than the switch.
const QuietPeriod = 4 * time.Second

// activity changes with every batch, pass and cutover step. Each change restarts the quiet period.
type activity struct {
	batch, pass       uint64
	stopped, switched int64
}

func activityOf(job *fsm.Job) activity {
	w := job.Watch
	return activity{batch: w.LastBatch, pass: job.Pass, stopped: w.Cutover.Stopped, switched: w.Cutover.Switched}
}

// sampleBasis identifies the last change, pass and cutover before a sample. A later one needs a new sample.
type sampleBasis struct {
	received, stopped int64
	pass              uint64
}

// isDrained reports whether a job has nothing left to do in the current stage of its cutover. idle is the
// result of fsm.State.Drained, and proven reports whether the job's verdict is positive.
func isDrained(job *fsm.Job, idle bool, proven func() bool) bool {
	switch c := job.Cutover(); {
	case job.AwaitsLastEvents(): // The job has switched, and only listens for late writes.
		return true
	case !idle:
		return false
	case c.Strict && c.Stage == fsm.CutoverDraining: // A comparison follows, which renews the verdict.
		return true
	}
	return proven()
}

// onlyInstallsSettings reports whether a job is busy with nothing but the late settings of its buckets.
// It then writes no object.
func onlyInstallsSettings(job *fsm.Job) bool {
	w := job.Watch
	if w.Gap != nil || len(w.Batches) > 0 {
		return false
	}
	return w.Cutover.Installs && job.State == fsm.Running
}

// needsSample reports whether a cutover would become ready without a pass since writes stopped.
func needsSample(job *fsm.Job) bool {
	return !job.Cutover().Strict && job.Started < job.Cutover().Stopped
}

// endDraining advances a cutover once a sample has confirmed the destination, the job has been drained
// for QuietPeriod, and its subscription has proved that it is still working. It asks for a pass instead if the
// source may have changes without events.
func (sv *supervisor) endDraining(ctx context.Context, job *fsm.Job, nodes []Node, drained bool) error {
	if job.Cutover().Gated() {
		return sv.superviseGate(ctx, job, nodes, drained)
	}
	w, now, current := job.Watch, sv.Clock.Monotonic(), activityOf(job)
	basis := sampleBasis{received: w.Received, stopped: w.Cutover.Stopped, pass: job.Pass}
	switch doubt := checkedDoubt(job, nodes); {
	case doubt != "" && w.Gap == nil: // Only a pass that begins after writes have stopped ends the doubt.
		return sv.openGap(ctx, doubt)
	case current == sv.activity && onlyInstallsSettings(job):
		return nil // The quiet period continues.
	case current != sv.activity, !drained:
		sv.quietSince, sv.activity = now+roundInterval, current // The job may stay busy until the next round.
		return nil
	case basis != sv.sampled && needsSample(job):
		return sv.takeSample(ctx, job, basis)
	case now-sv.quietSince < QuietPeriod:
		return nil
	case w.Feed.State == fsm.FeedLive && !feedCaughtUp(job, nodes, sv.quietSince):
		return nil // A subscription that hangs is quiet too.
	case awaitsCheck(job, nodes):
		return nil
	}
	return sv.Propose(ctx, fsm.StepCutover{Job: sv.id, Nonce: sv.nonce, Step: fsm.StepDrained})
}

// takeSample queues a sample of the destination, and restarts the quiet period.
func (sv *supervisor) takeSample(ctx context.Context, job *fsm.Job, basis sampleBasis) error {
	err := sv.queueSample(ctx, job)
	if err == nil {
		sv.sampled, sv.activity = basis, activity{}
	}
	return err
}

// feedCaughtUp reports whether a job's feed had no unread events at or after a monotonic time, and has
// reported all that it has read.
func feedCaughtUp(job *fsm.Job, nodes []Node, since time.Duration) bool {
	return slices.ContainsFunc(nodes, func(n Node) bool {
		return slices.ContainsFunc(n.Feeds, func(f protocol.RunningFeed) bool {
			return f.FeedID == protocol.FeedOf(job) && f.Idle && n.PolledAt-f.Behind >= since
		})
	})
}
