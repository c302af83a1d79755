package follow

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

func TestHoldEndsOnlyWithALaterPing(t *testing.T) {
	const ms = time.Millisecond
	job := &fsm.Job{ID: "j", Watch: &fsm.Watch{}}
	for _, c := range []struct {
		kind          string
		changed, ping time.Duration // since the hold began
		idle, want    bool
	}{
		{fsm.WatchMinIO, 0, 999 * ms, true, false},
		{fsm.WatchMinIO, 0, 1000 * ms, true, true},
		{fsm.WatchMinIO, 0, 1000 * ms, false, false},
		{fsm.WatchMinIO, 900 * ms, 1100 * ms, true, false},
		{fsm.WatchMinIO, 900 * ms, 1200 * ms, true, true},
		{fsm.WatchWebhook, 900 * ms, 4800 * ms, true, false},
		{fsm.WatchSQS, 900 * ms, 4900 * ms, true, true},
	} {
		feed := protocol.RunningFeed{FeedID: protocol.FeedOf(job), Idle: c.idle, Behind: time.Minute - c.ping}
		nodes := []Node{{PolledAt: time.Minute, Feeds: []protocol.RunningFeed{feed}}}
		if got := feedCaughtUp(job, nodes, hold{changed: c.changed}.horizon(c.kind)); got != c.want {
			t.Errorf("feedCaughtUp(%+v) = %v", c, got)
		}
	}
}

func TestEndOfAHold(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*drainBench)
		want   bool
	}{
		"quiet":               {func(*drainBench) {}, true},
		"too early":           {func(b *drainBench) { b.clock.elapsed-- }, false},
		"busy":                {func(b *drainBench) { b.busy = true }, false},
		"another batch":       {func(b *drainBench) { b.job.Watch.LastBatch++ }, false},
		"another attempt":     {func(b *drainBench) { b.job.Watch.Cutover.Gate.Attempt = "second" }, false},
		"writes are not held": {func(b *drainBench) { b.job.Watch.Cutover.Stage = fsm.CutoverPreparing }, false},
		"already declared":    {func(b *drainBench) { b.job.Watch.Cutover.Drained = 1 }, false},
	} {
		b := newDrainBench(t)
		b.job.Watch.Cutover.Gate = &fsm.Gate{Attempt: "first"}
		b.drainsAfter(time.Minute)
		c.change(b)
		if got := b.drainsAfter(streamDelay); got != c.want {
			t.Errorf("%s: drained = %v, want %v", name, got, c.want)
		}
	}
}

func TestAbandonedGateIsAborted(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fsm.Job)
		want   int // the abort and the gap
	}{
		"abandoned":         {func(*fsm.Job) {}, 2},
		"ready":             {func(j *fsm.Job) { j.Watch.Cutover.Ready = 1 }, 0},
		"a pass is running": {func(j *fsm.Job) { j.State = fsm.Running }, 0},
		"a recent pass":     {func(j *fsm.Job) { j.Finished = int64(time.Minute) }, 0},
		"a recent step":     {func(j *fsm.Job) { j.Watch.Cutover.Stopped = int64(time.Minute) }, 0},
	} {
		b := newDrainBench(t)
		b.job.Watch.Cutover.Gate = &fsm.Gate{Attempt: "first"}
		c.change(b.job)
		if b.drainsAfter(gateExpiry) || len(b.proposed) != c.want {
			t.Errorf("%s: proposed %+v, want %d commands and no end of the hold", name, b.proposed, c.want)
		}
	}
}

func TestPollWait(t *testing.T) {
	for stage, want := range map[fsm.CutoverStage]time.Duration{
		fsm.CutoverPreparing: streamDelay / 2, fsm.CutoverDraining: holdInterval, fsm.CutoverReady: protocol.MaxWait,
	} {
		job := &fsm.Job{Watch: &fsm.Watch{Cutover: fsm.Cutover{Stage: stage, Gate: &fsm.Gate{}}}}
		if got := PollWait(job); got != want {
			t.Errorf("PollWait() in stage %q = %v, want %v", stage, got, want)
		}
	}
}
