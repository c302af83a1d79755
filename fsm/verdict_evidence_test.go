package fsm

import (
	"fmt"
	"slices"
	"testing"
)

// endPassWith settles the only task of job j with the given counts, and proposes the end of the pass.
func (b *bench) endPassWith(counts Counts) {
	b.tb.Helper()
	var task *Task
	b.m.Read(func(s *State) { task = slices.Collect(s.TasksOf("j"))[0] })
	job := b.job("j")
	b.must(
		AdvanceTask{Task: task.ID, Epoch: b.lease(task.ID), Done: true, Counts: counts},
		FinishPass{Job: "j", Nonce: testNonce, Pass: job.Pass, At: job.Started + 100},
	)
}

func TestPassFollowsARetryThatMissedObjects(t *testing.T) {
	b := running(t)
	b.must(RaiseLevel{Level: 7})
	missed := Counts{Listed: 1, Vanished: 1, RetryMissed: 1}
	b.endPassWith(missed)
	if j := b.job("j"); j.State != Running || j.Pass != 2 || j.Proof != nil {
		t.Fatalf("pass %d is %s with the proof %v, want pass 2 running without one", j.Pass, j.State, j.Proof)
	}
	for range maxRelists {
		b.endPassWith(missed)
	}
	if j := b.job("j"); !j.Rests() || !slices.Equal(j.Verdict().Doubts, []Doubt{DoubtRetryMissed}) {
		t.Errorf("pass %d is %s with %v, want it ended with %s", j.Pass, j.State, j.Verdict().Doubts, DoubtRetryMissed)
	}
}

func TestNoPassFollowsARetryWithFailuresLeft(t *testing.T) {
	b := running(t)
	b.must(RaiseLevel{Level: 7})
	b.endPassWith(Counts{Listed: 2, Vanished: 1, Failed: 1, RetryMissed: 1})
	if j := b.job("j"); j.State != Failed || j.Pass != 1 {
		t.Errorf("pass %d is %s, want pass 1 failed", j.Pass, j.State)
	}
}

func TestCheckThatComparedNothing(t *testing.T) {
	given := func(s *scene) { s.job.Type, s.job.Counts = TypeVerify, Counts{Listed: 1, Filtered: 1} }
	call := func(s *scene) string { return fmt.Sprint(s.job.Verdict().Doubts) }
	checkRule(t, given, call, []ruleCase[string]{
		{"all filtered", nil, "[nothing_compared]"},
		{"an empty source", func(s *scene) { s.job.Counts = Counts{} }, "[nothing_compared]"},
		{"a directory", func(s *scene) { s.job.Places = &Places{Destination: []byte(`{"inode":5}`)} }, "[nothing_compared]"},
		{"no directory", func(s *scene) { s.job.Places = &Places{Destination: []byte(`{"missing":1}`)} }, "[no_destination]"},
		{"one compared", func(s *scene) { s.job.Counts.Skipped = 1 }, "[]"},
		{"only extras", func(s *scene) { s.job.Counts.Extra = 1 }, "[differences]"},
		{"one bucket of many", func(s *scene) { s.job.Parent = "p" }, "[]"},
		{"a migration's", func(s *scene) { s.job.ID, s.job.Derived = CheckID("m"), &Derived{Job: "m"} }, "[]"},
		{"a local migration's", func(s *scene) { s.spec(`{"migration":{"allow_empty":true}}`) }, "[]"},
		{"derived by a user", func(s *scene) { s.job.Derived = &Derived{Job: "m"} }, "[nothing_compared]"},
		{"a copy", func(s *scene) { s.job.Type = TypeCopy }, "[]"},
	})
}

func TestFiltersMayBeMistyped(t *testing.T) {
	given := func(s *scene) { s.migrate(); s.job.Counts, s.job.Totals = Counts{Listed: 2, Filtered: 2}, &Totals{} }
	call := func(s *scene) bool { return s.job.FiltersMayBeMistyped() }
	checkRule(t, given, call, []ruleCase[bool]{
		{"all filtered", nil, true},
		{"watching", func(s *scene) { s.watch() }, true},
		{"running", func(s *scene) { s.job.State = Running }, false},
		{"an empty source", func(s *scene) { s.job.Counts = Counts{} }, false},
		{"one was there", func(s *scene) { s.job.Counts.Skipped = 1 }, false},
		{"a conflict", func(s *scene) { s.job.Counts.Conflicts = 1 }, false},
		{"had changes", func(s *scene) { s.job.Totals.ByChanges.Copied = 1 }, false},
		{"after the switch", func(s *scene) { s.job.FollowsSwitch = true }, false},
		{"accepted", func(s *scene) { s.spec(`{"migration":{"allow_empty":true}}`) }, false},
		{"one bucket of many", func(s *scene) { s.job.Parent = "p" }, false},
		{"a copy", func(s *scene) { s.spec(`{}`) }, false},
	})
}

func TestCheckDecidesAboutSkippedObjects(t *testing.T) {
	given := func(s *scene) {
		s.spec(`{"compare":"missing"}`)
		s.job.Counts, s.job.Check = Counts{Skipped: 1, Kept: 1}, &Check{Attempt: 1, Pass: s.job.Pass, Passed: true}
	}
	call := func(s *scene) string { return fmt.Sprint(s.job.Verdict().Doubts) }
	checkRule(t, given, call, []ruleCase[string]{
		{"passed", nil, "[]"},
		{"before the pass", func(s *scene) { s.job.Check.Pass-- }, "[kept_by_option not_compared]"},
		{"a user's, which may compare less", func(s *scene) { s.job.Check.Attempt = 0 }, "[kept_by_option not_compared]"},
		{"failed", func(s *scene) { s.job.Check.Passed = false }, "[kept_by_option not_compared check_failed]"},
	})
}

func TestNotesKnowTheLossesOfEarlierPasses(t *testing.T) {
	j := &Job{Type: TypeCopy, Counts: Counts{Lossy: 1}, Lost: map[string]int64{"tag": 3, "owner": 2}}
	if got, want := j.Notes(), []Note{{DoubtLossy, 3}}; !slices.Equal(got, want) {
		t.Errorf("Notes() = %v, want %v", got, want)
	}
}
