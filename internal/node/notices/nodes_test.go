package notices

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/node/peers"
)

const (
	otherDead = "node-dead 333333333333"
	otherBack = "node-back 333333333333"
)

// watchingNode runs a test of the other node.
func watchingNode(t *testing.T, test func(b *watcherBench, n *peers.Node)) {
	watching(t, func(_ *testing.T, b *watcherBench) {
		b.repeating(fsm.MinLevel)
		test(b, &b.seen[1])
	})
}

func (b *watcherBench) changeLeader() { b.watcher = &watcher{Sources: b.Sources} }

func TestDeadNodeIsRemindedOfAcrossLeaders(t *testing.T) {
	watchingNode(t, func(b *watcherBench, n *peers.Node) {
		n.State = client.Dead
		b.wants(time.Minute, otherDead)
		b.changeLeader()
		b.wants(23 * time.Hour)
		b.wants(2*time.Hour, otherDead)
		n.State = client.Alive
		b.wants(10*time.Second, otherBack)
		b.wants(2 * remindEvery)
	})
}

func TestCleanStopIsReportedOnlyIfItLasts(t *testing.T) {
	watchingNode(t, func(b *watcherBench, n *peers.Node) {
		b.stand.Hosts = []string{otherID} // The job needs the node, but not before its next pass.
		n.State, n.Stopped = client.Dead, true
		b.wants(9 * time.Minute)
		n.State, n.Stopped = client.Alive, false
		b.wants(time.Minute)

		n.State, n.Stopped = client.Dead, true
		b.wants(5 * time.Minute)
		b.changeLeader()
		n.Stopped = false // This leader has not seen the stop.
		b.wants(4 * time.Minute)
		got := b.mail(2 * time.Minute)
		if len(got) != 1 || !strings.Contains(fmt.Sprint(got[0].Reason, got[0].Alert), "stopped") {
			b.t.Errorf("notices = %+v, want one that says stopped", got)
		}
	})
}

func TestCleanStopIsReportedIfAJobWaits(t *testing.T) {
	watchingNode(t, func(b *watcherBench, n *peers.Node) {
		b.stand.Hosts, b.stand.Health.Cause.Code = []string{otherID}, fsm.CauseNodeDown
		n.State, n.Stopped = client.Dead, true
		b.wants(25 * time.Second)
		b.wants(10*time.Second, otherDead)
	})
}

func TestRemovalEndsAlertsAndAReturnIsReported(t *testing.T) {
	watchingNode(t, func(b *watcherBench, n *peers.Node) {
		n.DiskLow = true
		b.wants(time.Minute, "disk-low 333333333333")
		n.State, n.DiskLow = client.Dead, false
		b.wants(time.Minute, otherDead)
		n.State = client.Left
		b.wants(time.Minute, "node-removed 333333333333", "node-left 333333333333")
		b.changeLeader()
		n.State = client.Dead // This leader has missed the removal.
		b.wants(2 * remindEvery)
		n.State = client.Alive
		b.wants(time.Minute, "node-rejoined 333333333333")
	})
}

func TestAlertOfAForgottenNodeEnds(t *testing.T) {
	watchingNode(t, func(b *watcherBench, n *peers.Node) {
		n.State = client.Dead
		b.wants(time.Minute, otherDead)
		b.must(fsm.NameNodes{Names: []fsm.NodeName{{ID: otherID, Name: "nas"}}})
		b.seen = b.seen[:1]
		b.wants(2*remindEvery, "node-removed nas")
	})
}

func TestAlertOfAReinstalledNodeEndsUnderItsName(t *testing.T) {
	watchingNode(t, func(b *watcherBench, n *peers.Node) {
		n.Name, n.State = "nas", client.Dead
		b.must(fsm.NameNodes{Names: []fsm.NodeName{{ID: otherID, Name: "nas"}}})
		b.wants(time.Minute, "node-dead nas")
		b.seen = append(b.seen, peers.Node{ID: "new", Name: "nas", State: client.Alive})
		b.wants(time.Minute, "node-joined nas")
		b.seen = []peers.Node{b.seen[0], b.seen[2]}
		b.wants(2*remindEvery, "node-back nas")
	})
}

