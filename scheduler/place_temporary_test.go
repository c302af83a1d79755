package scheduler

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/placement"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

func TestDestinationOnATemporaryWorker(t *testing.T) {
	nfs := &mount.Identity{Type: "nfs4", Source: "server:/export", MountPoint: "/mnt", Inode: 7}
	byLabel, byName := fsm.Placement{Labels: []string{"pool=spot"}}, fsm.Placement{Nodes: []string{"name-w"}}
	for name, c := range map[string]struct {
		permanent, worker *mount.Identity
		submitAtWorker    bool
		placement         fsm.Placement
		ready             string // "" if the job must be refused
	}{
		"another machine":     {onDisk("a"), onDisk("b"), false, fsm.Placement{}, "p"},
		"the same machine":    {onDisk("a"), onDisk("a"), false, fsm.Placement{}, "p w"},
		"network file system": {nfs, nfs, true, byLabel, "w"},
		"named":               {onDisk("a"), onDisk("b"), true, byName, "w"},
		"submitted there":     {onDisk("a"), onDisk("b"), true, fsm.Placement{}, ""},
		"selected by label":   {onDisk("a"), onDisk("b"), true, byLabel, ""},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, fsm.MinLevel, func(f *fleet) {
				at := f.add(&host{id: "p", paths: place.Paths{nil, c.permanent}})
				w := f.add(&host{id: "w", paths: place.Paths{nil, c.worker}, temporary: true, labels: placement.Labels{"pool": "spot"}})
				if c.submitAtWorker {
					at = w
				}
				f.submitWith(f.originOn(at), c.placement)
				if c.ready != "" {
					f.expect(c.ready, "")
					return
				}
				after(3 * stuckGracePeriod)
				if j := f.job("a"); j.State != fsm.Paused || !strings.Contains(j.Reason, "placement.nodes") {
					f.t.Errorf("the job is %s (%s), want it paused with advice to name the node", j.State, j.Reason)
				}
				f.place(f.originOn(at), byName)
				f.must(fsm.ContinueJob{Job: "a", Nonce: nonceOf("a")})
				f.expect("w", "")
			})
		})
	}
}

func TestSharesChosenDisk(t *testing.T) {
	for name, c := range map[string]struct {
		recorded place.Record
		volume   string
		want     bool
	}{
		"shared":           {place.Record{Pass: 2, Node: "p", Destination: onDisk("a")}, "a", true},
		"earlier pass":     {place.Record{Pass: 1, Node: "p", Destination: onDisk("a")}, "a", false},
		"no destination":   {place.Record{Pass: 2, Node: "p"}, "a", false},
		"unknown owner":    {place.Record{Pass: 2, Destination: onDisk("a")}, "a", false},
		"the worker's own": {place.Record{Pass: 2, Node: "w", Destination: onDisk("a")}, "a", false},
		"other volume":     {place.Record{Pass: 2, Node: "p", Destination: onDisk("a")}, "b", false},
		"unknown volume":   {place.Record{Pass: 2, Node: "p", Destination: onDisk("")}, "", false},
	} {
		p := &protocol.Preflight{Sender: "w", Destination: onDisk(c.volume)}
		if got := sharesChosenDisk(c.recorded, 2, p); got != c.want {
			t.Errorf("%s: sharesChosenDisk() = %v, want %v", name, got, c.want)
		}
	}
}
