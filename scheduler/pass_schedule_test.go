package scheduler

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

const day = 24 * time.Hour

// follows submits job a with a schedule, and ends its first pass.
func (r *rig) follows(p *puppet, s fsm.Schedule) {
	r.t.Helper()
	r.must(fsm.SubmitJob{ID: "a", Nonce: nonceOf("a"), Kind: fsm.TypeCopy, Spec: []byte(`{}`), Limits: fsm.JobLimits{Schedule: s}, At: time.Now().UnixNano()})
	r.passes(p, 1)
}

// passes does the pass that is to come next, and returns when it began.
func (r *rig) passes(p *puppet, pass uint64) (began time.Time) {
	r.t.Helper()
	var work []protocol.Assignment
	for due := max(r.job("a").NextAt, time.Now().UnixNano()) + int64(time.Hour); len(work) == 0; work = p.poll().Assignments {
		if time.Now().UnixNano() > due {
			r.t.Fatalf("pass %d was not begun: %+v", pass, r.job("a"))
		}
	}
	for _, a := range work {
		began = time.Unix(0, r.job("a").Started)
		if a.Job.Pass != pass {
			r.t.Fatalf("pass %d was handed out, want %d", a.Job.Pass, pass)
		}
		done := fsm.AdvanceTask{Task: a.Task.ID, Epoch: a.Task.Epoch, Done: true, Counts: fsm.Counts{Listed: 1, Skipped: 1}}
		if err := p.do(done); err != nil {
			r.t.Fatal(err)
		}
	}
	r.eventually("the pass ended", func() bool { return r.job("a").Pass == pass && r.job("a").Rests() })
	return began
}

// idle polls for a time, in which no pass begins.
func (r *rig) idle(p *puppet, long time.Duration) {
	r.t.Helper()
	pass := r.job("a").Pass
	for begin := time.Now(); time.Since(begin) < long; {
		if as := p.poll().Assignments; len(as) > 0 || r.job("a").Pass != pass {
			r.t.Fatalf("pass %d began after %v", r.job("a").Pass, time.Since(begin))
		}
	}
}

// TestSettles: pass follows pass until they get no shorter. The one that somebody asks for then is the last.
func TestSettles(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		r.follows(p, fsm.Schedule{UntilSettled: true})
		if job := r.job("a"); job.State != fsm.Waiting || job.NextAt > time.Now().UnixNano() {
			t.Fatalf("after the first pass: %+v", job)
		}
		r.passes(p, 2)
		job := r.job("a")
		if job.State != fsm.Succeeded || !job.Settled || job.NextAt != 0 {
			t.Fatalf("after two short passes: %+v", job)
		}
		r.stop()
		r.start()
		r.idle(p, time.Hour)
		for pass := uint64(3); pass < 5; pass++ {
			r.must(fsm.PlanPass{Job: "a", Nonce: job.Nonce, Pass: pass - 1, Now: true, At: time.Now().UnixNano()})
			r.passes(p, pass)
			if job := r.job("a"); job.State != fsm.Succeeded || !job.InStep() || len(job.Past) != int(pass)-1 {
				t.Fatalf("after pass %d: %+v", pass, job)
			}
			r.idle(p, time.Hour)
		}
		r.must(fsm.SetJobLimits{Job: "a", Nonce: job.Nonce, Spec: []byte(`{}`), Limits: fsm.JobLimits{Schedule: fsm.Schedule{Every: int64(time.Hour)}}})
		r.passes(p, 5)
	})
}

// TestSettlingRestsAfterRefusals: a pass that cannot begin is not tried again and again without a rest.
func TestSettlingRestsAfterRefusals(t *testing.T) {
	job := &fsm.Job{ID: "a", State: fsm.Waiting, Pass: 1, NextAt: 1, Limits: fsm.JobLimits{Schedule: fsm.Schedule{UntilSettled: true}}}
	r := &passPolicy{cfg: &LeaderConfig{Clock: bubbleClock{}}}
	now := time.Now()
	plan, ok := r.postponeCommand(job, &protocol.Preflight{Class: "auth"}, now.UnixNano()).(fsm.PlanPass)
	if !ok || plan.Next != now.Add(fsm.MinEvery).UnixNano() {
		t.Fatalf("postponeCommand() = %+v, want a PlanPass with Next %v from now", plan, fsm.MinEvery)
	}
	job.NextAt = plan.Next
	if again := r.planCommand(job); again != nil {
		t.Errorf("it is planned anew: %+v", again)
	}
}
