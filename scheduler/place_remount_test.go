package scheduler

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/place"
)

// A new leader does not know the volume that its predecessor learned from a node that is now gone.
func TestNewLeaderAfterARemount(t *testing.T) {
	for _, test := range []struct{ name, before, after, ready, reason string }{
		{"same volume", "loop0", "loop0", "new", ""},
		{"no volume", "", "", "new", ""},
		{"another volume", "loop0", "loop7", "", "directories on old"},
	} {
		t.Run(test.name, func(t *testing.T) {
			withFleet(t, fsm.MinLevel, func(f *fleet) {
				old := f.add(&host{id: "old", paths: place.Paths{1: onDisk(test.before)}})
				f.submitWith(f.originOn(old), fsm.Placement{})
				f.expect("old", "")
				old.stop()

				remounted := place.Paths{1: onDisk(test.after)}
				f.add(&host{id: "old", paths: remounted})
				f.eventually("leased to old", func() bool { return len(f.leased("old")) > 0 })
				f.add(&host{id: "new", paths: remounted})
				f.expect("new old", "")

				f.stop()
				for _, h := range f.hosts {
					h.stop()
				}
				f.start(func(cfg *LeaderConfig) { cfg.Node = "leader" })
				f.add(&host{id: "new", paths: remounted})
				f.expect(test.ready, test.reason)

				f.must(fsm.PauseJob{Job: "a", Nonce: nonceOf("a"), Class: fsm.OperatorClass})
				f.must(fsm.ContinueJob{Job: "a", Nonce: nonceOf("a")})
				f.expect(test.ready, test.reason)
				st, _ := f.leader.Status("a")
				t.Logf("%s %q workers=%v nodes=%+v", st.Job.State, st.Waits, st.Job.Workers, st.Nodes)
			})
		})
	}
}
