package scheduler

import (
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

func TestRuleForBucketFaults(t *testing.T) {
	for code, want := range map[fsm.CauseCode]bool{
		"outage": true, "failed": true, "": false, "unknown": false, "preflight": false, "bucket_setup": false, "busy": false,
	} {
		if got := isBucketFault(code); got != want {
			t.Errorf("isBucketFault(%q) = %v, want %v", code, got, want)
		}
	}
}

func TestOpeningABucketIsAFaultOnlyWithAnError(t *testing.T) {
	for _, code := range []fsm.CauseCode{fsm.CausePreflight, fsm.CauseBucketSetup} {
		for detail, want := range map[string]bool{"": false, "HTTP 503": true} {
			if got := failsToOpen(fsm.Cause{Code: code, Detail: detail}); got != want {
				t.Errorf("failsToOpen(%s with the detail %q) = %v, want %v", code, detail, got, want)
			}
		}
	}
}

func TestRuleForTheTimeOfAStuckBucket(t *testing.T) {
	var memo *bucketMemo
	var parentWorks bool
	observe := func(b *bench) time.Duration {
		b.clock.now += time.Minute
		b.health.observeBucket(b.state, b.job(), memo, parentWorks, b.clock.Now())
		return time.Duration(memo.wait.Stuck)
	}
	benchCases[time.Duration]{
		"the fault lasts":         {func(*bench) {}, 2 * time.Minute},
		"the parent is stuck too": {func(*bench) { parentWorks = false }, time.Minute},
		"the fault has ended":     {func(b *bench) { b.a.outages = nil }, time.Minute},
		"committed progress":      {func(b *bench) { b.job().Counts.Copied++ }, 0},
		"uncommitted progress":    {func(b *bench) { b.poll(protocol.RunningTask{Moved: 1}) }, 0},
	}.run(t, "the time stuck", func(b *bench) {
		b.job().Child, b.a.outages = &fsm.Child{}, outageOfJob("j")
		memo, parentWorks = b.health.newBucketMemo(b.job(), nil, b.clock.Now()), true
		observe(b)
		observe(b)
	}, observe)
}

func TestRuleForStuckBuckets(t *testing.T) {
	var record fsm.Health
	reported := func(bucket string) {
		record.BucketWait = &fsm.Wait{Stuck: int64(DefaultStalled), Cause: fsm.Cause{Code: "backoff", Buckets: []string{bucket}}}
	}
	fail := func(b *bench, class string) {
		b.apply(fsm.PauseJob{Job: b.child().ID, Nonce: b.child().Nonce, Class: "transient"})
		b.child().Class = class
	}
	benchCases[string]{
		"an outage":                     {func(*bench) {}, "outage [one]"},
		"no fault":                      {func(b *bench) { b.a.outages = nil }, ""},
		"the parent is stuck too":       {func(b *bench) { b.health.memos["p"].lasting = true }, ""},
		"the pass has ended":            {func(b *bench) { b.parent().State = fsm.Failed }, ""},
		"reported by an earlier leader": {func(b *bench) { reported("one"); b.a.outages = nil }, "backoff [one]"},
		"reported with another cause":   {func(*bench) { reported("one") }, "backoff [one]"},
		"another bucket was reported":   {func(*bench) { reported("other") }, "outage [one]"},
		"failed as a whole":             {func(b *bench) { fail(b, "transient") }, "failed [one]"},
		"a task was given up":           {func(b *bench) { fail(b, ""); b.child().TasksLost = 1 }, "failed [one]"},
		"single objects failed":         {func(b *bench) { fail(b, "") }, ""},
		"they failed after the report":  {func(b *bench) { reported("one"); fail(b, "") }, "backoff [one]"},
	}.run(t, "observeBuckets()", func(b *bench) {
		b.startParent()
		record, b.health.memos["p"] = fsm.Health{}, &healthMemo{}
	}, func(b *bench) string {
		var wait *fsm.Wait
		for range 3 { // The first round finds the bucket, and the second its fault.
			b.clock.now += DefaultStalled
			wait = b.health.observeBuckets(b.state, b.parent(), record, b.clock.Now())
		}
		if wait == nil {
			return ""
		}
		return fmt.Sprintf("%s %v", wait.Cause.Code, wait.Cause.Buckets)
	})
}
