package fsm

import (
	"strings"
	"testing"
)

func TestDrained(t *testing.T) {
	given := func(s *scene) {
		s.drain()
		s.job.Watch.Followers = []string{s.follower().ID}
	}
	call := func(s *scene) bool { return s.Drained(s.job) }
	checkRule(t, given, call, []ruleCase[bool]{
		{"drained", nil, true},
		{"applying a change", func(s *scene) { s.follower().Unfinished = 1 }, false},
		{"uncollected results", func(s *scene) { s.follower().Audit = segmentsNamed("a") }, false},
		{"no cutover", func(s *scene) { s.job.Watch.Cutover = Cutover{} }, false},
		{"already ready", func(s *scene) { s.job.Watch.Cutover.Ready = 220 }, false},
		{"in a pass", func(s *scene) { s.job.State = Running }, false},
		{"a gap", func(s *scene) { s.job.Watch.Gap = &Gap{} }, false},
		{"queued changes", func(s *scene) { s.job.Watch.Batches = []ChangeBatch{{}} }, false},
		{"another job is writing", func(s *scene) { s.other.State = Running }, false},
		{"an unfinished repair", func(s *scene) { s.other.State, s.other.Derived = Paused, &Derived{Job: "j"} }, false},
	})
}

func TestStepCutover(t *testing.T) {
	var c StepCutover
	begin := func(s *scene) { c.Step, s.job.Watch.Cutover = StepStopped, Cutover{} }
	ready := func(s *scene, step CutoverStep) {
		c.Step, s.own.Protected = step, 220
		s.job.Watch.Cutover = Cutover{Stage: CutoverReady, Strict: true, Stopped: 210, Ready: 220, Listens: true}
	}
	given := func(s *scene) {
		s.drain()
		c = StepCutover{Step: StepDrained, At: 300}
	}
	call := func(s *scene) string { return s.cutoverAfter(s.stepCutover(s.job, c)) }
	checkRule(t, given, call, []ruleCase[string]{
		{"begin", func(s *scene) { begin(s) }, "draining"},
		{"begin without events", func(s *scene) { begin(s); s.job.Watch.Feed.State = FeedPolling }, "draining gap"},
		{"begin after another job's writes", func(s *scene) { begin(s); s.job.Watch.Outdated = &Gap{} }, "draining gap"},
		{"begin with min_age", func(s *scene) { begin(s); s.spec(`{"filter":{"min_age":{"nanos":1}}}`) }, "rejected"},
		{"begin when canceled", func(s *scene) { begin(s); s.job.State = Canceled }, "rejected"},
		{"begin twice", func(s *scene) { c.Step = StepStopped }, "unchanged"},
		{"another attempt", func(s *scene) { c.Step, c.Again = StepStopped, true }, "draining gap"},
		{"another attempt when ready", func(s *scene) { ready(s, StepStopped); c.Again = true }, "unchanged"},
		{"no time", func(s *scene) { c.At = 0 }, "rejected"},
		{"drained", nil, "ready protected"},
		{"not drained", func(s *scene) { s.job.Watch.Gap = &Gap{} }, "rejected"},
		{"a migration installs its settings first", func(s *scene) { s.migrate() }, "draining"},
		{"a migration that has not drained", func(s *scene) { s.migrate(); s.job.Watch.Gap = &Gap{} }, "rejected"},
		{"settings are installed", func(s *scene) {
			s.migrate()
			s.job.Watch.Cutover.Installs = true
		}, "ready protected"},
		{"a migration at level 3", func(s *scene) { s.migrate(); s.level = 3 }, "ready protected"},
		{"strict", func(s *scene) { s.migrate(); s.job.Watch.Cutover.Strict = true }, "comparing gap"},
		{"compared", func(s *scene) {
			s.job.Watch.Cutover.Strict, s.job.Watch.Cutover.Stage = true, CutoverComparing
		}, "ready protected"},
		{"changed while comparing", func(s *scene) {
			s.job.Watch.Cutover.Strict, s.job.Watch.Cutover.Stage, s.job.Watch.LastChange = true, CutoverComparing, 250
		}, "comparing gap"},
		{"a gate leaves the decision to its command", func(s *scene) { s.job.Watch.Cutover.Gate = &Gate{} }, "draining"},
		{"switch too early", func(s *scene) { s.migrate(); c.Step = StepSwitched }, "rejected"},
		{"switch", func(s *scene) {
			ready(s, StepSwitched)
			s.job.Watch.Cutover.Strict = false
		}, "comparing gap protected"},
		{"a strict switch awaits the last events", func(s *scene) { ready(s, StepSwitched) }, "comparing protected"},
		{"a strict switch after an edit", func(s *scene) {
			ready(s, StepSwitched)
			s.job.Generation = 1
		}, "comparing gap protected"},
		{"a strict switch without events", func(s *scene) {
			ready(s, StepSwitched)
			s.job.Watch.Feed.State = FeedPolling
		}, "done protected"},
		{"a strict switch after a gap", func(s *scene) {
			ready(s, StepSwitched)
			s.job.Watch.Cutover.Listens, s.job.Watch.Gap = false, &Gap{}
		}, "comparing gap protected"},
		{"the same at level 2", func(s *scene) {
			ready(s, StepSwitched)
			s.job.Watch.Cutover.Listens, s.job.Watch.Gap, s.level = false, &Gap{}, 2
		}, "done gap protected"},
		{"switch twice", func(s *scene) { ready(s, StepSwitched); s.job.Watch.Cutover.Switched = 230 }, "unchanged"},
		{"no last event", func(s *scene) {
			ready(s, StepDrained)
			s.job.Watch.Cutover.Switched = 230
		}, "done protected"},
		{"a last event", func(s *scene) {
			ready(s, StepDrained)
			s.job.Watch.Cutover.Switched, s.job.Watch.Gap = 230, &Gap{}
		}, "rejected"},
		{"not listening", func(s *scene) {
			ready(s, StepDrained)
			s.job.Watch.Cutover.Switched, s.job.Watch.Cutover.Listens = 230, false
		}, "rejected"},
		{"drained when ready", func(s *scene) { ready(s, StepDrained) }, "rejected"},
		{"abort", func(s *scene) { c.Step, s.job.Watch.Cutover.Gate = StepAbort, &Gate{} }, ""},
		{"abort with min_age", func(s *scene) { c.Step = StepAbort; s.spec(`{"filter":{"min_age":{"nanos":1}}}`) }, ""},
		{"abort without events", func(s *scene) { c.Step, s.job.Watch.Feed.State = StepAbort, FeedPolling }, "gap"},
		{"abort when ready", func(s *scene) { ready(s, StepAbort) }, "gap"},
		{"abort after the switch", func(s *scene) {
			ready(s, StepAbort)
			s.job.Watch.Cutover.Switched = 230
		}, "rejected"},
	})
}

