package metrics

import (
	"strings"
	"testing"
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
