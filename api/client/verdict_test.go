package client

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestStaleStatusIsNeverInSync(t *testing.T) {
	for _, stale := range []bool{false, true} {
		list := JobList{Jobs: []Job{{Verdict: &Verdict{Proven: true}, Watch: &Watch{InSync: true, State: WatchInSync}}}}
		list.Stamp(Freshness{Stale: stale})
		j := &list.Jobs[0]
		if j.Verdict.Proven == stale || j.Watch.InSync == stale || (j.Verdict.Find(fsm.DoubtNoLeader) != nil) != stale {
			t.Errorf("with stale = %t, the verdict is %+v and the watch is %+v", stale, j.Verdict, j.Watch)
		}
	}
}