func TestCutoverIsStrict(t *testing.T) {
	var strict bool
	given := func(s *scene) {
		s.watch()
		strict = false
	}
	call := func(s *scene) bool {
		s.job.beginCutover(StepCutover{Strict: strict})
		return s.job.Watch.Cutover.Strict
	}
	checkRule(t, given, call, []ruleCase[bool]{
		{"by default", nil, false},
		{"on request", func(s *scene) { strict = true }, true},
		{"with a check", func(s *scene) { s.spec(`{"migration":{"check":true}}`) }, true},
	})
}

func TestStepUnwatched(t *testing.T) {
	const late = `{"buckets":{"late_settings":"` + LateAtCutover + `"}}`
	var c StepCutover
	given := func(s *scene) {
		s.attempt()
		s.job.Bucket, c = &Bucket{Created: true}, StepCutover{Step: StepFinal, At: 300}
	}
	call := func(s *scene) string { return s.cutoverAfter(s.stepCutover(s.job, c)) }
	checkRule(t, given, call, []ruleCase[string]{
		{"final", nil, "done protected completed"},
		{"final at level 3", func(s *scene) { s.level = 3 }, "done protected"},
		{"final at level 2", func(s *scene) { s.level = 2 }, "rejected"},
		{"this attempt", func(s *scene) { c.Attempt = 95 }, "done protected completed"},
		{"another attempt", func(s *scene) { c.Attempt = 94 }, "rejected"},
		{"late settings", func(s *scene) { s.spec(late) }, "done protected completed running"},
		{"late settings after a failure", func(s *scene) {
			s.spec(late)
			s.job.State = Failed
		}, "done protected completed"},
		{"takes over a watched cutover", func(s *scene) {
			s.switched()
			s.job.Watch.Cutover.Stage = CutoverReady
		}, "done protected completed"},
		{"running", func(s *scene) { s.job.State = Running }, "rejected"},
		{"watching", func(s *scene) { s.watch() }, "rejected"},
		{"a child", func(s *scene) { s.adopt() }, "rejected"},
		{"no time", func(s *scene) { c.At = 0 }, "rejected"},
		{"release", func(s *scene) {
			s.switched()
			s.spec(late)
			c.Step, s.job.Attempt.Done = StepRelease, true
		}, "protected"},
		{"release at level 3", func(s *scene) {
			s.switched()
			c.Step, s.level, s.job.State = StepRelease, 3, Paused
		}, ""},
	})
}