func TestNodeJoinsUnderItsNameBeforeItsPredecessorIsMissed(t *testing.T) {
	watchingNode(t, func(b *watcherBench, n *peers.Node) {
		n.Name = "nas"
		b.wants(time.Minute)
		b.seen = append(b.seen, peers.Node{ID: "new", Name: "nas", State: client.Alive})
		b.wants(time.Minute, "node-joined nas")
		b.seen = append(b.seen, peers.Node{ID: "third", Name: "nas", State: client.Alive})
		b.wants(time.Minute, "node-joined third")
	})
}

func TestTemporaryWorkerCausesNoNotices(t *testing.T) {
	watchingNode(t, func(b *watcherBench, _ *peers.Node) {
		for _, state := range []string{client.Alive, client.Dead, client.Left, client.Alive} {
			b.seen = append(b.seen[:2], peers.Node{ID: "spot", State: state, DiskLow: true, Temporary: true})
			b.wants(time.Hour)
		}
	})
}

func TestAlertsOfAnEarlierReleaseAreContinued(t *testing.T) {
	watchingNode(t, func(b *watcherBench, n *peers.Node) {
		b.must(
			fsm.PostNotice{Kind: "node-dead", Key: "node/" + otherID, Value: "dead", First: true},
			fsm.PostNotice{Kind: "disk-low", Key: "disk/" + selfID, Value: "low", First: true},
		)
		n.State, b.seen[0].DiskLow = client.Dead, true
		b.wants(time.Hour)
		n.State, b.seen[0].DiskLow = client.Alive, false
		b.wants(time.Minute, "disk-ok 222222222222", otherBack)
	})
}

func TestRelapsingNodeDoesNotFlap(t *testing.T) {
	watching(t, func(_ *testing.T, b *watcherBench) {
		b.repeating(fsm.ClusterHealthLevel)
		for range 20 {
			for _, state := range []string{client.Dead, client.Alive} {
				b.seen[1].State = state
				b.after(time.Minute)
			}
		}
		b.wantsMail(0, "node-dead", "node-back closes node-dead", "node-dead")
		b.wantsMail(5*time.Minute, "node-back closes node-dead")
	})
}

func TestNodeMayBootLateAfterAllHaveStopped(t *testing.T) {
	watchingNode(t, func(b *watcherBench, n *peers.Node) {
		b.changeLeader()
		n.State, n.Unobserved = client.Dead, true
		b.wants(9 * time.Minute)
		b.wants(2*time.Minute, otherDead)
	})
}

func TestReturnRightAfterARemovalIsReported(t *testing.T) {
	watchingNode(t, func(b *watcherBench, n *peers.Node) {
		n.State = client.Dead
		b.wants(10 * time.Second)
		n.State, n.RemovedAt = client.Alive, b.Now()
		b.wants(time.Hour, "node-left 333333333333", "node-rejoined 333333333333")
	})
}

func TestAssessDisk(t *testing.T) {
	for _, c := range []struct {
		state            string
		low, sick, clear bool
	}{
		{client.Alive, false, false, true},
		{client.Alive, true, true, false},
		{client.Dead, false, false, false},
		{client.Dead, true, false, false},
	} {
		if got := assessDisk(peers.Node{State: c.state, DiskLow: c.low}); (got.cause != "") != c.sick || got.clear != c.clear {
			t.Errorf("assessDisk() = %+v, want %+v", got, c)
		}
	}
}

func TestJobThatRunsAnywhereDependsOnNoNode(t *testing.T) {
	watching(t, func(t *testing.T, b *watcherBench) {
		b.running()
		if got := b.dependentJobs(otherID, b.seen); len(got) > 0 {
			t.Errorf("dependentJobs() = %q, want none", got)
		}
	})
}
