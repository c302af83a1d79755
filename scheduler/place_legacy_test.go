package scheduler

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// finishAs050 stores a job that has finished a pass, with its places as 0.5.0 recorded them.
func (f *fleet) finishAs050(dir *mount.Identity) {
	source, err := json.Marshal(altered(dir, func(id *mount.Identity) { id.Path = "" }))
	if err != nil {
		f.t.Fatal(err)
	}
	f.submitWith(nil, fsm.Placement{})
	f.must(fsm.FixPlaces{Job: "a", Nonce: nonceOf("a"), Pass: 1, Source: source})
	old := f.puppet("old", 1)
	if err := old.do(cutsOf(f.task(old.work()[0].Task.ID), 0, 0, true)); err != nil {
		f.t.Fatal(err)
	}
	f.eventually("finished", func() bool { return f.job("a").State == fsm.Succeeded })
	after(3 * stuckGracePeriod) // The leader forgets the old node.
}

func TestOldJobAvoidsTheEmptyDirectoryOfAClone(t *testing.T) {
	withFleet(t, fsm.MinLevel, func(f *fleet) {
		f.finishAs050(onDisk(""))
		f.add(&host{id: "n0", paths: place.Paths{altered(onDisk("a"), func(id *mount.Identity) { id.Empty = true })}})
		f.add(&host{id: "n1", paths: place.Paths{onDisk("b")}})
		if _, err := f.leader.RequestPass(f.t.Context(), "a", 1); err != nil {
			t.Fatal(err)
		}
		f.expect("n1", "")
	})
}

func TestOldJobDoesNotRunWithoutItsMachine(t *testing.T) {
	withFleet(t, fsm.MinLevel, func(f *fleet) {
		f.finishAs050(onDisk(""))
		for _, node := range []string{"n0", "n2"} {
			f.add(&host{id: node, paths: place.Paths{altered(onDisk(node), func(id *mount.Identity) { id.Inode, id.Empty = 8, true })}})
		}
		_, err := f.leader.RequestPass(f.t.Context(), "a", 1)
		if err == nil || !strings.Contains(err.Error(), "empty directory") {
			t.Errorf("RequestPass() = %v, want an error about the empty directory", err)
		}
	})
}
