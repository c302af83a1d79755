package scheduler

import (
	"cmp"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
)

// monitorAfter runs a round of the health monitor after the given time, and returns the recorded cause.
func (b *bench) monitorAfter(d time.Duration) fsm.CauseCode {
	b.clock.now += d
	for _, cmd := range b.health.round() {
		b.apply(cmd)
	}
	return cmp.Or(b.job().HealthRecord().Wait, &fsm.Wait{}).Cause.Code
}

func TestRuleForProgress(t *testing.T) {
	const sent = 1000
	send := func(b *bench, objects int64) {
		b.poll(protocol.RunningTask{Moved: sent + 1, Progress: fsm.Counts{Listed: objects}})
	}
	hang := func(b *bench) { b.a.troubles = map[string]transfer.Trouble{"j": {Key: "k"}} }
	fail := func(b *bench) { b.a.failing = map[string]transfer.Failing{"j": {}} }
	resend := func(kind fsm.TaskKind) func(*bench) {
		return func(b *bench) { b.state.Task(1).Kind = kind; send(b, 0) }
	}
	benchCases[bool]{
		"nothing":                    {func(*bench) {}, false},
		"more pages":                 {func(b *bench) { send(b, 0) }, true},
		"a range sends bytes again":  {resend(fsm.RangeTask), false},
		"a list sends bytes again":   {resend(fsm.ListTask), false},
		"parts are sent again":       {resend(fsm.PartsTask), false},
		"a new lease":                {func(b *bench) { b.revoke(); b.grant(1); send(b, 0) }, false},
		"no report":                  {func(b *bench) { clear(b.a.running) }, false},
		"bytes before a new line":    {func(b *bench) { b.state.Task(1).Line++; send(b, 0) }, false},
		"bytes before a new key":     {func(b *bench) { b.state.Task(1).From = key(1); send(b, 0) }, false},
		"an earlier leader saw them": {func(b *bench) { b.health.memos["j"].inherited = 1; send(b, 0) }, false},
		"bytes while a key hangs":    {func(b *bench) { send(b, 0); hang(b) }, false},
		"objects while a key hangs":  {func(b *bench) { send(b, 1); hang(b) }, true},
		"bytes of failing objects":   {func(b *bench) { send(b, 0); fail(b) }, false},
		"objects among failures":     {func(b *bench) { send(b, 1); fail(b) }, true},
		"bytes during an outage":     {func(b *bench) { send(b, 0); b.a.outages = outageOfJob("j") }, false},
		"a commit":                   {func(b *bench) { b.job().Health.Progressed++ }, true},
		"committed objects":          {func(b *bench) { b.job().Counts.Copied++ }, true},
		"committed failures":         {func(b *bench) { b.job().Counts.Failed++ }, false},
		"changes beside the pass":    {func(b *bench) { b.job().Watch = &fsm.Watch{Counts: fsm.Counts{Copied: 1}} }, false},
		"resumed":                    {func(b *bench) { b.job().Health.Resumed++ }, true},
		"a pass has ended":           {func(b *bench) { b.job().Finished++ }, true},
		"submitted again":            {func(b *bench) { b.job().Nonce = nonceOf("again"); fail(b) }, true},
		"only the wall clock moved":  {func(b *bench) { b.health.memos["j"].quietAt += time.Minute; fail(b) }, true},
	}.run(t, "no wait is recorded", func(b *bench) {
		b.poll(protocol.RunningTask{Moved: sent})
		b.monitorAfter(0)
	}, func(b *bench) bool { return b.monitorAfter(time.Minute) == "" })
}

func TestRuleForReplacingAWait(t *testing.T) {
	otherSide := func(j *fsm.Job) { j.Health.Wait.Cause.Side = "source" }
	state, outage := newBench(t).state, waitsFor("outage", 0)
	for name, c := range map[string]struct {
		job      *fsm.Job
		observed jobFact
		lasted   time.Duration
		want     bool
	}{
		"a fault":            {jobWith(), outage, 0, true},
		"a normal wait":      {jobWith(), waitsFor("busy", 0), 0, false},
		"a late one":         {jobWith(), waitsFor("busy", maxPatience), 0, true},
		"one after an alert": {jobWith(alerted), waitsFor("busy", 0), 0, true},
		"it has become late": {jobWith(outage), waitsFor("outage", time.Hour), 0, true},
		"it is still late":   {jobWith(waitsFor("outage", time.Hour)), waitsFor("outage", time.Hour), time.Hour, false},
		"a brief cause":      {jobWith(outage), waitsFor("backoff", 0), causeSettles - 1, false},
		"a lasting cause":    {jobWith(outage), waitsFor("backoff", 0), causeSettles, true},
		"other details":      {jobWith(waitsFor("outage", time.Minute), otherSide), outage, causeSettles, true},
		"brief details":      {jobWith(waitsFor("outage", time.Minute), otherSide), outage, 0, false},
		"a recent record":    {jobWith(outage, otherSide), outage, causeSettles, false},
	} {
		memo := &healthMemo{wait: *jobWith(c.observed).Health.Wait}
		if got := memo.outdates(state, c.job, *c.job.Health, time.Unix(0, assessedAt), c.lasted); got != c.want {
			t.Errorf("%s: outdates() = %v, want %v", name, got, c.want)
		}
	}
}

