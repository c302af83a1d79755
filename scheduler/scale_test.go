package scheduler

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// crowd is a leader with many nodes, each of which has a poll waiting, and many jobs. Nothing runs by itself.
type crowd struct {
	log      *fakeLog
	r        *leadership
	sessions []*session
	polls    []*protocol.SyncRequest
}

func newCrowd(tb testing.TB, nodes, ended int) *crowd {
	tb.Helper()
	log := newFakeLog()
	for i := range ended {
		id := fmt.Sprintf("job-%05d", i)
		log.apply(tb, fsm.SubmitJob{ID: id, Nonce: nonceOf(id), Kind: fsm.TypeCopy, Spec: []byte(`{}`), At: 1})
		log.apply(tb, fsm.CancelJob{Job: id, Nonce: nonceOf(id), At: 2})
	}
	cfg := &LeaderConfig{Log: log, Machine: log.machine, Spool: &memSpool{}, Logger: slog.New(slog.DiscardHandler), Clock: protocol.SystemClock{},
		Jitter: func() float64 { return 0 }, Node: "n0", TaskStall: time.Minute, OutstandingLimit: defaultOutstanding}
	c := &crowd{log: log, r: newLeadership(tb.Context(), cfg)}
	for i := range nodes {
		req := &protocol.SyncRequest{Node: fmt.Sprintf("n%d", i), Instance: "x", Seq: 1, Slots: 8, Want: 8}
		s, _, err := c.r.server.admit(req)
		if err != nil {
			tb.Fatal(err)
		}
		s.waiting = true
		c.sessions, c.polls = append(c.sessions, s), append(c.polls, req)
	}
	c.r.wakeChanged(0)
	return c
}

// applied does what follows from a change of the state: polls that are woken look at it, and the dispatcher makes a round. It returns how
// many were woken.
func (c *crowd) applied(ctx context.Context, jobs uint64) (woken int, changedAt uint64) {
	news := make([]<-chan struct{}, len(c.sessions))
	for i, s := range c.sessions {
		news[i] = s.wakeup
	}
	changedAt = c.r.wakeChanged(jobs)
	for i, s := range c.sessions {
		select {
		case <-news[i]:
			woken++
			c.r.server.respond(s, c.polls[i], &protocol.SyncResponse{}, false)
		default:
		}
	}
	c.r.passes.commands(context.Background())
	c.r.assigner.plan()
	c.r.compactor.overlong()
	return woken, changedAt
}

// TestOnlyNodesWithNewsAreWoken: what one node's task does is no news to others, and what becomes of a job is to all.
func TestOnlyNodesWithNewsAreWoken(t *testing.T) {
	c := newCrowd(t, 20, 10)
	_, changedAt := c.applied(t.Context(), 0)
	step := func(cmd fsm.Command, want int) {
		t.Helper()
		c.log.apply(t, cmd)
		woken, now := c.applied(t.Context(), changedAt)
		if changedAt = now; woken != want {
			t.Errorf("%T wakes %d polls, want %d", cmd, woken, want)
		}
	}
	step(fsm.SubmitJob{ID: "a", Nonce: nonceOf("a"), Kind: fsm.TypeCopy, Spec: []byte(`{}`), At: 1}, 20)
	step(fsm.StartPass{Job: "a", Nonce: nonceOf("a"), Pass: 1, At: 2}, 20)
	step(fsm.AssignTasks{Grants: []fsm.Grant{{Task: 1, Node: "n7"}}}, 1)
	step(fsm.SetSettings{Settings: map[string]string{fsm.SettingMaxJobs: "3"}}, 0)
	step(fsm.PauseJob{Job: "a", Nonce: nonceOf("a"), At: 3}, 20)
}

// BenchmarkApply measures what one entry costs the leader beside applying it.
func BenchmarkApply(b *testing.B) {
	for _, size := range []struct{ nodes, ended int }{{100, 10}, {100, 5000}, {1000, 5000}} {
		b.Run(fmt.Sprintf("nodes=%d/ended=%d", size.nodes, size.ended), func(b *testing.B) {
			c := newCrowd(b, size.nodes, size.ended)
			c.log.apply(b, fsm.SubmitJob{ID: "a", Nonce: nonceOf("a"), Kind: fsm.TypeCopy, Spec: []byte(`{}`), At: 1})
			c.log.apply(b, fsm.StartPass{Job: "a", Nonce: nonceOf("a"), Pass: 1, At: 2})
			_, changedAt := c.applied(b.Context(), 0)
			for b.Loop() {
				c.log.apply(b, fsm.AssignTasks{Grants: []fsm.Grant{{Task: 1, Node: "n7"}}})
				_, changedAt = c.applied(b.Context(), changedAt)
				c.log.apply(b, fsm.ReleaseTasks{Tasks: []fsm.TaskEpoch{{Task: 1, Epoch: c.epoch()}}})
				_, changedAt = c.applied(b.Context(), changedAt)
			}
		})
	}
}

func (c *crowd) epoch() (epoch uint64) {
	c.log.machine.Read(func(s *fsm.State) { epoch = s.Task(1).Epoch })
	return epoch
}

// TestStaleYieldIsNewsOnce: until the dispatcher's next round forgets a request to yield a task that has ended, its node must not poll without pause.
func TestStaleYieldIsNewsOnce(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p, resting := r.puppet("n", 1), newLeadership(t.Context(), &r.leader.cfg)
		resting.server.yielding[fsm.TaskEpoch{Task: 1, Epoch: 1}] = p.node
		began := time.Now()
		for range 2 {
			req := p.request()
			if _, err := resting.server.serve(t.Context(), &req); err != nil {
				t.Fatal(err)
			}
		}
		if waited := time.Since(began); waited != protocol.MaxWait {
			t.Errorf("two polls waited %v, want %v", waited, protocol.MaxWait)
		}
	})
}
