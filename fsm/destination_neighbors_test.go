package fsm

import (
	"fmt"
	"testing"
)

// share makes j a sync, and gives it and o the records of a pass.
func (s *scene) share() {
	s.job.Limits.Delete.Apply, s.job.Guard = true, &Guard{Shared: Spans{{Job: "o"}}}
	s.job.Ledger = &Ledger{Unmerged: []PassRecords{{Audit: segmentsNamed("j")}}}
	s.other.Ledger, s.other.Audit = &Ledger{Unmerged: []PassRecords{{Audit: segmentsNamed("l")}}}, segmentsNamed("a")
}

func describeSharing(s *scene) string {
	sharing := s.SharingFor(s.stored())
	if sharing == nil {
		return "none"
	}
	text := "own"
	for _, f := range sharing.Own {
		text += " " + namesOf(f.Records)
	}
	for _, n := range sharing.Neighbors {
		text += fmt.Sprintf(", other %s%s complete %t", n.Copies.Prefix, namesOf(n.Copies.Records), n.Complete)
	}
	return text
}

func TestSharingFor(t *testing.T) {
	const finished, unfinished = "own j, other la complete true", "own j, other la complete false"
	state := func(state JobState) func(*scene) { return func(s *scene) { s.other.State = state } }
	expire := func(s *scene) {
		s.leave(s.other, false)
		delete(s.jobs, "o")
	}
	checkRule(t, (*scene).share, describeSharing, []ruleCase[string]{
		{"succeeded", nil, finished},
		{"between scheduled passes", state(Waiting), finished},
		{"running", state(Running), unfinished},
		{"paused", state(Paused), unfinished},
		{"failed", state(Failed), unfinished},
		{"canceled", state(Canceled), unfinished},
		{"restarted", state(Pending), unfinished},
		{"watching", func(s *scene) {
			s.other.State, s.other.Limits.Watch.Source, s.other.Watch = Waiting, WatchAuto, &Watch{}
		}, unfinished},
		{"it was a move", func(s *scene) { s.entry.Moves = true }, unfinished},
		{"its records lack keys", func(s *scene) { s.other.LacksKeys = true }, unfinished},
		{"expired", expire, finished},
		{"expired after a failure", func(s *scene) { s.other.State = Failed; expire(s) }, "own j, other  complete false"},
		{"removed", func(s *scene) { s.leave(s.other, true) }, "none"},
		{"an earlier ID of the sync", func(s *scene) { s.entry.Source = s.own.Source }, "own j la"},
		{"a job that does not delete", func(s *scene) { s.job.Limits.Delete.Apply = false }, "none"},
		{"a job that plans deletions", func(s *scene) {
			s.job.Limits.Delete.Apply = false
			s.spec(`{"delete":{"mode":"plan"}}`)
		}, finished},
		{"a watching sync", func(s *scene) {
			s.job.Audit, s.job.ChangeRecords, s.follower().Audit = segmentsNamed("p"), segmentsNamed("c"), segmentsNamed("f")
		}, "own jpcf, other la complete true"},
		{"level 5", func(s *scene) { s.level = 5 }, "none"},
	})
}

func TestExpiredJobKeepsItsRecordsOnlyForANeighbor(t *testing.T) {
	call := func(s *scene) string {
		s.leave(s.other, false)
		return namesOf(s.destinations.segments())
	}
	checkRule(t, (*scene).share, call, []ruleCase[string]{
		{"a neighbor", nil, "la"},
		{"alone", func(s *scene) { s.record.Writers = s.record.Writers[1:] }, ""},
		{"level 5", func(s *scene) { s.level = 5 }, ""},
	})
}

func TestLedgerStartsWithEqualObjects(t *testing.T) {
	given := func(s *scene) {
		s.job.Counts.Skipped, s.job.Audit, s.job.Guard = 1, segmentsNamed("a"), &Guard{Shared: Spans{{Job: "o"}}}
	}
	call := func(s *scene) bool { return s.NextLedger(s.job) != nil }
	checkRule(t, given, call, []ruleCase[bool]{
		{"a neighbor", nil, true},
		{"a neighbor may come later", func(s *scene) { s.job.Guard = nil }, true},
		{"level 5", func(s *scene) { s.level = 5 }, false},
	})
}

func TestNeighborsPassRevokesDeletions(t *testing.T) {
	for level, want := range map[int]int{5: 1, 6: 0} {
		b := newBench(t)
		b.must(RaiseLevel{Level: level}, submit("once"), submitDeleting("sync"))
		b.copyPass("once", endsAt("extra/", "to/"), Counts{})
		b.copyPass("sync", endsAt("site/", "to/"), Counts{Listed: 9, Skipped: 9, Held: 10, Extra: 1, ToDelete: 1})
		b.lease(b.m.state.LastTask())
		b.must(StartPass{Job: "once", Nonce: testNonce, Pass: 2, At: b.now(), Ends: endsAt("extra/", "to/")})
		if got := b.m.state.TaskCounts("sync").Leased; int(got) != want {
			t.Errorf("level %d: the sync has %d leases after the other job has started, want %d", level, got, want)
		}
	}
}

func TestContestedChangeLastsUntilALaterPass(t *testing.T) {
	s := newScene()
	s.follow()
	s.follower().Counts.Contested = 1
	if err := s.collectChanges(s.follower(), CollectChanges{At: 300}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ started, want int64 }{{250, 1}, {350, 0}} {
		job := s.stored()
		job.State, job.Started = Succeeded, c.started
		s.recordProof(job)
		if got := job.Contested(); got != c.want {
			t.Errorf("Contested() = %d after a pass from time %d, want %d", got, c.started, c.want)
		}
	}
}

func TestFirstLedgerOfLevel6KeepsEarlierRecords(t *testing.T) {
	given := func(s *scene) {
		s.share()
		s.job.Ledger.Joined, s.job.Counts.Skipped, s.job.Audit = true, 1, segmentsNamed("a")
	}
	call := func(s *scene) string { return namesOf(s.NextLedger(s.job).Segments()) }
	checkRule(t, given, call, []ruleCase[string]{
		{"after the upgrade", nil, "ja"},
		{"a pass later", func(s *scene) { s.job.Ledger = s.NextLedger(s.job) }, "a"},
		{"a neighbor may come later", func(s *scene) { s.job.Guard = nil }, "ja"},
		{"level 5", func(s *scene) { s.level = 5 }, "a"},
	})
}

func TestContenderOfAnAdvance(t *testing.T) {
	call := func(s *scene) string {
		s.noteContender(s.follower(), &AdvanceTask{Counts: Counts{Contested: 1}})
		if c := s.stored().Contender; c != nil {
			return c.Job + " " + string(c.Cause)
		}
		return ""
	}
	checkRule(t, (*scene).share, call, []ruleCase[string]{
		{"finished", nil, ""},
		{"failed", func(s *scene) { s.other.State = Failed }, "o unfinished"},
		{"finishing would not help", func(s *scene) { s.other.State, s.other.LacksKeys = Running, true }, "o lacks_keys"},
		{"watching", func(s *scene) {
			s.other.State, s.other.Limits.Watch.Source, s.other.Watch = Waiting, WatchAuto, &Watch{}
		}, "o watching"},
		{"expired", func(s *scene) { s.entry.Left = 9 }, "o expired"},
		{"removed", func(s *scene) { s.entry.Left, s.entry.Disowned = 9, true }, ""},
	})
}
