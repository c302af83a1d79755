package fsm

import "testing"

func TestUpgradeFindsJobsThatLackKeys(t *testing.T) {
	given := func(s *scene) {
		s.level, s.job.Ledger = 5, &Ledger{Unmerged: []PassRecords{{Pass: 1}}}
	}
	call := func(s *scene) bool { return s.raiseLevel(RaiseLevel{Level: 6}) == nil && s.stored().LacksKeys }
	checkRule(t, given, call, []ruleCase[bool]{
		{"both passes have records", nil, false},
		{"one pass", func(s *scene) { s.job.Pass, s.job.Ledger = 1, nil }, false},
		{"no pass", func(s *scene) { s.job.Pass, s.job.Ledger = 0, nil }, false},
		{"the first pass left no ledger", func(s *scene) { s.job.Ledger = nil }, true},
		{"three passes", func(s *scene) { s.job.Pass = 3 }, true},
		{"only changes", func(s *scene) { s.job.Ledger.Unmerged[0].Changes = true }, true},
		{"redone", func(s *scene) { s.job.Incarnation = 1 }, true},
		{"restored", func(s *scene) { s.job.RestoredPass = 3 }, true},
		{"it has followed changes", func(s *scene) { s.job.Totals = &Totals{ByChanges: Work{Copied: 1}} }, true},
	})
}

func TestNextPassNotesDroppedKeys(t *testing.T) {
	given := func(s *scene) {
		s.job.Counts.Skipped, s.job.Audit = 1, segmentsNamed("a")
		s.job.Ledger = &Ledger{Joined: true, Repeats: true, Unmerged: make([]PassRecords, MergeAfter)}
	}
	unread := func(s *scene) { s.job.Ledger.Unread = true }
	call := func(s *scene) bool { return s.redone(s.job, 300).LacksKeys }
	checkRule(t, given, call, []ruleCase[bool]{
		{"the pass repeats all keys", nil, false},
		{"a segment is lost", unread, true},
		{"the same at level 5", func(s *scene) { unread(s); s.level = 5 }, false},
		{"it may still return", func(s *scene) { unread(s); s.job.Ledger.Unmerged = nil }, false},
		{"a full ledger", func(s *scene) {
			s.job.TasksLost, s.job.Ledger.Unmerged = 1, make([]PassRecords, maxUnmerged)
		}, true},
		{"it cannot list its destination", func(s *scene) { s.job.Ends.WriteOnly = true }, true},
		{"it lacked keys before", func(s *scene) { s.job.LacksKeys = true }, true},
	})
}

func TestEditNotesADroppedLedger(t *testing.T) {
	given := func(s *scene) {
		s.spec(`{"destination":{"url":"s3://to/a/?region=r"}}`)
		s.job.Ledger = &Ledger{}
	}
	call := func(s *scene) bool {
		edited := &Job{Spec: []byte(`{"destination":{"url":"s3://to/a/"}}`)}
		s.noteDroppedLedger(s.job, edited)
		return edited.LacksKeys
	}
	checkRule(t, given, call, []ruleCase[bool]{
		{"another source", nil, true},
		{"a part of the destination", func(s *scene) { s.spec(`{"destination":{"url":"s3://to/"}}`) }, true},
		{"another destination", func(s *scene) { s.spec(`{"destination":{"url":"s3://to/b/"}}`) }, false},
		{"no ledger", func(s *scene) { s.job.Ledger = nil }, false},
		{"level 5", func(s *scene) { s.level = 5 }, false},
	})
}

func TestRestoredJobMayLackKeys(t *testing.T) {
	call := func(s *scene) bool {
		s.distrustDestination(s.job, 300)
		return s.job.LacksKeys
	}
	checkRule(t, func(s *scene) { s.job.NextAt = 400 }, call, []ruleCase[bool]{
		{"it has a schedule", nil, true},
		{"it had ended", func(s *scene) { s.job.NextAt = 0 }, false},
		{"level 5", func(s *scene) { s.level = 5 }, false},
	})
}

func TestDroppedChangesMayHaveKeys(t *testing.T) {
	given := func(s *scene) {
		s.follow()
		s.job.ChangeRecords, s.follower().Audit = make([]Segment, MaxChangeRecords), segmentsNamed("f")
	}
	call := func(s *scene) bool {
		c := CollectChanges{Count: 1, First: s.follower().Audit[0].Name, At: 300}
		return s.collectChanges(s.follower(), c) == nil && s.stored().LacksKeys
	}
	checkRule(t, given, call, []ruleCase[bool]{
		{"too many", nil, true},
		{"all are kept", func(s *scene) { s.job.ChangeRecords = nil }, false},
		{"level 5", func(s *scene) { s.level = 5 }, false},
	})
}
