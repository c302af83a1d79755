package fsm

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
)

// trial makes o a job that has copied a directory of j, which deletes.
func (s *scene) trial() {
	s.job.Limits.Delete.Apply, s.job.Guard = true, &Guard{}
	s.record.At, s.record.Writers, s.entry.Source = onS3("to/a/"), s.record.Writers[1:], onS3("from/a/")
}

func TestAwaitsPauseAndSwitch(t *testing.T) {
	given := func(s *scene) { s.migrate() }
	call := func(s *scene) [2]bool { return [2]bool{s.job.AwaitsPause(), s.job.AwaitsSwitch()} }
	checkRule(t, given, call, []ruleCase[[2]bool]{
		{"a migration", nil, [2]bool{true, true}},
		{"late settings", func(s *scene) {
			s.spec(`{"buckets":{"late_settings":"` + LateAtCutover + `"}}`)
		}, [2]bool{true, true}},
		{"a copy", func(s *scene) { s.spec(`{}`) }, [2]bool{}},
		{"its check", func(s *scene) { s.job.Type = TypeVerify }, [2]bool{}},
		{"draining", func(s *scene) { s.drain() }, [2]bool{false, true}},
		{"ready", func(s *scene) { s.drain(); s.job.Watch.Cutover.Ready = 220 }, [2]bool{}},
		{"the attempt of a later wave", func(s *scene) { s.switched(); s.attempt() }, [2]bool{false, true}},
	})
}

func TestAttemptIsOpenAndCompleted(t *testing.T) {
	open, completed, neither := [2]bool{true, false}, [2]bool{false, true}, [2]bool{}
	given := func(s *scene) { s.attempt() }
	call := func(s *scene) [2]bool { return [2]bool{s.job.OpenAttempt() != nil, s.job.Completed()} }
	checkRule(t, given, call, []ruleCase[[2]bool]{
		{"begun", nil, open},
		{"none", func(s *scene) { s.job.Attempt = nil }, neither},
		{"done", func(s *scene) { s.job.Attempt.Done = true }, completed},
		{"a later pass", func(s *scene) { s.job.Attempt.Done, s.job.Pass = true, 3 }, neither},
		{"canceled", func(s *scene) { s.job.State = Canceled }, neither},
		{"watching was turned on", func(s *scene) { s.watch() }, neither},
		{"a cutover", func(s *scene) { s.drain(); s.job.Attempt.Watched = true }, open},
		{"an aborted cutover", func(s *scene) { s.watch(); s.job.Attempt.Watched = true }, neither},
		{"a ready cutover", func(s *scene) {
			s.drain()
			s.job.Attempt.Watched, s.job.Watch.Cutover.Ready = true, 220
		}, neither},
	})
}

func TestCheckHasFailedAndIsDue(t *testing.T) {
	failed, due, neither := [2]bool{true, false}, [2]bool{false, true}, [2]bool{}
	given := func(s *scene) {
		s.spec(`{"migration":{"check":true}}`)
		s.attempt()
		s.job.Check = &Check{Attempt: 95, Pass: 2}
	}
	call := func(s *scene) [2]bool {
		return [2]bool{s.job.FailedCheck() != nil, s.job.Attempt != nil && s.job.awaitsCheck(s.job.Attempt)}
	}
	checkRule(t, given, call, []ruleCase[[2]bool]{
		{"failed", nil, failed},
		{"failed before another pass", func(s *scene) { s.job.Pass = 3 }, failed},
		{"passed", func(s *scene) { s.job.Check.Passed = true }, neither},
		{"passed before another pass", func(s *scene) { s.job.Check.Passed, s.job.Pass = true, 3 }, due},
		{"of another attempt", func(s *scene) { s.job.Check.Attempt = 1 }, due},
		{"none yet", func(s *scene) { s.job.Check = nil }, due},
		{"none wanted", func(s *scene) { s.migrate(); s.job.Check = nil }, neither},
		{"behind a gate", func(s *scene) { s.drain(); s.job.Check, s.job.Watch.Cutover.Gate = nil, &Gate{} }, neither},
		{"without an attempt", func(s *scene) { s.job.Attempt = nil }, failed},
		{"without an attempt, and a pass since", func(s *scene) { s.job.Attempt, s.job.Pass = nil, 3 }, neither},
		{"without an attempt, and watching", func(s *scene) { s.watch(); s.job.Attempt = nil }, neither},
	})
}

