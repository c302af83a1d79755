package scheduler

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// clusterLog counts the calls to Verify.
type clusterLog struct {
	Log
	verified atomic.Int64
	err      error
}

func (l *clusterLog) Verify(context.Context) error {
	l.verified.Add(1)
	return l.err
}

// TestVerifiedLog: an answer that no commit proves is proved by the log's Verify, once; a commit needs no further proof.
func TestVerifiedLog(t *testing.T) {
	for name, test := range map[string]struct {
		command bool
		err     error
		want    int64
	}{
		"idle poll":            {want: 1},
		"idle poll, no quorum": {want: 1, err: errWire},
		"commit":               {command: true},
		"commit, no quorum":    {command: true, err: errWire},
	} {
		t.Run(name, func(t *testing.T) {
			log := &clusterLog{err: test.err}
			bubble(t, func(t *testing.T, r *rig) {
				req := r.puppet("n", 1).request()
				if test.command {
					req.Commands = encode(t, fsm.ReleaseTasks{})
				}
				_, err := r.leader.Sync(t.Context(), req)
				if refused := test.want > 0 && test.err != nil; errors.Is(err, protocol.ErrNotLeader) != refused {
					t.Errorf("Sync() error = %v, want ErrNotLeader = %v", err, refused)
				}
				if got := log.verified.Load(); got != test.want {
					t.Errorf("verified %d times, want %d", got, test.want)
				}
			}, func(c *LeaderConfig) {
				log.Log = c.Log
				c.Log = log
			})
		})
	}
}

// What a killed process had sent may reach a leader that has only met its successor, once a partition heals.
func TestLateCallOfADeadProcessSupersedesNobody(t *testing.T) {
	r := newCrowd(t, 0, 0).r
	for i, call := range []struct {
		instance string
		started  int64
		admitted bool
	}{{"alive", 2, true}, {"dead", 1, false}, {"alive", 2, true}, {"next", 3, true}, {"alive", 2, false}} {
		_, _, err := r.server.admit(&protocol.SyncRequest{Node: "n", Instance: call.instance, Started: call.started})
		if (err == nil) != call.admitted {
			t.Errorf("call %d, of %q: %v", i+1, call.instance, err)
		}
	}
}

// TestWallClockJumps: whichever way the leader's wall clock is set, no lease ends early or late, and no task rests for
// longer than its back-off.
func TestWallClockJumps(t *testing.T) {
	for name, jump := range map[string]time.Duration{"ahead": 24 * time.Hour, "back": -24 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			clock := &jumpingClock{}
			bubble(t, func(t *testing.T, r *rig) {
				p := r.puppet("n", 1)
				copying(r, p, 1)
				held := p.running[0]
				clock.offset.Store(int64(jump))
				for range int(protocol.LeaseTTL/protocol.MaxWait) + 1 {
					p.poll()
				}
				if got := r.leased("n"); len(got) != 1 || r.task(held.Task).Epoch != held.Epoch {
					t.Fatalf("the jump took the task away: %v", got)
				}
				// The stamp of this back-off is of a clock that is then set right again.
				if err := p.do(fsm.FailTask{Task: held.Task, Epoch: held.Epoch, Class: "transient", Reason: "reset"}); err != nil {
					t.Fatal(err)
				}
				clock.offset.Store(0)
				start := time.Now()
				p.work()
				if d := time.Since(start); d > 2*maxBackoff {
					t.Errorf("the task rested for %v", d)
				}
			}, func(cfg *LeaderConfig) { cfg.Clock = clock })
		})
	}
}

func TestRuleForProcessesOfOneNode(t *testing.T) {
	for name, c := range map[string]struct {
		known, calling string
		started        int64
		want           error
		replaces       bool
	}{
		"the same process":               {"second", "second", 2, nil, false},
		"the first call to a new leader": {"", "second", 2, nil, false},
		"its predecessor":                {"second", "first", 1, protocol.ErrSuperseded, false},
		"an older process":               {"second", "other", 1, protocol.ErrNotLeader, false},
		"a newer process":                {"second", "third", 3, nil, true},
		"an unknown start time":          {"second", "third", 0, nil, true},
	} {
		b := newBench(t)
		b.a.previous, b.a.instance, b.a.started = "first", c.known, 2
		_, err := b.leases.sessionOf(&protocol.SyncRequest{Node: "a", Instance: c.calling, Started: c.started}, b.clock.now)
		_, delivered := b.sessions["a"].delivered[b.lease]
		if replaced := delivered && b.sessions["a"].previous == c.known; !errors.Is(err, c.want) || replaced != c.replaces {
			t.Errorf("%s: sessionOf() = %v, replaced: %v; want %v and %v", name, err, replaced, c.want, c.replaces)
		}
	}
}

func TestRuleForRevokingLeases(t *testing.T) {
	benchCases[int]{
		"about to expire":       {func(*bench) {}, 0},
		"expired":               {func(b *bench) { b.clock.now++ }, 1},
		"a new leader":          {func(b *bench) { clear(b.sessions); b.leases.restore(); b.clock.now += protocol.LeaseTTL - 1 }, 0},
		"placed on the node":    {func(b *bench) { b.placeOn("a") }, 0},
		"placed elsewhere":      {func(b *bench) { b.placeOn("b") }, 1},
		"elsewhere and expired": {func(b *bench) { b.placeOn("b"); b.clock.now++ }, 1},
	}.run(t, "the number of revoked tasks", func(b *bench) { b.clock.now += protocol.LeaseTTL - 1 },
		func(b *bench) int { return len(b.leases.expire()) + len(b.leases.excludedTasks()) })
}

func TestRuleForEndedLeases(t *testing.T) {
	benchCases[bool]{
		"leased":           {func(*bench) {}, true},
		"no such task":     {func(b *bench) { b.lease.Task++ }, false},
		"an earlier epoch": {func(b *bench) { b.lease.Epoch-- }, false},
		"pending":          {func(b *bench) { b.revoke(); b.lease.Epoch = b.state.Task(1).Epoch }, false},
	}.run(t, "leasedTask() != nil", nil, func(b *bench) bool { return leasedTask(b.state, b.lease) != nil })
}

func TestRuleForRefusedCommands(t *testing.T) {
	b := newBench(t)
	b.log.noQuorum = errWire
	err := b.leases.verifyQuorum(t.Context(), []protocol.CommandResult{protocol.ErrorResult(protocol.ErrRefused)})
	if !errors.Is(err, protocol.ErrNotLeader) {
		t.Errorf("verifyQuorum() = %v, want ErrNotLeader, because nothing was committed", err)
	}
}
