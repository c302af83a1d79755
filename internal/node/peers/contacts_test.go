package peers

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
)

func TestHungNodeDelaysOnlyOneStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c contacts
		for i, step := range []struct {
			takes, waits time.Duration
			hurry        bool
		}{
			{0, 0, true},
			{time.Hour, CallTimeout, true},
			{time.Hour, hungWait, true},
			{time.Hour, CallTimeout, false},
			{CallTimeout / 2, hungWait, true}, // The late response shows that the node is back.
			{CallTimeout / 2, CallTimeout / 2, true},
		} {
			start, seen := time.Now(), c.of("n").seen
			err := c.call(t.Context(), "n", step.hurry, func(ctx context.Context) error {
				select {
				case <-time.After(step.takes):
					return nil
				case <-ctx.Done():
					return ctx.Err()
				}
			})
			if waited := time.Since(start); waited != step.waits || (err == nil) != (step.takes == step.waits) {
				t.Errorf("call %d = %v after %v, want it to return after %v", i, err, waited, step.waits)
			}
			time.Sleep(time.Minute)
			if got, want := c.of("n").seen.After(seen), step.takes < CallTimeout; got != want {
				t.Errorf("call %d advanced the time of the last response: %v, want %v", i, got, want)
			}
		}
	})
}

func TestDeadNodeWasLastSeenByAnyNode(t *testing.T) {
	early, late := time.Unix(100, 0), time.Unix(200, 0)
	if got := lastAlive(cluster.Member{Since: late}); !got.IsZero() {
		t.Errorf("lastAlive(a member from the saved list) = %v, want zero", got)
	}
	machines := []client.Machine{
		{ID: "a", State: client.Dead, LastSeen: lastAlive(cluster.Member{Version: "1", Since: early})},
		{ID: "b", State: client.Suspect, LastSeen: early},
	}
	completeGone(machines, []map[string]goneNode{{"a": {Seen: late}, "b": {Seen: late}}, {"a": {Name: "from 0.7.0"}}})
	if !machines[0].LastSeen.Equal(late) || !machines[1].LastSeen.Equal(early) {
		t.Errorf("completeGone() = %+v, want the latest report only for the dead node", machines)
	}
}

// Gossip may deliver a node's death before its last announcement, which is then dropped.
func TestNodeWasTakenOutIfAnyNodeHeardIt(t *testing.T) {
	heard := goneNodes([]cluster.Member{{ID: "stopped", Name: "n3", Stopped: true, TakenOut: true}, {ID: "crashed", Name: "n2"}})
	missed := goneNodes([]cluster.Member{{ID: "stopped", Name: "n3"}, {ID: "crashed", Name: "n2"}})
	for _, reports := range [][]map[string]goneNode{{heard, missed}, {missed, heard}} {
		machines := []client.Machine{
			{ID: "stopped", Name: "n3", Address: "n3:1", State: client.Dead},
			{ID: "crashed", Name: "n2", Address: "n2:1", State: client.Dead},
		}
		completeGone(machines, reports)
		if stopped, crashed := machines[0], machines[1]; !stopped.TakenOut || !stopped.SaidBye || crashed.TakenOut || crashed.SaidBye {
			t.Errorf("completeGone(%v) = %+v, want only the stopped node to be taken out", reports, machines)
		}
	}

	machines := []client.Machine{{ID: "stopped", State: client.Dead, SaidBye: true, TakenOut: true}}
	completeGone(machines, []map[string]goneNode{missed})
	if !machines[0].TakenOut || !machines[0].SaidBye {
		t.Errorf("completeGone() = %+v, want it to keep what this node has heard", machines)
	}
}

func TestWarningsOfALargeClusterAreLimited(t *testing.T) {
	self := client.Machine{Activity: &client.MachineActivity{Warnings: make([]client.MachineWarning, 10)}}
	for nodes, want := range map[int]int{3: 10, 100: 5, 1000: 1} {
		if got := len(limitWarnings(self, warningsPerNode(nodes)).Activity.Warnings); got != want {
			t.Errorf("each of %d nodes sends %d warnings, want %d", nodes, got, want)
		}
	}
	if got := limitWarnings(self, 0).Activity; got != nil {
		t.Errorf("limitWarnings(0) = %+v, want nil", got)
	}
}