func TestAgeLimits(t *testing.T) {
	given := func(s *scene) { s.spec(`{"filter":{"min_age":{},"since":1}}`) }
	call := func(s *scene) string { return strings.Join(s.job.AgeLimits(), " ") }
	checkRule(t, given, call, []ruleCase[string]{
		{"nothing left out", nil, ""},
		{"an undeleted object", func(s *scene) { s.job.Counts.Extra = 1 }, "min_age since"},
		{"a filtered object", func(s *scene) { s.job.Counts.Filtered = 1 }, "min_age"},
		{"only a conflict", func(s *scene) { s.job.Counts.Filtered, s.job.Counts.Conflicts = 1, 1 }, ""},
		{"watching", func(s *scene) { s.watch() }, ""},
		{"a filtered change", func(s *scene) { s.watch(); s.job.Watch.Counts.Filtered = 1 }, "min_age"},
	})
}

func TestStepAttempt(t *testing.T) {
	type result struct {
		err                                   error
		began, attempted, protected, switched int64
	}
	var c StepCutover
	given := func(s *scene) {
		s.attempt()
		s.own.Attempted, c = 95, StepCutover{Step: StepStopped, At: 300}
	}
	call := func(s *scene) result {
		err := s.stepCutover(s.job, c)
		if err != nil {
			return result{err: sentinel(err)}
		}
		j, w := s.stored(), s.entryOf("j", "to/")
		return result{nil, cmp.Or(j.Attempt, &Attempt{}).Began, w.Attempted, w.Protected, j.Cutover().Switched}
	}
	checkRule(t, given, call, []ruleCase[result]{
		{"begin", func(s *scene) { s.job.Attempt, s.own.Attempted = nil, 0 }, result{began: 300, attempted: 300}},
		{"join", nil, result{began: 95, attempted: 95}},
		{"again", func(s *scene) { c.Again = true }, result{began: 300, attempted: 95}},
		{"after a switch", func(s *scene) {
			s.switched()
			s.job.Attempt, s.own.Attempted = nil, 0
		}, result{began: 300, protected: 220}},
		{"after a wave", func(s *scene) {
			s.switched()
			s.job.Attempt, s.own.Attempted, s.own.Only = nil, 0, pathsOf("a/")
		}, result{began: 300, attempted: 300, protected: 220}},
		{"a verify job", func(s *scene) { s.job.Type = TypeVerify }, result{err: ErrJobState}},
		{"canceled", func(s *scene) { s.job.State = Canceled }, result{err: ErrJobState}},
		{"no time", func(s *scene) { c.At = 0 }, result{err: ErrInvalid}},
		{"level 3", func(s *scene) { s.level = 3 }, result{err: ErrJobState}},
		{"postpone", func(s *scene) { c.Step = StepPostpone }, result{attempted: 95}},
		{"postpone too late", func(s *scene) {
			c.Step, s.job.Attempt.Done = StepPostpone, true
		}, result{began: 95, attempted: 95}},
		{"abort", func(s *scene) { c.Step = StepAbort }, result{}},
		{"abort after postponing", func(s *scene) { c.Step, s.job.Attempt = StepAbort, nil }, result{}},
		{"abort a later attempt", func(s *scene) { s.switched(); c.Step = StepAbort }, result{protected: 220}},
		{"abort when ready", func(s *scene) { s.switched(); c.Step, s.job.Attempt = StepAbort, nil }, result{}},
		{"abort after the switch", func(s *scene) {
			s.switched()
			c.Step, s.job.Attempt, s.job.Watch.Cutover.Switched = StepAbort, nil, 230
		}, result{err: ErrJobState}},
		{"switch", func(s *scene) {
			s.switched()
			c.Step, s.job.Attempt = StepSwitched, nil
		}, result{attempted: 95, protected: 220, switched: 300}},
		{"switch during an attempt", func(s *scene) { s.switched(); c.Step = StepSwitched }, result{err: ErrJobState}},
		{"switch too early", func(s *scene) { c.Step, s.job.Attempt = StepSwitched, nil }, result{err: ErrJobState}},
	})
}

func TestFirstPassOfAWatchedAttempt(t *testing.T) {
	var again bool
	given := func(s *scene) {
		s.drain()
		again = false
	}
	call := func(s *scene) uint64 {
		s.beginWatchedAttempt(s.job, StepCutover{Again: again, At: 300})
		return cmp.Or(s.job.Attempt, &Attempt{}).Pass
	}
	checkRule(t, given, call, []ruleCase[uint64]{
		{"no obstacle", nil, 0},
		{"no proof", func(s *scene) { s.job.Proof = nil }, 0},
		{"again", func(s *scene) { again = true }, 3},
		{"level 3", func(s *scene) { again, s.level = true, 3 }, 0},
		{"a trial hindered the pass", func(s *scene) { s.job.Proof.Trial = &Trial{} }, 3},
		{"a trial hindered a change", func(s *scene) { s.trial(); s.job.Watch.Counts.Extra = 1 }, 3},
		{"a harmless trial", func(s *scene) { s.trial() }, 0},
		{"extra objects without a trial", func(s *scene) { s.job.Watch.Counts.Extra = 1 }, 0},
	})
}

