package scheduler

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// These tests follow the table in "Scopes of failures" in DESIGN.md.

// probe has node b report a preflight, which passes unless class is set.
func (b *bench) probe(ago time.Duration, class string) {
	b.b.setPreflight(b.key, timedPreflight{Preflight: protocol.Preflight{OK: class == "", Class: class}, at: b.clock.now - ago})
}

func (b *bench) dropPreflight() {
	clear(b.b.preflights)
	b.b.ready = nil
}

func TestRuleForTheOutageOfOneNode(t *testing.T) {
	benchCases[int]{
		"another node reaches the stores": {func(*bench) {}, 1},
		"the outage may have ended":       {func(b *bench) { b.clock.now-- }, 0},
		"an earlier probe":                {func(b *bench) { b.probe(confirmAfter+1, "") }, 0},
		"a failed probe":                  {func(b *bench) { b.probe(confirmAfter, protocol.ClassOutage) }, 0},
		"the witness has the outage":      {func(b *bench) { b.b.outages = b.a.outages }, 0},
		"the witness is leaving":          {func(b *bench) { b.b.leaving = true }, 0},
		"the witness is draining":         {func(b *bench) { b.apply(fsm.SetNode{Node: "b", Draining: true}) }, 0},
		"a removed job":                   {func(b *bench) { b.a.outages = outageOfJob("removed") }, 0},
	}.run(t, "len(review())", func(b *bench) {
		b.a.outages = outageOfJob("j")
		b.blame.review()
		b.clock.now += suspectAfter + confirmAfter
		b.probe(confirmAfter, "")
	}, func(b *bench) int { return len(b.blame.review()) })
}

func TestRuleForAskingWitnesses(t *testing.T) {
	parent := func(b *bench) {
		b.job().Buckets = &fsm.Buckets{}
		b.dropPreflight()
	}
	since := newBench(t).clock.now
	benchCases[int]{
		"a ready node":             {func(*bench) {}, 1},
		"too early":                {func(b *bench) { b.clock.now-- }, 0},
		"it has just probed":       {func(b *bench) { b.probe(0, "") }, 0},
		"many nodes":               {func(b *bench) { b.join("c"); b.join("d"); b.join("e") }, maxWitnesses},
		"no preflight":             {(*bench).dropPreflight, 0},
		"no preflight of a parent": {parent, 1},
		"a failed one of a parent": {func(b *bench) { parent(b); b.probe(1, "auth") }, 0},
		"excluded from a parent":   {func(b *bench) { parent(b); b.placeOn("a") }, 0},
	}.run(t, "the number of witnesses", func(b *bench) { b.a.outages = outageOfJob("j") }, func(b *bench) (asked int) {
		b.blame.isRefuted(b.state, b.job(), since)
		for _, s := range b.sessions {
			asked += len(s.doubted)
		}
		return asked
	})
}

func TestRuleForDeniedNodes(t *testing.T) {
	var fail fsm.FailTask
	deniedBefore := func(b *bench, since fsm.Counts) {
		b.blame.memoOf(b.job()).denied["b"] = b.key
		b.blame.narrow(b.b, fsm.AdvanceTask{Task: b.lease.Task, Epoch: b.lease.Epoch, Counts: since})
	}
	benchCases[bool]{
		"denied":                    {func(*bench) {}, true},
		"misconfigured":             {func(*bench) { fail.Class = string(store.Misconfigured) }, true},
		"another class":             {func(*bench) { fail.Class = string(store.Transient) }, false},
		"no pause":                  {func(*bench) { fail.Pause = false }, false},
		"stop on error":             {func(b *bench) { b.job().Limits.StopOnError = true }, false},
		"an ended lease":            {(*bench).revoke, false},
		"the other node was denied": {func(b *bench) { deniedBefore(b, fsm.Counts{Skipped: 1}) }, false},
		"it has copied since":       {func(b *bench) { deniedBefore(b, fsm.Counts{Copied: 1}) }, true},
		"it is leaving":             {func(b *bench) { b.b.leaving = true }, false},
		"it is draining":            {func(b *bench) { b.apply(fsm.SetNode{Node: "b", Draining: true}) }, false},
		"it is excluded":            {func(b *bench) { b.dropPreflight(); b.placeOn("a") }, false},
		"it has yet to try":         {(*bench).dropPreflight, true},
		"it has an outage":          {func(b *bench) { b.probe(0, protocol.ClassOutage) }, true},
		"it cannot open the job":    {func(b *bench) { b.probe(0, "auth") }, false},
	}.run(t, "narrow() leaves the node out", func(b *bench) {
		fail = fsm.FailTask{Task: b.lease.Task, Epoch: b.lease.Epoch, Pause: true, Class: string(store.Auth)}
	}, func(b *bench) bool {
		_, released := b.blame.narrow(b.a, fail).(fsm.ReleaseTasks)
		return released && b.a.preflights[b.key].hold == deniedHold
	})
}

