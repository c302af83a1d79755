package transfer

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestOnlyHangingJobsAreStalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, limited := &Node{Slots: NewSlots(4)}, &flow{flowKey: flowKey{job: "limited"}}
		limited.limited.Store(true)
		n.flows.byJob = map[flowKey]*flow{limited.flowKey: limited}
		n.Slots.join("limited")
		n.Slots.join("hangs")
		moving, _ := n.Slots.join("moves")
		<-time.After(time.Minute)
		moving.moved()
		if got := n.Stalled(time.Second); !slices.Equal(got, []string{"hangs"}) {
			t.Errorf("stalled: %v", got)
		}
	})
}

func TestRetriesAreNoProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a activity
		for range 10 {
			<-time.After(time.Second)
			a.ended(opPut, &store.Error{Op: opPut, Class: store.Transient})
			a.ended(opGet, nil)
		}
		if !a.stalled(5 * time.Second) {
			t.Error("not stalled though every write times out")
		}
		if a.ended(opPut, nil); a.stalled(5 * time.Second) {
			t.Error("stalled after a write succeeded")
		}
	})
}