func TestRuleForTheStartOfAWait(t *testing.T) {
	for name, c := range map[string]struct {
		job *fsm.Job
		ago int64
	}{
		"a running pass":   {jobWith(runsFor(9)), 9},
		"without a record": {&fsm.Job{State: fsm.Running}, 0},
		"a due pass":       {jobWith(runsFor(9), inState(fsm.Waiting), nextIn(-5)), 5},
		"changes":          {jobWith(runsFor(9), inState(fsm.Waiting)), 0},
	} {
		memo := newHealthMemo(c.job, c.job.HealthRecord(), committedProgress{}, time.Unix(0, assessedAt), 0)
		if got := assessedAt - memo.wait.Since; got != c.ago {
			t.Errorf("%s: newHealthMemo() starts the wait %d ns ago, want %d", name, got, c.ago)
		}
	}
}

func TestRuleForTheTimeOfAWait(t *testing.T) {
	b := newBench(t)
	b.a.outages = outageOfJob("j")
	b.monitorAfter(10 * time.Minute) // The leader is new.
	if got := b.monitorAfter(time.Minute - 1); got != "" {
		t.Errorf("the recorded cause is %q within a minute, want none", got)
	}
	b.monitorAfter(1)
	b.monitorAfter(time.Minute)
	if got := time.Duration(b.health.memos["j"].wait.Stuck); got != 12*time.Minute {
		t.Errorf("the job has been stuck for %v, want the 12m since its start", got)
	}
	b.apply(fsm.PauseJob{Job: "j", Nonce: nonceOf("j"), Class: fsm.OperatorClass})
	b.monitorAfter(0)
	if len(b.health.memos) > 0 {
		t.Error("a paused job is still observed, want its timer dropped")
	}
}

func TestRuleForTheCauseInAStatus(t *testing.T) {
	hangEnds := func(b *bench) {
		b.a.outages, b.a.stalled = nil, []string{"j"}
		b.monitorAfter(0)
		b.a.stalled, b.clock.now = nil, b.clock.now+causeSettles
	}
	benchCases[fsm.CauseCode]{
		"not recorded yet":         {func(*bench) {}, "outage"},
		"another is recorded":      {func(b *bench) { waitsFor("backoff", 0)(b.job()) }, "outage"},
		"another is reported":      {func(b *bench) { failedForGood(b.job()) }, "failed"},
		"lagging":                  {func(b *bench) { watches(b.job()); changedAgo(0)(b.job()); b.clock.now += time.Hour }, "outage"},
		"the tasks have restarted": {func(b *bench) { waitsFor("backoff", 0)(b.job()); b.a.outages = nil }, "backoff"},
		"a child":                  {func(b *bench) { asChild(b.job()) }, ""},
		"no work":                  {func(b *bench) { b.job().State = fsm.Succeeded }, ""},
		"restarted after a hang":   {hangEnds, "no_response"},
		"after a hung file call":   {func(b *bench) { b.job().Places = &fsm.Places{Source: []byte("{}")}; hangEnds(b) }, "file_call"},
	}.run(t, "the cause in healthOf()", func(b *bench) { b.a.outages = outageOfJob("j") },
		func(b *bench) fsm.CauseCode { return b.health.healthOf(b.state, b.job()).Cause.Code })
}

func TestRuleForWritingToTheLog(t *testing.T) {
	hang := func(b *bench) { b.a.outages, b.a.stalled = nil, []string{"j"} }
	benchCases[int]{
		"the same cause":  {func(*bench) {}, 0},
		"a new leader":    {func(b *bench) { clear(b.health.memos) }, 0},
		"a removed job":   {func(b *bench) { b.health.memos["removed"] = &healthMemo{} }, 0},
		"a brief cause":   {hang, 0},
		"a lasting cause": {func(b *bench) { hang(b); b.monitorAfter(0) }, 1},
	}.run(t, "len(round())", func(b *bench) {
		b.a.outages = outageOfJob("j")
		b.monitorAfter(0)
		b.monitorAfter(time.Minute)
	}, func(b *bench) int {
		b.clock.now += causeSettles
		return len(b.health.round())
	})
}

func TestRuleForTheTasksThatCount(t *testing.T) {
	benchCases[string]{
		"running buckets":           {func(*bench) {}, fsm.ChildID("p", "one")},
		"the pass has yet to start": {func(b *bench) { b.parent().State = fsm.Pending }, "p"},
		"the pass has yet to end":   {func(b *bench) { b.parent().Unfinished = 0 }, "p"},
		"no pass and no follower":   {func(b *bench) { b.parent().State = fsm.Waiting }, ""},
	}.run(t, "workersOf()", (*bench).startParent, func(b *bench) (ids string) {
		for _, job := range workersOf(b.state, b.parent(), b.clock.Now()) {
			ids += job.ID
		}
		return ids
	})
}

func TestRuleForChangesAsProgress(t *testing.T) {
	job := jobWith(watches, inState(fsm.Waiting))
	job.Watch.Counts.Copied = 1
	if got := committedOf(job, fsm.Health{}, time.Unix(0, assessedAt)); !got.exceeds(committedProgress{}) {
		t.Errorf("committedOf() = %+v, want a change between passes to count", got)
	}
}
