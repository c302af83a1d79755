package fsm

import (
	"slices"
	"testing"
)

func TestNextLedger(t *testing.T) {
	given := func(s *scene) {
		s.job.Counts.Skipped, s.job.Audit = 1, segmentsNamed("n")
		s.job.Ledger = &Ledger{Joined: true, Repeats: true, Unmerged: []PassRecords{{Audit: segmentsNamed("o")}}}
	}
	firstAtLevel5 := func(s *scene) { s.job.Ledger, s.level = nil, 5 }
	call := func(s *scene) string { return namesOf(s.NextLedger(s.job).Segments()) }
	checkRule(t, given, call, []ruleCase[string]{
		{"a whole pass replaces it", nil, "n"},
		{"interrupted", func(s *scene) { s.job.State = Canceled }, "on"},
		{"not joined", func(s *scene) { s.job.Ledger.Joined = false }, "on"},
		{"a lost segment", func(s *scene) { s.job.Ledger.Unread = true }, "on"},
		{"a misleading listing", func(s *scene) { s.job.Unordered.Misled = true }, "on"},
		{"a lost range", func(s *scene) { s.job.TasksLost = 1 }, "on"},
		{"a list of keys", func(s *scene) { s.spec(`{"filter":{"keys_from":"l"}}`) }, "on"},
		{"an empty source", func(s *scene) { s.job.Counts = Counts{Vanished: 1} }, "o"},
		{"no records", func(s *scene) { s.job.Audit = nil }, "o"},
		{"a merged ledger", func(s *scene) { s.job.Ledger = &Ledger{Merged: segment('m', 1)} }, "mn"},
		{"the first pass only skipped", firstAtLevel5, ""},
		{"the same at level 6", func(s *scene) { s.job.Ledger = nil }, "n"},
		{"it copied", func(s *scene) { firstAtLevel5(s); s.job.Counts.Copied = 1 }, "n"},
		{"it moved", func(s *scene) { firstAtLevel5(s); s.job.Counts.Moved = 1 }, "n"},
		{"it found losses", func(s *scene) { firstAtLevel5(s); s.job.Lost = map[string]int64{"tag": 1} }, "n"},
		{"it recorded MD5s", func(s *scene) { firstAtLevel5(s); s.spec(`{"record_md5":true}`) }, "n"},
		{"MD5s at level 3", func(s *scene) { s.job.Ledger, s.level = nil, 3; s.spec(`{"record_md5":true}`) }, ""},
		{"MD5s of a move", func(s *scene) {
			firstAtLevel5(s)
			s.spec(`{"record_md5":true,"move":{"enabled":true}}`)
		}, ""},
		{"a check will follow", func(s *scene) { firstAtLevel5(s); s.spec(`{"migration":{"check":true}}`) }, "n"},
		{"a large pass", func(s *scene) { s.job.Audit[0].Lines = maxLedgerLines + 1 }, "n"},
		{"many large passes", func(s *scene) {
			s.job.Ledger = &Ledger{Unmerged: slices.Repeat(s.job.Ledger.Unmerged, 5)}
			s.job.Audit[0].Lines = maxLedgerLines
		}, "ooon"},
	})
}

func TestCheckBorrowsTheLedger(t *testing.T) {
	given := func(s *scene) {
		s.job.Counts.Copied, s.job.Audit = 1, segmentsNamed("a")
		s.other = s.addJob(CheckID("j"), nil)
		s.other.Type, s.other.Derived = TypeVerify, &Derived{Job: "j"}
	}
	call := func(s *scene) bool { return s.LedgerFor(s.other) != nil }
	checkRule(t, given, call, []ruleCase[bool]{
		{"the migration's check", nil, true},
		{"a user's check", func(s *scene) { s.other.ID, s.jobs["o"] = "o", s.other }, false},
		{"only the same name", func(s *scene) { s.other.Derived = nil }, false},
		{"a repair", func(s *scene) { s.other.Type = TypeCopy }, false},
		{"the migration was edited", func(s *scene) { s.job.Generation = 1 }, false},
		{"a bucket that it has not copied", func(s *scene) { s.other.Child = &Child{} }, false},
	})
}

func TestKeepMoved(t *testing.T) {
	var c AdvanceTask
	given := func(s *scene) {
		c, s.job.Audit = AdvanceTask{Counts: Counts{Moved: 1}, Audit: segment('m', 1)}, segmentsNamed("a")
	}
	call := func(s *scene) string {
		s.keepMoved(s.job, &c)
		return namesOf(s.job.Moved)
	}
	checkRule(t, given, call, []ruleCase[string]{
		{"moved", nil, "m"},
		{"stayed", func(s *scene) { c.Counts = Counts{Stayed: 1} }, "m"},
		{"moved before", func(s *scene) { s.moved(); s.job.Moved = segmentsNamed("b") }, "bm"},
		{"moved before an upgrade", func(s *scene) { s.moved() }, "am"},
		{"copied", func(s *scene) { c.Counts = Counts{Copied: 1} }, ""},
		{"no records", func(s *scene) { c.Audit = nil }, ""},
		{"a follower", func(s *scene) { s.job = s.follower() }, ""},
		{"level 3", func(s *scene) { s.level = 3 }, ""},
	})
}

func TestMayDropMoves(t *testing.T) {
	given := func(s *scene) {
		s.moved()
		s.level, s.job.Audit, s.job.Ledger = 3, segmentsNamed("a"), &Ledger{Unmerged: make([]PassRecords, maxUnmerged/2)}
	}
	call := func(s *scene) bool { return s.MayDropMoves(s.job) }
	checkRule(t, given, call, []ruleCase[bool]{
		{"half full", nil, true},
		{"level 4", func(s *scene) { s.level = 4 }, false},
		{"no ledger", func(s *scene) { s.job.Ledger = nil }, false},
		{"a short ledger", func(s *scene) { s.job.Ledger.Unmerged = nil }, false},
		{"no records", func(s *scene) { s.job.Audit = nil }, false},
		{"a copy", func(s *scene) { s.job.Totals = &Totals{} }, false},
	})
}

func TestSameLocations(t *testing.T) {
	call := func(s *scene) bool { return sameLocations(s.job.Spec, s.other.Spec) }
	checkRule(t, nil, call, []ruleCase[bool]{
		{"other options", func(s *scene) { s.spec(`{"update":true}`) }, true},
		{"another source", func(s *scene) { s.spec(`{"source":{"url":"x"}}`) }, false},
		{"another destination", func(s *scene) { s.spec(`{"destination":{"url":"x"}}`) }, false},
		{"the first is unreadable", func(s *scene) { s.job.Spec = nil }, false},
		{"the second is unreadable", func(s *scene) { s.other.Spec = nil }, false},
	})
}
