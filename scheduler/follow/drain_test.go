package follow

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// drainingJob returns a watching job that has completed a pass since writes stopped.
func drainingJob() *fsm.Job {
	return &fsm.Job{
		ID: "j", State: fsm.Waiting, Pass: 1, Started: 3, Limits: fsm.JobLimits{Watch: fsm.WatchSpec{Source: fsm.WatchAuto}},
		Watch: &fsm.Watch{
			Feed:    fsm.Feed{Node: "n", State: fsm.FeedLive, Kind: fsm.WatchMinIO},
			Cutover: fsm.Cutover{Stage: fsm.CutoverDraining, Stopped: 2},
		},
	}
}

// drainBench shows a supervisor a job and its feed, and collects the commands.
type drainBench struct {
	t        *testing.T
	sv       *supervisor
	clock    manualClock
	job      *fsm.Job
	feed     protocol.RunningFeed
	busy     bool
	proposed []fsm.Command
}

func newDrainBench(t *testing.T) *drainBench {
	b := &drainBench{t: t, job: drainingJob()}
	b.feed = protocol.RunningFeed{FeedID: protocol.FeedOf(b.job), Idle: true}
	b.sv = newSupervisor(&jobEnv{id: "j", Config: &Config{
		Machine: fsm.NewMachine(), Clock: &b.clock, Spool: memorySpool{},
		Propose: func(_ context.Context, cmd fsm.Command) error {
			b.proposed = append(b.proposed, cmd)
			return nil
		},
	}})
	return b
}

// drainsAfter runs a round after the given time, and reports whether it declared the job drained.
func (b *drainBench) drainsAfter(d time.Duration) bool {
	b.t.Helper()
	b.clock.elapsed, b.proposed = b.clock.elapsed+d, nil
	nodes := []Node{{PolledAt: b.clock.elapsed, Feeds: []protocol.RunningFeed{b.feed}}}
	if err := b.sv.endDraining(b.t.Context(), b.job, nodes, !b.busy); err != nil {
		b.t.Fatalf("endDraining() = %v, want nil", err)
	}
	return slices.ContainsFunc(b.proposed, func(cmd fsm.Command) bool {
		step, ok := cmd.(fsm.StepCutover)
		return ok && step.Step == fsm.StepDrained
	})
}

func TestIsDrained(t *testing.T) {
	for name, c := range map[string]struct {
		cutover            fsm.Cutover
		idle, proven, want bool
	}{
		"idle and proven":            {fsm.Cutover{Stage: fsm.CutoverDraining}, true, true, true},
		"busy":                       {fsm.Cutover{Stage: fsm.CutoverDraining}, false, true, false},
		"not proven":                 {fsm.Cutover{Stage: fsm.CutoverDraining}, true, false, false},
		"a comparison follows":       {fsm.Cutover{Stage: fsm.CutoverDraining, Strict: true}, true, false, true},
		"busy before the comparison": {fsm.Cutover{Stage: fsm.CutoverDraining, Strict: true}, false, true, false},
		"after the comparison":       {fsm.Cutover{Stage: fsm.CutoverReady, Strict: true}, true, false, false},
		"listening after the switch": {fsm.Cutover{Switched: 1, Listens: true}, false, false, true},
	} {
		job := drainingJob()
		job.Watch.Cutover = c.cutover
		if got := isDrained(job, c.idle, func() bool { return c.proven }); got != c.want {
			t.Errorf("%s: isDrained() = %v, want %v", name, got, c.want)
		}
	}
}

func TestEndOfTheQuietPeriod(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*drainBench)
		want   bool
	}{
		"quiet":                  {func(*drainBench) {}, true},
		"too early":              {func(b *drainBench) { b.clock.elapsed-- }, false},
		"busy":                   {func(b *drainBench) { b.busy = true }, false},
		"another batch":          {func(b *drainBench) { b.job.Watch.LastBatch++ }, false},
		"another pass":           {func(b *drainBench) { b.job.Pass++ }, false},
		"another attempt":        {func(b *drainBench) { b.job.Watch.Cutover.Stopped++ }, false},
		"the switch":             {func(b *drainBench) { b.job.Watch.Cutover.Switched++ }, false},
		"unreported events":      {func(b *drainBench) { b.feed.Idle = false }, false},
		"the feed is behind":     {func(b *drainBench) { b.feed.Behind = QuietPeriod + 1 }, false},
		"another subscription":   {func(b *drainBench) { b.feed.Epoch++ }, false},
		"no subscription":        {func(b *drainBench) { b.feed.Idle, b.job.Watch.Feed.State = false, fsm.FeedPolling }, true},
		"no sample yet":          {func(b *drainBench) { b.job.Started = 1 }, false},
		"strict needs no sample": {func(b *drainBench) { b.job.Started, b.job.Watch.Cutover.Strict = 1, true }, true},
	} {
		b := newDrainBench(t)
		b.drainsAfter(0)
		c.change(b)
		if got := b.drainsAfter(roundInterval + QuietPeriod); got != c.want {
			t.Errorf("%s: drained = %v, want %v", name, got, c.want)
		}
	}
}

func TestOnlySettingsContinueTheQuietPeriod(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fsm.Job)
		want   bool
	}{
		"settings":         {func(*fsm.Job) {}, true},
		"an ordinary pass": {func(j *fsm.Job) { j.Watch.Cutover.Installs = false }, false},
		"a failed pass":    {func(j *fsm.Job) { j.State = fsm.Failed }, false},
		"a gap":            {func(j *fsm.Job) { j.Watch.Gap = &fsm.Gap{} }, false},
		"pending changes":  {func(j *fsm.Job) { j.Watch.Batches = []fsm.ChangeBatch{{}} }, false},
		"applied changes":  {func(j *fsm.Job) { j.Watch.LastBatch++ }, false},
	} {
		b := newDrainBench(t)
		b.drainsAfter(0)
		b.busy, b.job.State, b.job.Watch.Cutover.Installs = true, fsm.Running, true
		c.change(b.job)
		during := b.drainsAfter(time.Minute)
		b.busy, b.job = false, drainingJob()
		if got := b.drainsAfter(0); during || got != c.want {
			t.Errorf("%s: drained = %v while busy and %v afterward, want false and %v", name, during, got, c.want)
		}
	}
}

func TestEachChangeNeedsASampleAndAQuietPeriod(t *testing.T) {
	b := newDrainBench(t)
	b.job.Started = 1
	b.drainsAfter(0)
	for range 2 {
		got := []bool{b.drainsAfter(time.Minute), b.drainsAfter(time.Minute), b.drainsAfter(time.Minute)}
		if want := []bool{false, false, true}; !slices.Equal(got, want) {
			t.Errorf("drained in three rounds = %v, want %v", got, want)
		}
		b.job.Watch.Received++
	}
}
