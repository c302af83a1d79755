package page

import (
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

func TestNodesAtFaultAreRed(t *testing.T) {
	nodes := []client.Machine{
		{ID: "red1", State: client.Stopped, Activity: &client.MachineActivity{Blocks: []string{"photos"}}},
		{ID: "red2", State: client.Suspect, BlockedPorts: "10.0.0.3:7461/tcp"},
		{ID: "red3", State: client.Dead},
		{ID: "stopped", State: client.Stopped},
		{ID: "spot", State: client.Dead, Temporary: true},
	}
	for _, m := range nodes {
		if got := machineStyle(m); (got == jobstatus.ToneFailed) != strings.HasPrefix(m.ID, "red") {
			t.Errorf("machineStyle(%s) = %s, want red only for the nodes named so", m.ID, got)
		}
	}
	s := newStand(t)
	s.respond("/v1/machines", client.Machines{Nodes: nodes})
	b := s.browser().in(s.token("ann", fsm.Viewer, 0))
	for _, path := range []string{"/", "/machines"} {
		wantVisible(t, b.get(path).text, "waiting for this node: photos", "cannot connect to 10.0.0.3:7461/tcp")
	}
}

func TestOverviewShowsUndeliveredNotifications(t *testing.T) {
	s := newStand(t)
	now, old := time.Now(), time.Now().Add(-2*time.Hour)
	s.respond("/v1/notices", client.NoticeStatus{Receivers: []client.NoticeReceiver{
		{Name: "mail:ops@test", Cluster: true, Problem: "connection refused", ProblemAt: &old},
		{Name: "mail:fine@test", Cluster: true},
		{Name: "mail:former@test", Problem: "no such user", ProblemAt: &old},
		{Name: "mail:owner@test", Problem: "no such user", ProblemAt: &now},
	}})
	text := s.browser().in(s.token("ann", fsm.Viewer, 0)).get("/").text
	wantVisible(t, text, "Needs attention1", "not delivered mail:ops@test, mail:owner@test · connection refused")
}

func TestBlockedJobsDoNotCountAsRunning(t *testing.T) {
	var o overview
	o.addJobs([]client.Job{
		{State: fsm.Running},
		{State: fsm.Running, Class: client.PlacementClass},
		{State: fsm.Running, Health: &client.JobHealth{Condition: fsm.ConditionBlocked}},
		{State: fsm.Running, Health: &client.JobHealth{Condition: fsm.ConditionStalled}},
	})
	if o.Running != 1 {
		t.Errorf("Running = %d, want 1", o.Running)
	}
}
