package scheduler

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// loseLease has node a report that its task has lost its lease, now and after the given time.
func (b *bench) loseLease(d time.Duration) {
	b.poll(protocol.RunningTask{Lost: true, Job: "j"})
	b.clock.now += d
	b.poll(protocol.RunningTask{Lost: true, Job: "j"})
}

func TestRuleForStalledTasks(t *testing.T) {
	type report = protocol.RunningTask
	helpedBy := func(b *bench, task uint64) {
		b.state.Task(1).Uploads = []*fsm.Upload{{Shares: []fsm.Share{{Task: task}}}}
	}
	helpedOn := func(b *bench, node string) fsm.TaskEpoch {
		b.apply(cutsOf(b.state.Task(1), 0, 1, false))
		b.apply(fsm.AssignTasks{Grants: []fsm.Grant{{Task: 2, Node: node}}})
		helpedBy(b, 2)
		return protocol.TaskEpochOf(b.state.Task(2))
	}
	benchCases[int]{
		"the same report":      {func(b *bench) { b.poll(report{}) }, 1},
		"too early":            {func(b *bench) { b.clock.now-- }, 0},
		"more bytes":           {func(b *bench) { b.poll(report{Moved: 1}) }, 0},
		"more objects":         {func(b *bench) { b.poll(report{Progress: fsm.Counts{Skipped: 1}}) }, 0},
		"another line":         {func(b *bench) { b.poll(report{Line: 1}) }, 0},
		"another key":          {func(b *bench) { b.poll(report{From: key(1)}) }, 0},
		"already revoked":      {(*bench).revoke, 0},
		"an outage":            {func(b *bench) { b.a.outages = outageOfJob("j") }, 0},
		"another job's outage": {func(b *bench) { b.a.outages = outageOfJob("k") }, 1},
		"a finished helper":    {func(b *bench) { helpedBy(b, 9) }, 1},
		"a dead helper":        {func(b *bench) { helpedOn(b, "dead") }, 1},
		"a new helper":         {func(b *bench) { helpedOn(b, "b") }, 0},
		"a working helper":     {func(b *bench) { b.b.activity[helpedOn(b, "b")] = &taskActivity{movedAt: b.clock.now} }, 0},
		"a stalled helper":     {func(b *bench) { b.b.activity[helpedOn(b, "b")] = &taskActivity{} }, 2},
	}.run(t, "len(stalledTasks())", func(b *bench) { b.clock.now += defaultTaskStall },
		func(b *bench) int { return len(b.leases.stalledTasks()) })
}

func TestRuleForGrantingARevokedTask(t *testing.T) {
	benchCases[string]{
		"still running":             {func(b *bench) { b.clock.now += time.Hour }, ""},
		"stopped":                   {func(b *bench) { b.server.forgetTask(b.a, b.lease) }, "a"},
		"requests may be in flight": {func(b *bench) { b.loseLease(lostGrace - 1) }, ""},
		"stuck but fenced":          {func(b *bench) { b.loseLease(lostGrace) }, "b"},
	}.run(t, "the node in plan()", (*bench).revoke, func(b *bench) (nodes string) {
		for _, g := range b.assigner.plan() {
			nodes += g.Node
		}
		return nodes
	})
}

func TestRuleForLateWriters(t *testing.T) {
	endTask := func(b *bench) { b.apply(cutsOf(b.state.Task(1), 0, 0, true)) }
	benchCases[string]{
		"the task exists":           {func(*bench) {}, ""},
		"running":                   {func(b *bench) { endTask(b); clear(b.a.delivered) }, "a"},
		"only delivered":            {func(b *bench) { endTask(b); clear(b.a.running); clear(b.a.activity) }, "a"},
		"requests may be in flight": {func(b *bench) { b.loseLease(lostGrace - 1); endTask(b) }, "a"},
		"fenced":                    {func(b *bench) { b.loseLease(lostGrace); endTask(b) }, ""},
	}.run(t, "lateWriter()", func(b *bench) { b.a.delivered[b.lease] = 0 }, func(b *bench) string {
		node, _ := b.sessions.lateWriter(b.state, b.clock.now)
		return node
	})
}

func TestRuleForHoldingALease(t *testing.T) {
	for task, want := range map[*fsm.Task]bool{
		{Node: "a", Epoch: 2}: true, {Node: "b", Epoch: 2}: false, {Node: "a", Epoch: 3}: false, nil: false,
	} {
		if got := newSession("a", "", 0).holds(task, 2); got != want {
			t.Errorf("holds(%+v, 2) = %v, want %v", task, got, want)
		}
	}
}

func TestRuleForStuckNodes(t *testing.T) {
	benchCases[int]{
		"working":            {func(*bench) {}, 0},
		"an outage":          {func(b *bench) { b.a.outages = outageOfJob("j") }, 1},
		"a task is stopping": {func(b *bench) { b.loseLease(lostGrace - 1) }, 0},
		"it does not stop":   {func(b *bench) { b.loseLease(lostGrace) }, 1},
	}.run(t, "len(stuckJobs())", nil, func(b *bench) int { return len(b.a.stuckJobs(b.clock.now)) })
}
