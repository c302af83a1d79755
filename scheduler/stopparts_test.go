package scheduler

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

// The object that crosses a bound of stop_after may be huge. Other nodes still help with it, and begin nothing else.
func TestPartsAreGrantedAfterTheQuotaIsSpent(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p, q := r.puppet("n", 1), r.puppet("m", 2)
		r.submitWithin(fsm.JobLimits{StopAfter: fsm.StopAfter{Bytes: 500}})
		scan := p.work()[0].Task
		if err := p.do(cutsOf(&scan, 0, 2, true)); err != nil {
			t.Fatal(err)
		}
		owner := p.work()[0].Task
		r.must(fsm.Reserve{Task: owner.ID, Epoch: owner.Epoch, More: fsm.Quota{Objects: 1, Bytes: 1000}})
		for _, cmd := range []fsm.Command{
			fsm.PlanUpload{Task: owner.ID, Epoch: owner.Epoch, Key: key(0), Planned: 1},
			fsm.OpenUpload{Task: owner.ID, Epoch: owner.Epoch, Key: key(0), ID: "u", Version: "v", Part: 10},
			share(&owner, 50, 100),
		} {
			if err := p.do(cmd); err != nil {
				t.Fatal(err)
			}
		}
		stop := p.idle()
		defer stop()
		if got := q.work(); len(got) != 1 || got[0].Task.Kind != fsm.PartsTask {
			t.Errorf("granted %+v, want the parts alone", got)
		}
	})
}
