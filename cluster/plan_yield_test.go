package cluster

import (
	"strings"
	"testing"
	"time"
)

func TestPlanYieldsVotes(t *testing.T) {
	policy := testPolicy
	policy.ReplaceVoter, policy.Settle, policy.YieldAfter = 5*time.Second, time.Second/2, 2*time.Second
	abbreviations := strings.NewReplacer("STOPPED", "dead=1m,stopped", "YIELDS", "stopping=3s,yielding", "CRASHED", "dead=1m")
	// want lists the changes of all plans, and wait the nodes that must keep running after the last. The
	// leader also waits with "transfer" if it should transfer its leadership.
	tests := []struct{ name, config, members, want, wait string }{
		{"the quorum remains", "a b c", "a:self b c:YIELDS", "", ""},
		{"the second of three", "a b c", "a:self b:YIELDS c:STOPPED", "demote c, demote b", ""},
		{"no job is running", "a b c", "a:self b:stopping=3s c:STOPPED", "", ""},
		{"the others may be about to stop", "a b c", "a:self b:stopping=1s,yielding c:STOPPED", "", "b"},
		{"the latest stop counts", "a b c", "a:self b:YIELDS c:stopping=1s", "", "b"},
		{"an even number does not wait", "a b c-", "a:self b:stopping=1ms,yielding c:STOPPED", "demote b", ""},
		{"a released node goes first", "a b c", "a:self b:YIELDS c:stopping=4s", "demote c, demote b", ""},
		{"two yield at once", "a b c", "a:self b:YIELDS c:YIELDS", "demote b, demote c", ""},
		{"all stop", "a b c", "a:self,YIELDS b:YIELDS c:YIELDS", "", ""},
		{"the leader yields", "a b c", "a:self,stopping=1ms,yielding b c:STOPPED", "", "a transfer"},
		{"the leader was released", "a b c", "a:self,stopping=3s b c:YIELDS", "", "c transfer"},
		{"a crashed voter keeps its vote", "a b c", "a:self b:YIELDS c:CRASHED", "", ""},
		{"no wait beside a crashed voter", "a b c", "a:self b:stopping=1ms,yielding c:CRASHED", "", ""},
		{"a silent voter may respond", "a b c", "a:self b:YIELDS c:silent", "", "b"},
		{"a leaving voter counts as stopping", "a b c", "a:self b:YIELDS c:left", "demote b, remove c", ""},
		{"a spare saves the quorum", "a b c d-", "a:self b:YIELDS c:STOPPED d", "demote c, promote d", ""},
		{"only a spare stays", "a b c d-", "a:self,YIELDS b:YIELDS c:STOPPED d", "promote d", "a b transfer"},
		{"a node may catch up", "a b c d-", "a:self,YIELDS b:YIELDS c:STOPPED d:behind,new", "", "a b"},
		{"a worker cannot lead", "a b c", "a:self,YIELDS b:YIELDS c:STOPPED d:worker", "", ""},
		{"a new node is not awaited", "a b c d-", "a:self b:YIELDS c:STOPPED d:behind,new", "demote c, demote b", ""},

		{"the third of five", "a b c d e", "a:self b c:YIELDS d:STOPPED e:STOPPED", "demote d, demote e", ""},
		{"beside a crash", "a b c d e", "a:self b c:YIELDS d:CRASHED e:STOPPED", "demote e, demote c", ""},
		{"beside a crash that gossip has missed", "a b c d e", "a:self b c:YIELDS d:silent e:STOPPED", "demote e, demote c", ""},
		{"beside two crashes", "a b c d e", "a:self b c:YIELDS d:CRASHED e:CRASHED", "", ""},
		{"four of five", "a b c d e", "a:self b:YIELDS c:YIELDS d:stopping=3s e:STOPPED", "demote e, demote d, demote b, demote c", ""},
		{"released nodes commit nothing", "a b c d e", "a:self b:YIELDS c:stopping=3s d:stopping=3s e:STOPPED", "", ""},
		{"a new leader waits for all calls", "a b c d e", "a:self b:stopping=1ms,yielding c:stopping=1ms d:STOPPED e:STOPPED", "", "b"},

		{"a stopped voter does not hold up a leave", "a b c d-", "a:self b:left c:STOPPED d:STOPPED", "demote c, remove b", ""},
		{"a crashed voter does", "a b c d-", "a:self b:left c:CRASHED d:STOPPED", "", ""},

		{"one node returns", "a b- c-", "a:self b c:STOPPED", "", ""},
		{"two nodes return", "a b- c-", "a:self b c", "promote b, promote c", ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			config, nodes := configOf(test.config), standingsOf(t, abbreviations.Replace(test.members))
			var changes, waiting []string
			for plan := policy.Plan(config, nodes, planNow); len(plan) > 0; plan = policy.Plan(config, nodes, planNow) {
				for _, c := range plan {
					changes, config = append(changes, c.Kind.String()+" "+c.ID), applied(config, c)
				}
			}
			for _, st := range nodes {
				if st.stopping() && policy.mustWait(st.ID, config, nodes, planNow) {
					waiting = append(waiting, st.ID)
				}
			}
			if policy.mustTransfer(config, nodes, planNow) {
				waiting = append(waiting, "transfer")
			}
			if got := strings.Join(changes, ", "); got != test.want {
				t.Errorf("plans for %q among %q = %q, want %q", test.config, test.members, got, test.want)
			}
			if got := strings.Join(waiting, " "); got != test.wait {
				t.Errorf("waiting = %q, want %q", got, test.wait)
			}
		})
	}
}
