package scheduler

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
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
	paused := func(j *fsm.Job) bool { return j.State == fsm.Paused && j.Class == string(record.ListLost) }
	for name, c := range map[string]struct {
		class store.Class
		away  bool
		done  func(*fsm.Job) bool
	}{
		"segment":             {record.SegmentLost, false, nextPass},
		"segment, nodes away": {record.SegmentLost, true, nextPass},
		"list":                {record.ListLost, false, paused},
		"list, nodes away":    {record.ListLost, true, paused},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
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
	if got := string(record.SegmentLost); got != fsm.SegmentLostClass {
		t.Errorf("transfer.SegmentLost = %q, want %q", got, fsm.SegmentLostClass)
	}
}

func TestBackoff(t *testing.T) {
	for _, test := range []struct {
		n      int
		jitter float64
		want   time.Duration
	}{
		{1, 0, time.Second}, {1, 0.5, time.Second}, {1, 0.9, 1400 * time.Millisecond}, {2, 0, 4 * time.Second},
		{2, 0.5, 8 * time.Second}, {3, 0, 32 * time.Second}, {3, 0.5, time.Minute}, {60, 0.99, time.Minute},
	} {
		if got := backoff(test.n, test.jitter); got.Round(time.Millisecond) != test.want {
			t.Errorf("backoff(%d, %v) = %v, want %v", test.n, test.jitter, got, test.want)
		}
	}
}
