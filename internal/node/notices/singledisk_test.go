package notices

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/node/peers"
)

const (
	singleDisk      = "single-disk 222222222222"
	stateReplicated = "state-replicated 222222222222"
)

// watchingThree runs a test of a cluster of three nodes, which it passes without the leader.
func watchingThree(t *testing.T, level int, test func(b *watcherBench, second, third *peers.Node)) {
	watching(t, func(_ *testing.T, b *watcherBench) {
		b.seen = append(b.seen, peers.Node{ID: "444444444444cccc", State: client.Alive})
		b.must(fsm.RaiseLevel{Level: level})
		b.after(time.Second)
		test(b, &b.seen[1], &b.seen[2])
	})
}

func stopCleanly(nodes ...*peers.Node) {
	for _, n := range nodes {
		n.State, n.Stopped = client.Dead, true
	}
}

// wantsOfState is like wants, but ignores the notices about single nodes.
func (b *watcherBench) wantsOfState(d time.Duration, want ...string) {
	b.t.Helper()
	got := slices.DeleteFunc(b.after(d), func(kind string) bool { return strings.HasPrefix(kind, "node-") })
	if !slices.Equal(got, want) {
		b.t.Errorf("within %v: %q, want %q", d, got, want)
	}
}

func TestSingleDiskIsReportedOnceAndEnds(t *testing.T) {
	watchingThree(t, fsm.MinLevel, func(b *watcherBench, second, third *peers.Node) {
		stopCleanly(third)
		b.wantsOfState(time.Minute)
		stopCleanly(second)
		b.wantsOfState(time.Second) // The whole cluster may be stopping.
		b.wantsOfState(10*time.Second, singleDisk)
		b.changeLeader()
		b.seen[0].Voter = true
		b.wantsOfState(time.Hour)
		second.State, second.Stopped = client.Alive, false
		b.wantsOfState(time.Minute)
		third.State, third.Stopped = client.Alive, false
		b.wantsOfState(time.Minute) // The leader still has the only vote.
		second.Voter = true
		b.wantsOfState(time.Minute)
		third.Voter, third.State = true, client.Dead
		b.wantsOfState(time.Minute)
		third.State, third.DiskLow = client.Alive, true
		b.wantsOfState(time.Minute, "disk-low 444444444444")
		third.DiskLow = false
		b.wantsOfState(10*time.Second, "disk-ok 444444444444", stateReplicated)
		b.wantsOfState(time.Hour)
	})
}

func TestSingleDiskEndsWithTheSecondNodeOfTwo(t *testing.T) {
	watchingThree(t, fsm.MinLevel, func(b *watcherBench, second, third *peers.Node) {
		stopCleanly(second, third)
		b.wantsOfState(time.Minute, singleDisk)
		third.State = client.Left
		b.wantsOfState(time.Minute)
		second.State, second.Stopped = client.Alive, false
		b.wantsOfState(10*time.Second, stateReplicated)
	})
}

func TestSingleDiskIsNotRemindedOfOnceTheOthersAreRemoved(t *testing.T) {
	watchingThree(t, fsm.MinLevel, func(b *watcherBench, second, third *peers.Node) {
		stopCleanly(second, third)
		b.wantsOfState(time.Minute, singleDisk)
		b.wantsOfState(25*time.Hour, singleDisk)
		second.State, third.State = client.Left, client.Left
		b.wantsOfState(49 * time.Hour)
		if alert := b.openAlert(statePart, ""); alert != nil {
			t.Errorf("the alert %+v is still open", alert)
		}
	})
}

func TestSingleDiskIsNotReported(t *testing.T) {
	for name, change := range map[string]func(second, third *peers.Node){
		"after two crashes": func(second, third *peers.Node) { second.State, third.State = client.Dead, client.Dead },
		"in a cluster of two": func(second, third *peers.Node) {
			stopCleanly(second)
			third.State = client.Left
		},
	} {
		t.Run(name, func(t *testing.T) {
			watchingThree(t, fsm.MinLevel, func(b *watcherBench, second, third *peers.Node) {
				change(second, third)
				b.wantsOfState(time.Minute)
			})
		})
	}
}

func TestStateRecordsACleanStop(t *testing.T) {
	watchingThree(t, fsm.MaxLevel, func(b *watcherBench, n, _ *peers.Node) {
		for _, step := range []struct {
			what    string
			state   string
			stopped bool
			lasts   time.Duration
			want    bool
		}{
			{"a stop", client.Dead, true, time.Second, true},
			{"the alert about it", client.Dead, true, time.Hour, true},
			{"a leader that has not seen the stop", client.Dead, false, time.Hour, true},
			{"a start", client.Alive, false, time.Hour, false},
			{"a crash", client.Dead, false, time.Second, false},
			{"the alert about that", client.Dead, false, time.Hour, false},
		} {
			n.State, n.Stopped = step.state, step.stopped
			b.after(step.lasts)
			if got := StoppedCleanly(b.Machine, n.ID); got != step.want {
				t.Errorf("StoppedCleanly() = %v after %s, want %v", got, step.what, step.want)
			}
		}
	})
}
