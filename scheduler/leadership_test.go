package scheduler

import (
	"log/slog"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/breaker"
)

// stoppedClock stands still, unless step is set. It then advances with each monotonic reading.
type stoppedClock struct{ now, step time.Duration }

func (c *stoppedClock) Now() time.Time { return time.Unix(0, int64(c.now)) }

func (c *stoppedClock) Monotonic() time.Duration {
	c.now += c.step
	return c.now
}

// bench holds the components of a leader, without their loops, so that a test can examine one decision.
// The job j is running. Node a holds its only task, and node b is idle. Both have passed their preflight.
type bench struct {
	*leadership
	t     *testing.T
	log   *fakeLog
	clock *stoppedClock
	state *fsm.State // needs no lock, because nothing else runs
	a, b  *session
	key   protocol.JobKey
	lease fsm.TaskEpoch
}

func newBench(t *testing.T) *bench {
	b := &bench{t: t, log: newFakeLog(), clock: &stoppedClock{now: 1000 * time.Hour}}
	b.leadership = newLeadership(t.Context(), &LeaderConfig{
		Log: b.log, Machine: b.log.machine, Clock: b.clock, Logger: slog.New(slog.DiscardHandler), TaskStall: defaultTaskStall,
	})
	b.apply(fsm.RaiseLevel{Level: fsm.MaxLevel})
	b.apply(fsm.SubmitJob{ID: "j", Nonce: nonceOf("j"), Kind: fsm.TypeCopy, Spec: []byte(`{"version":1}`)})
	b.apply(fsm.StartPass{Job: "j", Nonce: nonceOf("j"), Pass: 1})
	b.key = protocol.KeyOf(b.job(), 1)
	b.a, b.b = b.join("a"), b.join("b")
	b.grant(1)
	return b
}

func (b *bench) apply(cmd fsm.Command) {
	b.t.Helper()
	b.log.apply(b.t, fsm.Stamp(cmd, int64(b.clock.now)))
	b.log.machine.Read(func(s *fsm.State) { b.state = s })
}

func (b *bench) job() *fsm.Job { return b.state.Job("j") }

func (b *bench) join(node string) *session {
	s := newSession(node, node+"-1", b.clock.now+protocol.LeaseTTL)
	s.slots, s.want, s.waiting = 1, 1, true
	s.setPreflight(b.key, timedPreflight{Preflight: protocol.Preflight{OK: true}})
	b.sessions[node] = s
	return s
}

// grant makes node a run a task.
func (b *bench) grant(task uint64) {
	b.apply(fsm.AssignTasks{Grants: []fsm.Grant{{Task: task, Node: "a"}}})
	b.lease = protocol.TaskEpochOf(b.state.Task(task))
	b.poll(protocol.RunningTask{})
}

// poll has node a report on its task.
func (b *bench) poll(h protocol.RunningTask) {
	h.Task, h.Epoch = b.lease.Task, b.lease.Epoch
	b.server.applyPoll(b.a, &protocol.SyncRequest{Seq: b.a.seq + 1, Slots: 1, Want: 1, Running: []protocol.RunningTask{h}})
}

// startParent starts the parent p with a running and a queued bucket. Node a runs the first, and has an
// outage there.
func (b *bench) startParent() {
	buckets := []fsm.BucketPair{{Source: "one", Destination: "one"}, {Source: "two", Destination: "two"}}
	b.apply(fsm.SubmitJob{ID: "p", Nonce: nonceOf("p"), Kind: fsm.TypeCopy, Spec: []byte(`{"buckets":{"all":true}}`)})
	b.apply(fsm.ListBuckets{Job: "p", Nonce: nonceOf("p"), Buckets: buckets})
	b.apply(fsm.StartPass{Job: "p", Nonce: nonceOf("p"), Pass: 1, Buckets: &fsm.StartBuckets{Count: 2, Parallel: 1}})
	b.apply(fsm.StartPass{Job: b.child().ID, Nonce: b.child().Nonce, Pass: 1})
	b.grant(b.state.LastTask())
	b.key, b.a.outages = protocol.KeyOf(b.parent(), 1), outageOfJob(b.child().ID)
}

func (b *bench) parent() *fsm.Job { return b.state.Job("p") }
func (b *bench) child() *fsm.Job  { return b.state.Job(fsm.ChildID("p", "one")) }

func (b *bench) revoke() { b.apply(fsm.ReleaseTasks{Tasks: []fsm.TaskEpoch{b.lease}}) }

// placeOn restricts the job to one node.
func (b *bench) placeOn(node string) { b.job().Limits.Placement.Nodes = []string{node} }

func outageOfJob(id string) []breaker.Outage {
	return []breaker.Outage{{Sides: []breaker.OutageSide{{Job: id}}}}
}

// benchCases holds changes to a bench by name, each with the expected result of a decision.
type benchCases[T comparable] map[string]struct {
	change func(*bench)
	want   T
}

// run applies setUp, which may be nil, and then one case to each of a series of new benches.
func (cases benchCases[T]) run(t *testing.T, call string, setUp func(*bench), decide func(*bench) T) {
	t.Helper()
	for name, c := range cases {
		b := newBench(t)
		if setUp != nil {
			setUp(b)
		}
		c.change(b)
		if got := decide(b); got != c.want {
			t.Errorf("%s: %s = %v, want %v", name, call, got, c.want)
		}
	}
}
