package scheduler

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

func TestProspects(t *testing.T) {
	want := func(t *testing.T, r *rig, working bool) Prospect {
		t.Helper()
		all := r.leader.Prospects()
		if len(all) != 1 || all[0].Working != working {
			t.Fatalf("Prospects() = %+v, want one job with Working = %v", all, working)
		}
		return all[0]
	}
	t.Run("running, then paused", func(t *testing.T) {
		healthBubble(t, func(t *testing.T, r *rig) {
			copyingOne(r)
			if p := want(t, r, true); !p.RunsOn("n") || !p.RunsOn("other") {
				t.Errorf("the prospect is %+v, want a job that runs on any node", p)
			}
			r.must(fsm.PauseJob{Job: "a", Nonce: nonceOf("a"), Class: fsm.OperatorClass})
			if all := r.leader.Prospects(); len(all) != 0 {
				t.Errorf("Prospects() = %+v, want none for a paused job", all)
			}
		})
	})
	t.Run("outside its window", func(t *testing.T) {
		bubble(t, func(t *testing.T, r *rig) {
			r.submitWithin(fsm.JobLimits{Window: "12:00-13:00 UTC"})
			r.puppet("n", 1).pollFor(10*time.Second, true, nil)
			want(t, r, false)
		})
	})
	t.Run("preflights fail", func(t *testing.T) {
		healthBubble(t, func(t *testing.T, r *rig) {
			copyingOne(r)
			for node, class := range map[string]string{"denied": "auth", "offline": protocol.ClassOutage} {
				p := r.puppet(node, 1)
				resp, err := r.leader.Sync(t.Context(), p.request())
				if err != nil || len(resp.Preflight) != 1 {
					t.Fatalf("Sync() = %+v, %v; want one preflight", resp, err)
				}
				asked := resp.Preflight[0]
				p.report(protocol.Preflight{Job: asked.Key, Revision: asked.Job.Revision, Class: class, Reason: "no"})
			}
			if p := want(t, r, true); p.RunsOn("denied") || !p.RunsOn("offline") {
				t.Errorf("the prospect is %+v, want only the node that was denied ruled out", p)
			}
		})
	})
}