func TestTrials(t *testing.T) {
	given := func(s *scene) {
		s.trial()
		s.job.Counts.Extra = 1
	}
	call := func(s *scene) int { return len(s.Trials(s.job, true)) }
	checkRule(t, given, call, []ruleCase[int]{
		{"ended", nil, 1},
		{"expired", func(s *scene) { s.entry.Left, s.entry.Job = 1, "gone" }, 1},
		{"running", func(s *scene) { s.other.State = Running }, 0},
		{"scheduled", func(s *scene) { s.other.NextAt = 1 }, 0},
		{"the job's own child", func(s *scene) { s.entry.Job = ChildID("j", "b") }, 0},
		{"disowned", func(s *scene) { s.entry.Disowned = true }, 0},
		{"a move", func(s *scene) { s.entry.Moves = true }, 0},
		{"a finished wave", func(s *scene) { s.entry.Protected = 1 }, 0},
		{"another source", func(s *scene) { s.entry.Source = onS3("x/") }, 0},
		{"the same ends", func(s *scene) { s.job.Ends = endsAt("from/a/", "to/a/") }, 0},
		{"nothing was left", func(s *scene) { s.job.Counts.Deleted = 1 }, 0},
		{"the job does not delete", func(s *scene) { s.job.Limits.Delete.Apply = false }, 0},
		{"the job has no guard", func(s *scene) { s.job.Guard = nil }, 0},
		{"the job is not located", func(s *scene) { s.job.Ends = nil }, 0},
	})
}

func TestRecordCheck(t *testing.T) {
	given := func(s *scene) { s.attempt() }
	call := func(s *scene) string {
		if s.recordCheck(s.job, RecordCheck{Check: Check{Attempt: 95}}) != nil {
			return "rejected"
		}
		return fmt.Sprint("repeated: ", s.stored().Check.Repeated)
	}
	checkRule(t, given, call, []ruleCase[string]{
		{"the first", nil, "repeated: false"},
		{"after a success", func(s *scene) { s.job.Check = &Check{Passed: true} }, "repeated: false"},
		{"after a failed attempt", func(s *scene) { s.job.Check = &Check{} }, "repeated: true"},
		{"a failure in this attempt stays", func(s *scene) { s.job.Check = &Check{Attempt: 95} }, "rejected"},
		{"another attempt", func(s *scene) { s.job.Attempt.Began = 96 }, "rejected"},
		{"no attempt", func(s *scene) { s.job.Attempt = nil }, "rejected"},
	})
}

func TestUserCheckIsRecorded(t *testing.T) {
	given := func(s *scene) {
		s.other.Type, s.other.Derived, s.other.Started = TypeVerify, &Derived{Job: "j"}, 200
		s.other.Classes = map[string]int64{"missing": 1}
	}
	call := func(s *scene) bool {
		s.noteDerivedCheck(s.other)
		return s.stored().Check != nil
	}
	checkRule(t, given, call, []ruleCase[bool]{
		{"a missing object", nil, true},
		{"only an extra object", func(s *scene) { s.other.Classes, s.other.Counts.Extra = nil, 1 }, false},
		{"not derived", func(s *scene) { s.other.Derived = nil }, false},
		{"the job was edited", func(s *scene) { s.job.Generation = 1 }, false},
		{"the job is running", func(s *scene) { s.job.State = Running }, false},
		{"the job was running", func(s *scene) { s.job.Finished = 201 }, false},
		{"watching", func(s *scene) { s.watch() }, false},
		{"in an attempt", func(s *scene) { s.attempt() }, false},
		{"after the switch", func(s *scene) { s.switched() }, false},
		{"level 3", func(s *scene) { s.level = 3 }, false},
	})
}

func TestUserCheckClearsAFailure(t *testing.T) {
	given := func(s *scene) {
		s.other.Type, s.other.Derived, s.other.Started, s.job.Check = TypeVerify, &Derived{Job: "j"}, 200, &Check{Pass: 2}
	}
	call := func(s *scene) bool {
		s.noteDerivedCheck(s.other)
		return s.stored().Check == nil
	}
	checkRule(t, given, call, []ruleCase[bool]{
		{"as strict", nil, true},
		{"less strict", func(s *scene) { s.job.Check.Verify = "reread" }, false},
		{"failed", func(s *scene) { s.other.State = Failed }, false},
		{"a repair", func(s *scene) { s.other.Type = TypeCopy }, false},
		{"the check of an attempt", func(s *scene) { s.job.Check.Attempt = 95 }, false},
	})
}

func TestStricterThanSize(t *testing.T) {
	call := func(s *scene) bool { return s.job.Check.StricterThan("size") }
	checkRule(t, nil, call, []ruleCase[bool]{
		{"no check", nil, false},
		{"failed", func(s *scene) { s.job.Check = &Check{} }, true},
		{"passed", func(s *scene) { s.job.Check = &Check{Passed: true} }, false},
	})
}
