package scheduler

import (
	"context"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/request"
)

// Time in a bubble begins at midnight, UTC.
var midnight = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

func (r *rig) submitWithin(limits fsm.JobLimits) {
	r.must(fsm.SubmitJob{ID: "a", Nonce: nonceOf("a"), Kind: fsm.TypeCopy, Spec: []byte(`{}`), Limits: limits, At: time.Now().UnixNano()})
}

func (r *rig) goOn() {
	r.must(fsm.ContinueJob{Job: "a", Nonce: nonceOf("a"), At: time.Now().UnixNano()})
}

func (r *rig) pausesTold() (n int) {
	r.leader.cfg.Machine.Read(func(s *fsm.State) {
		for _, notice := range s.Notices() {
			if notice.Kind == fsm.NoticeJobPaused {
				n++
			}
		}
	})
	return n
}

// TestWindow: nothing is written outside it, whoever leads, and it does not end an operator's pause.
func TestWindow(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		e := &engine{keys: 80, pause: time.Second}
		until := func(seconds time.Duration) { after(time.Until(midnight.Add(seconds * time.Second))) }
		r.submitWithin(fsm.JobLimits{Window: "00:01-00:02, 00:03-00:04, 00:05-01:00 UTC"})
		n := r.node("n", 1, e.on("n"))
		until(30)
		r.goOn()
		n.end(t)
		r.stop()
		r.start()
		defer r.node("n", 1, e.on("n")).end(t)
		until(125)
		first, _ := r.leader.Status("a")
		if !first.Job.Suspended() || first.Counts.Copied == 0 {
			t.Fatalf("after the first opening: %+v", first.Job)
		}
		r.must(fsm.PauseJob{Job: "a", Nonce: nonceOf("a"), Class: fsm.OperatorClass, At: time.Now().UnixNano()})
		until(270)
		if st, _ := r.leader.Status("a"); st.Overall != first.Overall || st.Job.ShownState() != fsm.Paused {
			t.Errorf("the mean rate went from %v to %v in a pause; %+v", first.Overall, st.Overall, st.Job)
		}
		r.goOn()
		until(400)
		r.eventually("done", func() bool { return allDone(r) })
		r.checkSums(80, "a")
		e.mu.Lock()
		defer e.mu.Unlock()
		for _, w := range e.writes {
			if s := w.at.Sub(midnight).Seconds(); s < 60 || s > 122 && s < 300 {
				t.Errorf("a write at second %v", s)
			}
		}
		if len(e.writes) != 80 || r.pausesTold() != 0 {
			t.Errorf("%d writes, %d notices", len(e.writes), r.pausesTold())
		}
	})
}

func TestScheduleWaitsForTheWindow(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		r.submitWithin(fsm.JobLimits{Window: "00:00-00:01, 00:05-00:06 UTC", Schedule: fsm.Schedule{Every: int64(2 * time.Minute)}})
		r.passes(p, 1)
		if began := r.passes(p, 2).Sub(midnight); began.Truncate(time.Minute) != 5*time.Minute {
			t.Errorf("the second pass began after %v", began)
		}
	})
}

// TestStopAfterDuration with a task that does not listen.
func TestStopAfterDuration(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.submitWithin(fsm.JobLimits{StopAfter: fsm.StopAfter{Duration: int64(10 * time.Second)}})
		defer r.node("n", 1, runFunc(func(ctx context.Context, _ *transfer.Job, _ transfer.Task, _ transfer.Lease, _ transfer.Committer) error {
			<-ctx.Done()
			return ctx.Err()
		})).end(t)
		for round := 1; round <= 2; round++ {
			began := time.Now()
			r.eventually("paused", func() bool { return r.job("a").Class == fsm.StopAfterClass })
			if took := time.Since(began); took.Truncate(time.Second) != 10*time.Second+stopGrace || r.pausesTold() != round {
				t.Errorf("round %d: paused after %v, %d notices", round, took, r.pausesTold())
			}
			after(time.Minute)
			r.goOn()
		}
	})
}