func TestInLastPass(t *testing.T) {
	const late = `{"buckets":{"late_settings":"` + LateAtCutover + `"}}`
	call := func(s *scene) bool { return s.job.inLastPass(s.level) }
	checkRule(t, nil, call, []ruleCase[bool]{
		{"a single run", nil, true},
		{"scheduled", func(s *scene) { s.job.Limits.Schedule.Every = 1 }, false},
		{"converged", func(s *scene) { s.job.Limits.Schedule.Every, s.job.Settled = 1, true }, true},
		{"draining", func(s *scene) { s.drain() }, false},
		{"installing", func(s *scene) { s.drain(); s.job.Watch.Cutover.Installs = true }, true},
		{"ready", func(s *scene) {
			s.drain()
			s.job.Watch.Cutover.Stage, s.job.Watch.Cutover.Installs = CutoverReady, true
		}, false},
		{"preparing", func(s *scene) { s.drain(); s.job.Watch.Cutover.Stage = CutoverPreparing }, true},
		{"comparing", func(s *scene) { s.drain(); s.job.Watch.Cutover.Stage = CutoverComparing }, true},
		{"done", func(s *scene) { s.drain(); s.job.Watch.Cutover.Stage = CutoverDone }, true},
		{"the last pass of a migration", func(s *scene) {
			s.spec(late)
			s.switched()
			s.job.Attempt = &Attempt{Pass: 2, Done: true}
		}, true},
		{"a later pass", func(s *scene) { s.spec(late); s.switched() }, false},
		{"a later pass at level 3", func(s *scene) { s.spec(late); s.switched(); s.level = 3 }, true},
		{"an earlier pass at level 3", func(s *scene) { s.spec(late); s.level = 3 }, false},
	})
}

// cutoverAfter describes j after a step that has returned err: its stage, followed by the facts that hold.
func (s *scene) cutoverAfter(err error) string {
	j := s.stored()
	switch {
	case err != nil:
		return "rejected"
	case j == s.job:
		return "unchanged"
	}
	text := string(j.Cutover().Stage)
	add := func(fact string, holds bool) {
		if holds {
			text += " " + fact
		}
	}
	add("gap", j.Watch.Gap != nil)
	add("protected", s.entryOf("j", "to/").Protected != 0)
	add("completed", j.Completed())
	add("running", j.State == Running)
	return strings.TrimSpace(text)
}
