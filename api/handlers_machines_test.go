package api

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/api/client"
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

func TestFailureTolerance(t *testing.T) {
	nodes := []client.Machine{
		{ID: "a", State: client.Alive}, {ID: "b", State: client.Draining}, {ID: "c", State: client.Alive}, {ID: "hung", State: client.Suspect},
	}
	for _, test := range []struct {
		voters map[string]bool
		want   int // -1 means unknown
	}{
		{nil, -1},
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
