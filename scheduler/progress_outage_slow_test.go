//go:build integration

package scheduler

import (
	"errors"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestJobsUnderWayWaitForTheirSides: a job that is under way when no node can open a side any more waits for it, for hours; one
// that begins is refused.
func TestJobsUnderWayWaitForTheirSides(t *testing.T) {
	for _, leader := range []string{"", "n"} {
		bubble(t, func(t *testing.T, r *rig) {
			p := r.puppet("n", 1)
			scan := scanning(r, p)
			if err := p.do(fsm.ReleaseTasks{Tasks: []fsm.TaskEpoch{protocol.TaskEpochOf(scan)}}); err != nil {
				t.Fatal(err)
			}
			job := r.job("a")
			refused := &store.Error{Op: "check", Class: store.Misconfigured, Err: errors.Join(errWire, timeout{})}
			report := protocol.FailedPreflight(protocol.KeyOf(job, job.Pass), 0, protocol.MarkOutage(job, protocol.KeyOf(job, job.Pass), refused))
			began := time.Now()
			for time.Since(began) < time.Hour {
				p.report(report)
				if len(p.poll().Assignments) > 0 {
					t.Fatal("given a task")
				}
			}
			if st, _ := r.leader.Status("a"); st.Job.State != fsm.Running || len(st.Outages) != 1 || time.Since(st.Outages[0].Since) < 59*time.Minute {
				t.Errorf("job is %s (%s) with outages %+v, want running with 1 outage of at least 59m", st.Job.State, st.Job.Reason, st.Outages)
			}
			p.report(protocol.Preflight{Job: protocol.KeyOf(job, job.Pass), OK: true})
			p.work()
			if err := protocol.MarkOutage(&fsm.Job{}, protocol.JobKey{}, refused); store.ClassOf(err) != store.Misconfigured {
				t.Errorf("MarkOutage() = %v for a job that has not begun, want a configuration error", err)
			}
		}, func(c *LeaderConfig) { c.Node = leader })
	}
}
