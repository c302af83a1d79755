package scheduler

import (
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestNodeStatusFollowsAnOutage(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		e := &engine{keys: 400, pause: 10 * time.Second}
		defer r.linkedNode("cut off", e, func(job string) bool { return job != "" }).end(t)
		r.submit("a", 0)
		r.submit("b", 0)
		after(time.Minute)
		st := r.leader.NodeStatuses()["cut off"]
		if age := time.Since(st.PolledAt); age < 0 || age > 5*time.Second {
			t.Errorf("the latest poll is %v old, want a few seconds at most", age)
		}
		if u := st.Unreachable; len(u) != 1 || u[0].LeftOut || u[0].Endpoint == "" || !slices.Equal(u[0].Jobs, []string{"a", "b"}) {
			t.Errorf("unreachable = %+v, want one endpoint that both jobs wait for", u)
		}

		defer r.linkedNode("healthy", e, func(string) bool { return false }).end(t)
		after(25 * time.Second)
		all := r.leader.NodeStatuses()
		if u := all["cut off"].Unreachable; len(u) != 1 || !u[0].LeftOut || u[0].Side != "destination" || u[0].Since.IsZero() {
			t.Errorf("unreachable = %+v, want a destination for which the node is left out", u)
		}
		if u := all["healthy"].Unreachable; len(u) != 0 {
			t.Errorf("unreachable from the healthy node = %+v, want none", u)
		}

		for _, id := range []string{"a", "b"} {
			r.must(fsm.CancelJob{Job: id, Nonce: nonceOf(id)})
		}
		after(time.Minute)
		if u := r.leader.NodeStatuses()["cut off"].Unreachable; len(u) != 0 {
			t.Errorf("unreachable after the jobs ended = %+v, want none", u)
		}
	})
}