// TestStopAfterQuota over three nodes. Objects have 10 bytes.
func TestStopAfterQuota(t *testing.T) {
	for _, bounds := range []fsm.StopAfter{{Objects: 37}, {Bytes: 361}, {Objects: 50, Bytes: 370}} {
		bubble(t, func(t *testing.T, r *rig) {
			e := &engine{keys: 100, pause: 100 * time.Millisecond, move: func(ctx context.Context, _ string, lease transfer.Lease) error {
				return lease.(request.QuotaLease).Admit(ctx, 10)
			}}
			r.submitWithin(fsm.JobLimits{StopAfter: bounds})
			for _, name := range []string{"n", "m", "o"} {
				defer r.node(name, 2, e.on(name)).end(t)
			}
			r.eventually("copying", func() bool { return r.job("a").Counts.Copied > 5 })
			r.log.leaders <- true // a new leadership, which remembers nothing
			for round := 1; round <= 2; round++ {
				r.eventually("paused", func() bool { return r.job("a").Class == fsm.StopAfterClass })
				if got := r.job("a").Counts.Copied; got != int64(37*round) || r.pausesTold() != round {
					t.Errorf("%+v, round %d: %d copied, %d notices", bounds, round, got, r.pausesTold())
				}
				r.goOn()
			}
			r.eventually("done", func() bool { return allDone(r) })
			r.checkSums(100, "a")
			e.check(t, "a")
		})
	}
}

// The object that crosses a bound of stop_after may be huge. Other nodes still help with it, and begin nothing else.
func TestPartsAreGrantedAfterTheQuotaIsSpent(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p, q := r.puppet("n", 1), r.puppet("m", 2)
		r.submitWithin(fsm.JobLimits{StopAfter: fsm.StopAfter{Bytes: 500}})
		scan := p.work()[0].Task
		if err := p.do(cutsOf(&scan, 0, 2, true)); err != nil {
			t.Fatal(err)
		}
		owner := p.work()[0].Task
		r.must(fsm.Reserve{Task: owner.ID, Epoch: owner.Epoch, More: fsm.Quota{Objects: 1, Bytes: 1000}})
		for _, cmd := range []fsm.Command{
			fsm.PlanUpload{Task: owner.ID, Epoch: owner.Epoch, Key: key(0), Planned: 1},
			fsm.OpenUpload{Task: owner.ID, Epoch: owner.Epoch, Key: key(0), ID: "u", Version: "v", Part: 10},
			share(&owner, 50, 100),
		} {
			if err := p.do(cmd); err != nil {
				t.Fatal(err)
			}
		}
		stop := p.idle()
		defer stop()
		if got := q.work(); len(got) != 1 || got[0].Task.Kind != fsm.PartsTask {
			t.Errorf("granted %+v, want the parts alone", got)
		}
	})
}

func TestCheckpointOutlastsAPause(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		r.submitWithin(fsm.JobLimits{StopAfter: fsm.StopAfter{Bytes: 500}})
		scan := p.work()[0].Task
		if err := p.do(cutsOf(&scan, 0, 1, true)); err != nil {
			t.Fatal(err)
		}
		owner := p.work()[0].Task
		want := transfer.Checkpoint{Segment: transfer.Segment{Name: [32]byte{7}, Lines: 1}, Bytes: 30}
		r.must(fsm.PlanUpload{Task: owner.ID, Epoch: owner.Epoch, Key: key(0), Planned: 1})
		r.must(fsm.OpenUpload{Task: owner.ID, Epoch: owner.Epoch, Key: key(0), ID: "u", Part: 10})
		cmd := fsm.CheckpointUpload{
			Task: owner.ID, Epoch: owner.Epoch, Key: key(0), ID: "u", Checkpoint: &fsm.Checkpoint{Segment: *protocol.StateSegment(&want.Segment), Bytes: want.Bytes},
		}
		r.must(cmd)
		r.must(fsm.PauseJob{Job: owner.Job, Nonce: nonceOf(owner.Job)})
		if st, _ := r.leader.Status(owner.Job); st.InFlight != want.Bytes {
			t.Errorf("the paused job shows %d bytes", st.InFlight)
		}
		r.leader.cfg.Machine.Read(func(s *fsm.State) {
			if got := protocol.EngineUpload(s.Task(owner.ID).Uploads[0]).Checkpoint; got == nil || *got != want {
				t.Errorf("the next owner gets %+v", got)
			}
		})
	})
}