func TestRuleForAvoidingNodes(t *testing.T) {
	var plan *planInput
	advance := func(b *bench, s *session, c fsm.AdvanceTask) {
		c.Task, c.Epoch = b.lease.Task, b.lease.Epoch
		b.blame.narrow(s, c)
	}
	opening := func(b *bench) {
		b.dropPreflight()
		plan.nodes[1].ready = nil
	}
	benchCases[string]{
		"one node has failed":         {func(*bench) {}, "a"},
		"long ago":                    {func(b *bench) { b.clock.now += failureMemory }, ""},
		"both have failed":            {func(b *bench) { b.clock.now++; advance(b, b.b, fsm.AdvanceTask{Failed: &fsm.Segment{}}) }, "b"},
		"the other node has no slots": {func(*bench) { plan.nodes[1].slots = 0 }, ""},
		"it is silent":                {func(*bench) { plan.nodes[1].silent = true }, ""},
		"it has evicted the job":      {func(*bench) { plan.nodes[1].evicted = map[string]bool{"j": true} }, ""},
		"it is not ready":             {func(*bench) { plan.nodes[1].ready = nil }, ""},
		"it has yet to be asked":      {opening, "a"},
		"it is opening the job":       {func(b *bench) { opening(b); b.b.preflightAsked[b.key] = b.clock.now }, "a"},
		"it does not respond":         {func(b *bench) { opening(b); b.b.preflightAsked[b.key] = b.clock.now - suspectAfter }, ""},
		"it is excluded":              {func(b *bench) { opening(b); b.placeOn("a") }, ""},
	}.run(t, "nodesToAvoid()", func(b *bench) {
		advance(b, b.b, fsm.AdvanceTask{Counts: fsm.Counts{Copied: 1}})
		advance(b, b.a, fsm.AdvanceTask{Counts: fsm.Counts{Failed: 1}})
		plan = b.assigner.planInput()
	}, func(b *bench) string {
		return strings.Join(slices.Sorted(maps.Keys(b.blame.nodesToAvoid(plan, &plan.jobs[0], b.job()))), "")
	})
}

func TestRuleForUntriedNodes(t *testing.T) {
	failOn := func(b *bench, s *session) { b.blame.narrow(s, fsm.FailTask{Task: b.lease.Task, Epoch: b.lease.Epoch}) }
	benchCases[bool]{
		"none has failed":          {func(*bench) {}, true},
		"one has, just after boot": {func(b *bench) { b.clock.now = 1; failOn(b, b.a) }, true},
		"both have":                {func(b *bench) { failOn(b, b.a); failOn(b, b.b) }, false},
		"a single node":            {func(b *bench) { delete(b.sessions, "b") }, false},
	}.run(t, "mayWorkElsewhere()", nil, func(b *bench) bool { return b.blame.mayWorkElsewhere(b.state, b.job()) })
}

func TestRuleForBucketsThatHoldUpTheirParent(t *testing.T) {
	benchCases[bool]{
		"the holder has an outage": {func(b *bench) { b.a.outages = outageOfJob("j") }, true},
		"only another node has":    {func(b *bench) { b.b.outages = outageOfJob("j") }, false},
		"the holder is gone":       {func(b *bench) { b.b.outages = outageOfJob("j"); delete(b.sessions, "a") }, true},
		"no task and no outage":    {(*bench).revoke, false},
	}.run(t, "waitsEverywhere()", nil, func(b *bench) bool { return b.blame.waitsEverywhere(b.state, b.job()) })
	benchCases[bool]{
		"the last buckets": {func(*bench) {}, false},
		"queued buckets":   {func(b *bench) { b.job().Buckets.Queued = 1 }, true},
		"a schedule":       {func(b *bench) { b.job().Limits.Schedule.Every = 1 }, true},
		"watching":         {func(b *bench) { b.job().Limits.Watch.Source = fsm.WatchAuto }, true},
	}.run(t, "hasLaterWork()", func(b *bench) { b.job().Buckets = &fsm.Buckets{} },
		func(b *bench) bool { return hasLaterWork(b.job()) })
}

func TestRuleForFailingABucket(t *testing.T) {
	benchCases[bool]{
		"the servers list their buckets": {func(*bench) {}, true},
		"an earlier listing":             {func(b *bench) { b.probe(confirmAfter+1, "") }, false},
		"a follower":                     {func(b *bench) { b.child().Owner = "p" }, false},
		"the outage has just ended":      {func(b *bench) { b.a.outages = nil }, false},
		"nothing waits for it":           {func(b *bench) { b.parent().Buckets.Queued = 0; b.blame.review() }, false},
		"its task works":                 {func(b *bench) { b.a.outages, b.b.outages = nil, b.a.outages; b.blame.review() }, false},
	}.run(t, "bucketCommand() != nil", func(b *bench) {
		b.startParent()
		b.blame.review()
		b.clock.now += bucketPatience + confirmAfter
		b.probe(confirmAfter, "")
	}, func(b *bench) bool { return b.blame.bucketCommand(b.state, b.child()) != nil })
}
