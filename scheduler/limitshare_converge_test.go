//go:build integration

package scheduler

import (
	"bytes"
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/request"
)

// tickingClock is the bubble's clock, except that no two monotonic readings are equal, as on a real
// machine. The bubble's own clock stands still while code runs, which hides bugs that compare two
// readings.
type tickingClock struct {
	bubbleClock
	ticks atomic.Int64
}

func (c *tickingClock) Monotonic() time.Duration {
	return c.bubbleClock.Monotonic() + time.Duration(c.ticks.Add(1))
}

// limitRig runs one endless job whose limits change while nodes and leaders fail.
type limitRig struct {
	*capRig
	clock  *tickingClock
	names  []string
	limits fsm.JobLimits
	rates  map[protocol.LimitID]int64 // the limits in force, in the units of shares
	slots  int                        // the setting max-worker-num; 0 if it is not set
}

func newLimitRig(r *rig, nodes int) *limitRig {
	l := &limitRig{capRig: newCapRig(r, 1_000_000, fsm.JobLimits{}), clock: &tickingClock{}, rates: map[protocol.LimitID]int64{}}
	l.mu.Lock()
	l.limit = 0 // the limits change, so checkConverged is the oracle
	l.mu.Unlock()
	l.engine.pause, l.engine.cut = 2*time.Second, 1000
	l.engine.move = func(ctx context.Context, node string, lease transfer.Lease) error {
		if err := lease.(request.PacedLease).Pace(ctx, "s3://to"); err != nil {
			return err
		}
		return l.move(ctx, node, lease)
	}
	l.must(fsm.SetSettings{Settings: map[string]string{fsm.EndpointSetting("to", fsm.EndpointURL): "s3://to"}})
	l.setJobLimits()
	l.changeLeader(0)
	for i := range nodes {
		l.names = append(l.names, fmt.Sprint("n", i))
		l.join(l.names[i])
	}
	return l
}

func (l *limitRig) setJobLimits() {
	l.must(fsm.SetJobLimits{Job: "a", Nonce: nonceOf("a"), Spec: []byte(pacedSides), Limits: l.limits})
}

// changeLeader stops the leader and, after a pause, starts one that has restored a snapshot.
func (l *limitRig) changeLeader(pause time.Duration) {
	l.rig.stop()
	after(pause)
	var snapshot bytes.Buffer
	if err := l.log.machine.Snapshot()(&snapshot); err != nil {
		l.t.Fatal(err)
	}
	if err := l.log.machine.Restore(&snapshot); err != nil {
		l.t.Fatal(err)
	}
	l.log.set(func(log *fakeLog) { log.term++ })
	l.start(func(cfg *LeaderConfig) { cfg.Clock = l.clock })
	l.leads.Store(l.leader)
}

// restartAll kills every node and the leader, and starts only the first nodes again.
func (l *limitRig) restartAll(back int) {
	for _, name := range l.names {
		if l.nodes[name] != nil {
			l.lose(name)
		}
	}
	l.changeLeader(time.Second)
	for _, name := range l.names[:back] {
		l.join(name)
	}
}

// sharedLimit is a limit that the leader delivers as shares.
type sharedLimit struct {
	setting string // empty for a limit of the job
	ceiling fsm.GlobalLimit
}

var sharedLimits = []sharedLimit{
	{fsm.SettingBandwidth, fsm.GlobalLimit{}},
	{fsm.SettingRequests, fsm.GlobalLimit{Requests: true}},
	{fsm.SettingNodeBandwidth, fsm.GlobalLimit{EachNode: true}},
	{fsm.SettingNodeRequests, fsm.GlobalLimit{EachNode: true, Requests: true}},
	{fsm.EndpointSetting("to", fsm.EndpointBandwidth), fsm.GlobalLimit{Endpoint: "s3://to"}},
	{fsm.EndpointSetting("to", fsm.EndpointRequests), fsm.GlobalLimit{Endpoint: "s3://to", Requests: true}},
	{"", fsm.GlobalLimit{}},
	{"", fsm.GlobalLimit{Requests: true}},
}

