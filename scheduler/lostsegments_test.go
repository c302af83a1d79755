package scheduler

import (
	"reflect"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

type awaySpool struct {
	transfer.Spool
	away bool
}

func (s awaySpool) HoldersAway() bool { return s.away }

// TestLossWaitsForAbsentNodes fails every attempt at a task, and measures when the job reacts.
func TestLossWaitsForAbsentNodes(t *testing.T) {
	nextPass := func(j *fsm.Job) bool { return j.Pass == 2 }
	paused := func(j *fsm.Job) bool { return j.State == fsm.Paused && j.Class == string(transfer.ListLost) }
	for name, c := range map[string]struct {
		level int
		class store.Class
		away  bool
		done  func(*fsm.Job) bool
	}{
		"segment":             {2, transfer.SegmentLost, false, nextPass},
		"segment, nodes away": {2, transfer.SegmentLost, true, nextPass},
		"segment at level 1":  {1, transfer.SegmentLost, true, nextPass},
		"list":                {2, transfer.ListLost, false, paused},
		"list, nodes away":    {2, transfer.ListLost, true, paused},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				r.must(fsm.RaiseLevel{Level: c.level})
				p := r.puppet("n", 1)
				r.submit("a", 0)
				began := time.Now()
				for !c.done(r.job("a")) && time.Since(began) < 2*holderGrace {
					resp := p.poll()
					for _, a := range resp.Assignments {
						if err := p.do(fsm.FailTask{Task: a.Task.ID, Epoch: a.Task.Epoch, Class: string(c.class)}); err != nil {
							t.Fatal(err)
						}
					}
				}
				if took := time.Since(began); !c.done(r.job("a")) || took >= holderGrace != c.away {
					t.Errorf("after %v the job is %+v; want a reaction, after %v only if nodes are away", took, r.job("a"), holderGrace)
				}
			}, func(cfg *LeaderConfig) { cfg.Spool = awaySpool{cfg.Spool, c.away} })
		})
	}
}

func TestSegmentLostClassIsTheEngines(t *testing.T) {
	if got := string(transfer.SegmentLost); got != fsm.SegmentLostClass {
		t.Errorf("transfer.SegmentLost = %q, want %q", got, fsm.SegmentLostClass)
	}
}

func TestFoldKeepsKeyRangesAndLostManifests(t *testing.T) {
	spool := &memSpool{}
	segment := func(n byte, first, last string, manifest bool) fsm.Segment {
		name := [32]byte{n}
		return fsm.Segment{Name: name[:], Lines: 2, Manifest: manifest, First: first, Last: last}
	}
	lost, plain := segment(1, "b", "c", true), segment(2, "a\t\"\n", "z y\tm", false)
	top, err := bind(t.Context(), spool, []fsm.Segment{lost, plain})
	if err != nil || top.Lines != 4 || top.First != plain.First || top.Last != plain.Last {
		t.Fatalf("bind = %+v, %v; want 4 lines from %q to %q", top, err, plain.First, plain.Last)
	}
	leaves, err := readOneManifest(t.Context(), spool, top)
	if err != nil || len(leaves) != 2 || !reflect.DeepEqual(leaves[0], lost) {
		t.Fatalf("the manifest names %+v, %v; want the lost one and a new one", leaves, err)
	}
	named, err := readOneManifest(t.Context(), spool, leaves[1])
	if err != nil || !reflect.DeepEqual(named, []fsm.Segment{plain}) {
		t.Errorf("the new manifest names %+v, %v; want %+v", named, err, plain)
	}
}
