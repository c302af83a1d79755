package api

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// TestNoLeaderGivesTheRemedy covers the error of node rm, and of any other change, without a quorum.
func TestNoLeaderGivesTheRemedy(t *testing.T) {
	const want = "start a majority of the voters"
	for _, err := range []error{ErrNoLeader, protocol.ErrNotLeader} {
		if p := problemOf(err); p.Code() != client.CodeNoLeader || p.Title != "no leader" || !strings.Contains(p.Error(), want) {
			t.Errorf("problemOf(%v) = %#v, want a no-leader problem with %q", err, p, want)
		}
	}
}

func TestMachineToRemove(t *testing.T) {
	for _, test := range []struct {
		first, second string // the states of two nodes named n1
		want          string // "" if the name is ambiguous
	}{
		{client.Alive, client.Dead, "second"}, {client.Suspect, client.Alive, "first"}, {client.Left, client.Dead, "second"},
		{client.Alive, client.Alive, ""}, {client.Dead, client.Dead, ""}, {client.Dead, client.Suspect, ""}, {client.Left, client.Alive, ""},
	} {
		all := []client.Machine{
			{ID: "first", Name: "n1", State: test.first}, {ID: "second", Name: "n1", State: test.second},
			{ID: "other", Name: "n2", State: client.Dead},
		}
		got, err := machineToRemove(all, "n1")
		if err != nil {
			got = ""
		}
		if got != test.want {
			t.Errorf("machineToRemove(%+v, n1) = %q, %v, want %q", all, got, err, test.want)
		}
	}
}

// polledLeader is a Leader that has the given statuses of nodes.
type polledLeader struct {
	Leader
	nodes map[string]scheduler.NodeStatus
}

func (l polledLeader) NodeStatuses() map[string]scheduler.NodeStatus { return l.nodes }

func TestActivityOfNodes(t *testing.T) {
	at := time.Unix(1000, 0)
	polled := scheduler.NodeStatus{PolledAt: at, Unreachable: []scheduler.UnreachableStore{{Jobs: []string{"j"}, Reason: "refused"}}}
	b := newBench(t, func(c *Config) {
		c.Leader = polledLeader{c.Leader, map[string]scheduler.NodeStatus{"node-2": polled, "warned": polled, "hung": polled}}
	})
	warnings := []client.MachineWarning{{At: at, Count: 1, Message: "slow"}}
	b.also = []client.Machine{
		{ID: "warned", State: client.Alive, Activity: &client.MachineActivity{Warnings: warnings}},
		{ID: "hung", State: client.Suspect},
	}
	b.bring(fsm.Running)
	for role, warnings := range map[fsm.Role][]client.MachineWarning{fsm.Viewer: nil, fsm.Operator: warnings} {
		d, err := b.clientAt(b.http.URL, b.hold(string(role), role, 0)).Machines(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		got := map[string]*client.MachineActivity{}
		for _, n := range d.Nodes {
			got[n.ID] = n.Activity
		}
		want := map[string]*client.MachineActivity{
			benchNode: {Jobs: []string{"j"}}, "node-2": nil, "hung": nil,
			"warned": {Unreachable: []client.UnreachableStore{{Jobs: []string{"j"}, Reason: "refused"}}, Warnings: warnings},
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("activity for the role %s mismatch (-want +got):\n%s", role, diff)
		}
		if seen := d.Nodes[3].LastSeen; !seen.Equal(at) {
			t.Errorf("the hung node was last seen at %v, want its latest poll at %v", seen, at)
		}
	}
}

func TestFailureTolerance(t *testing.T) {
	nodes := []client.Machine{
		{ID: "a", State: client.Alive}, {ID: "b", State: client.Draining}, {ID: "c", State: client.Alive}, {ID: "hung", State: client.Suspect},
		{ID: "full", State: client.Alive, Disk: client.DiskLow},
	}
	for _, test := range []struct {
		voters map[string]bool
		want   int // -1 means unknown
	}{
		{nil, -1},
		{map[string]bool{"a": true, "b": true, "full": true}, 0},
		{map[string]bool{"a": true}, 0},
		{map[string]bool{"a": true, "b": true, "c": true}, 1},
		{map[string]bool{"a": true, "b": true, "c": false}, 0},
		{map[string]bool{"a": true, "b": true, "hung": true}, 0},
		{map[string]bool{"a": true, "hung": true, "unlisted": false}, 0},
	} {
		d, got := client.Machines{Nodes: nodes}, -1
		SetTolerance(&d, test.voters)
		if d.FailureTolerance != nil {
			got = *d.FailureTolerance
		}
		if got != test.want {
			t.Errorf("SetTolerance(%v) gave a tolerance of %d, want %d", test.voters, got, test.want)
		}
	}
}

// TestNodesOf: the document says of every node whether it can work on the job, and if not, why.
func TestNodesOf(t *testing.T) {
	st := scheduler.Status{Nodes: []scheduler.Eligibility{
		{Node: "a", Ready: true},
		{Node: "b", Side: "source", Class: "config", Reason: "not mounted"},
	}}
	want := []client.Node{{ID: "a", Ready: true}, {ID: "b", Side: "source", Class: "config", Reason: "not mounted"}}
	if d := cmp.Diff(want, jobstatus.NewNodes(st)); d != "" {
		t.Errorf("NewNodes() mismatch (-want +got):\n%s", d)
	}
}
