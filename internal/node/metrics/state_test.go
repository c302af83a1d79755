package metrics

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler"
)

func TestNodeWithoutStateReportsNoJobs(t *testing.T) {
	b := newBench(t)
	b.submit(1)
	b.want("brigade_state_available 1", `brigade_jobs{state="running"} 1`)
	b.noState = true
	b.want("brigade_state_available 0", "brigade_raft_voters 3")
	for _, name := range []string{"brigade_jobs", "brigade_job_", "brigade_tasks", "brigade_other_jobs"} {
		if strings.Contains(b.scrape(), "\n"+name) {
			t.Errorf("a scrape without the state has %s, want none", name)
		}
	}
}

func TestHealthOfAJobIsExported(t *testing.T) {
	b := newBench(t)
	b.do(fsm.RaiseLevel{Level: fsm.HealthLevel})
	id := b.submit(1)
	b.do(fsm.SetWait{Job: id, Nonce: nonce(1), Wait: &fsm.Wait{Cause: fsm.Cause{Code: fsm.CauseOutage}, At: b.now.UnixNano()}})
	b.want(`brigade_job_condition{condition="ok",job_id="job-0001"} 1`, `brigade_job_cause{cause="outage",job_id="job-0001"} 1`)
	b.now = b.now.Add(scheduler.DefaultStalled)
	b.want(`brigade_job_condition{condition="blocked",job_id="job-0001"} 1`)
}