// set changes a limit to n MiB or 10n requests a second. An n of 0 removes it.
func (l *limitRig) set(limit sharedLimit, n int64) {
	rate, units, text := n*mib, int64(1), fmt.Sprint(n, "M")
	table, id := &l.limits.Bandwidth, protocol.LimitID{Job: protocol.LimitKeyOf(l.job("a"))}
	if limit.ceiling.Requests {
		rate, units, text = 10*n, protocol.RequestUnits, fmt.Sprint(10*n)
		table, id.Of = &l.limits.Requests, protocol.OfRequests
	}
	slots := []fsm.RateSlot{{Rate: rate}}
	if n == 0 {
		slots, text = nil, ""
	}
	if limit.setting == "" {
		*table = slots
		l.setJobLimits()
	} else {
		id = protocol.GlobalLimitID(limit.ceiling)
		l.must(fsm.SetSettings{Settings: map[string]string{limit.setting: text}})
	}
	l.rates[id] = rate * units
}

// divergence describes a node that does not follow the limits in force. It is empty if all do.
func (l *limitRig) divergence() string {
	sums := map[protocol.LimitID]int64{}
	for name, n := range l.nodes {
		uses := n.Shares()
		if len(uses) == 0 {
			return name + " has no task"
		}
		if held := len(l.leased(name)); held < l.slots-1 {
			return fmt.Sprintf("%s holds %d tasks, want about %d", name, held, l.slots)
		}
		for _, u := range uses {
			want := l.rates[u.ID()]
			switch {
			case want == 0 && u.Rate != limit.NoLimit:
				return fmt.Sprintf("%s has a share of %d of %+v, want no limit", name, u.Rate, u.ID())
			case want == 0:
			case u.Rate <= 0, u.ID().Origin() == "nodes" && u.Rate != want:
				return fmt.Sprintf("%s has a share of %d of %+v, whose limit is %d", name, u.Rate, u.ID(), want)
			case u.ID().Origin() != "nodes":
				sums[u.ID()] += u.Rate
			}
		}
	}
	for id, sum := range sums {
		if want := l.rates[id]; sum > want || sum < want*9/10 {
			return fmt.Sprintf("the shares of %+v add up to %d, want %d", id, sum, want)
		}
	}
	return ""
}

// checkConverged repairs the network, and requires every running node to follow the limits in force
// and to copy. Dead nodes stay dead, so this may take a lease.
func (l *limitRig) checkConverged() {
	l.t.Helper()
	for _, n := range l.nodes {
		n.wire.set(func(w *wire) { w.cut, w.lost, w.slow = false, 0, 0 })
	}
	const timeout = 2 * protocol.LeaseTTL
	for start := time.Now(); l.divergence() != ""; after(100 * time.Millisecond) {
		if time.Since(start) > timeout {
			l.t.Fatalf("%v after the last change: %s", timeout, l.divergence())
		}
	}
	if moved, _ := l.over(20 * time.Second); moved == 0 {
		l.t.Fatal("the nodes copied nothing in 20s after their shares had converged")
	}
}

// TestLimitRemovedAfterRestart removes each limit while a new leader still waits for a dead node, so
// that the other nodes have a share of zero.
func TestLimitRemovedAfterRestart(t *testing.T) {
	for _, limit := range sharedLimits {
		t.Run(fmt.Sprintf("%s %+v", limit.setting, limit.ceiling), func(t *testing.T) {
			bubble(t, func(_ *testing.T, r *rig) {
				l := newLimitRig(r, 3)
				defer l.end()
				l.set(limit, 4)
				l.checkConverged()
				l.restartAll(2)
				after(3 * time.Second)
				l.set(limit, 0)
				l.checkConverged()
			})
		})
	}
}
