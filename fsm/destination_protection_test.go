package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// protectedKeys returns those of the directories a, b and c that an entry protects.
func protectedKeys(w *Writer) (dirs string) {
	for _, dir := range []string{"a", "b", "c"} {
		if w.protects([]byte(dir + "/x/key")) {
			dirs += dir
		}
	}
	return dirs
}

func TestProtect(t *testing.T) {
	type result struct {
		since        int64
		dirs, filled string
		waves        int
	}
	const onlyA = `{"filter":{"include":["/a/x/**"]}}`
	var since int64
	given := func(s *scene) { since, s.own.Filled, s.job.Audit = 300, segmentsNamed("f"), segmentsNamed("r") }
	call := func(s *scene) result {
		s.protect(s.job, 220, since)
		w := s.entryOf("j", "to/")
		return result{w.Protected, protectedKeys(w), namesOf(w.Filled), len(w.Waves)}
	}
	checkRule(t, given, call, []ruleCase[result]{
		{"everything", nil, result{300, "abc", "r", 0}},
		{"a wave", func(s *scene) { s.spec(onlyA) }, result{300, "a", "fr", 0}},
		{"level 3 has no waves", func(s *scene) {
			s.spec(onlyA)
			s.level, s.own.Protected = 3, 50
		}, result{300, "abc", "r", 0}},
		{"again", func(s *scene) { s.own.Protected = 50 }, result{50, "abc", "f", 0}},
		{"a second wave", func(s *scene) {
			s.spec(onlyA)
			s.own.Protected, s.own.Only = 50, pathsOf("b/")
		}, result{50, "ab", "fr", 1}},
		{"the rest", func(s *scene) { s.own.Protected, s.own.Only = 50, pathsOf("b/") }, result{50, "abc", "fr", 1}},
		{"the rest at level 4", func(s *scene) {
			s.own.Protected, s.own.Only, s.level = 50, pathsOf("b/"), 4
		}, result{50, "abc", "fr", 0}},
		{"too many waves", func(s *scene) {
			s.spec(onlyA)
			s.own.Protected, s.own.Only = 50, slices.Repeat(pathsOf("b/"), maxReleased+1)
		}, result{50, "abc", "fr", 1}},
		{"after a release", func(s *scene) {
			s.own.Protected, s.own.Released = 50, pathsOf("b/")
		}, result{50, "abc", "fr", 1}},
		{"a wave after releases", func(s *scene) {
			s.spec(onlyA)
			s.own.Protected, s.own.Released = 50, pathsOf("a/", "a/x/key", "b/")
		}, result{50, "ac", "fr", 1}},
		{"an abort", func(s *scene) { since, s.own.Protected = 0, 220 }, result{}},
		{"an abort keeps an earlier cutover", func(s *scene) {
			since, s.own.Protected = 0, 50
		}, result{50, "abc", "f", 0}},
		{"an abort at level 3", func(s *scene) { since, s.own.Protected, s.level = 0, 50, 3 }, result{}},
	})
}

func TestProtectedPaths(t *testing.T) {
	given := func(s *scene) { s.entry.Protected = 1 }
	call := func(s *scene) string {
		return fmt.Sprintf("%s", s.entry.ProtectedPaths(&s.record.At, new(onS3("to/a/"))))
	}
	checkRule(t, given, call, []ruleCase[string]{
		{"everything", nil, "[to/a/]"},
		{"parts", func(s *scene) { s.entry.Only = pathsOf("a/x/", "b/") }, "[to/a/x/]"},
		{"released", func(s *scene) { s.entry.Released = pathsOf("a/") }, "[]"},
	})
}

func TestPrefixes(t *testing.T) {
	var f FilterSpec
	given := func(s *scene) { f = FilterSpec{Include: []string{"/a/**", "/a/b/*", "/c/*.log"}} }
	call := func(s *scene) string { return fmt.Sprintf("%s", f.Prefixes()) }
	checkRule(t, given, call, []ruleCase[string]{
		{"directories", nil, "[a/ c/]"},
		{"a pattern for any directory", func(s *scene) { f.Include[2] = "*.log" }, "[]"},
		{"another dialect", func(s *scene) { f.Patterns = "rclone" }, "[]"},
	})
}

func TestReopenMigration(t *testing.T) {
	given := func(s *scene) { s.switched() }
	call := func(s *scene) bool { return s.reopenMigration(s.job) != s.job }
	checkRule(t, given, call, []ruleCase[bool]{
		{"still protected", nil, false},
		{"released", func(s *scene) { s.own.Protected = 0 }, true},
		{"partly released", func(s *scene) { s.own.Released = pathsOf("a/") }, true},
		{"the next wave", func(s *scene) { s.own.Only = pathsOf("a/") }, true},
		{"protected by another job", func(s *scene) { s.own.Protected, s.entry.Protected = 0, 1 }, true},
		{"not located", func(s *scene) { s.job.Ends = nil }, true},
		{"no cutover", func(s *scene) { s.own.Protected, s.job.Watch.Cutover.Ready = 0, 0 }, false},
		{"watching", func(s *scene) { s.own.Protected, s.job.Limits.Watch.Source = 0, WatchAuto }, false},
		{"level 3", func(s *scene) { s.own.Protected, s.level = 0, 3 }, false},
	})
}

func TestReopenMigrationOfAParent(t *testing.T) {
	given := func(s *scene) {
		s.switched()
		pair := BucketPair{Source: "from", Destination: "to"}
		s.job.Buckets, s.job.NextBuckets, s.own.Job = &Buckets{}, &BucketList{Buckets: []BucketPair{pair}}, ChildID("j", "from")
		s.addJob(s.own.Job, s.job.Ends).Child = &Child{Bucket: pair}
	}
	call := func(s *scene) bool { return s.reopenMigration(s.job) != s.job }
	checkRule(t, given, call, []ruleCase[bool]{
		{"the same bucket", nil, false},
		{"another source", func(s *scene) { s.job.NextBuckets.Buckets[0].Source = "x" }, true},
		{"another destination", func(s *scene) { s.job.NextBuckets.Buckets[0].Destination = "x" }, true},
	})
}

func TestAccount(t *testing.T) {
	type result struct{ accounted, wrote, inGuard int64 }
	const start, end = 100 + accountSlack, 200 + accountSlack
	given := func(s *scene) { s.migrate() }
	call := func(s *scene) result {
		g := cmp.Or(s.account(s.job, 200).Guard, &Guard{})
		w := s.entryOf("j", "to/")
		return result{w.Accounted, w.Wrote, g.Accounted}
	}
	checkRule(t, given, call, []ruleCase[result]{
		{"compared", nil, result{start, 0, 0}},
		{"copied", func(s *scene) { s.job.Counts.Copied = 1 }, result{start, end, 0}},
		{"about to delete", func(s *scene) { s.job.Counts.ToDelete = 1 }, result{start, 0, start}},
		{"found earlier copies", func(s *scene) { s.job.NewestFound = 40 }, result{40 + accountSlack, 0, 0}},
		{"a later pass", func(s *scene) { s.own.Accounted = 7 }, result{7, 0, 0}},
		{"a lost range", func(s *scene) { s.job.TasksLost = 1 }, result{}},
		{"without keep_newer", func(s *scene) { s.spec(`{}`) }, result{}},
		{"not located", func(s *scene) { s.job.Ends, s.job.Counts.ToDelete = nil, 1 }, result{}},
		{"level 3", func(s *scene) { s.level = 3 }, result{}},
	})
}

func TestFollowsAttempt(t *testing.T) {
	call := func(s *scene) bool { return s.job.followsAttempt() }
	checkRule(t, nil, call, []ruleCase[bool]{
		{"no guard", nil, false},
		{"no attempt", func(s *scene) { s.job.Guard = &Guard{} }, false},
		{"before the pass", func(s *scene) { s.job.Guard = &Guard{Attempted: 100} }, true},
		{"during the pass", func(s *scene) { s.job.Guard = &Guard{Attempted: 101} }, false},
	})
}

func TestExtendFilled(t *testing.T) {
	full := strings.Repeat("a", maxFilled)
	given := func(s *scene) {
		s.migrate()
		s.own.Filled, s.job.Audit, s.job.Counts.Copied = segmentsNamed("a"), segmentsNamed("b"), 1
	}
	call := func(s *scene) string {
		s.extendFilled(s.job)
		return namesOf(s.entryOf("j", "to/").Filled)
	}
	checkRule(t, given, call, []ruleCase[string]{
		{"a whole pass", nil, "b"},
		{"only skipped", func(s *scene) { s.job.Counts = Counts{Skipped: 1} }, "b"},
		{"an empty source", func(s *scene) { s.job.Counts = Counts{} }, "a"},
		{"an ordinary job", func(s *scene) { s.spec(`{}`) }, "a"},
		{"bound by a cutover", func(s *scene) { s.spec(`{}`); s.job.Guard = &Guard{Since: 1} }, "b"},
		{"interrupted", func(s *scene) { s.job.State = Canceled }, "ab"},
		{"failed", func(s *scene) { s.job.State = Failed }, "ab"},
		{"a lost range", func(s *scene) { s.job.TasksLost = 1 }, "ab"},
		{"filtered keys", func(s *scene) { s.job.Counts.Filtered = 1 }, "ab"},
		{"conflicts", func(s *scene) { s.job.Counts.Conflicts = 1 }, "ab"},
		{"changing objects", func(s *scene) { s.job.Counts.Changed = 1 }, "ab"},
		{"extra objects", func(s *scene) { s.job.Counts.Extra = 1 }, "ab"},
		{"a part without writes", func(s *scene) { s.job.Counts = Counts{Skipped: 1, Filtered: 1} }, "a"},
		{"the first part without writes", func(s *scene) {
			s.job.Counts, s.own.Filled = Counts{Skipped: 1, Filtered: 1}, nil
		}, "b"},
		{"after its cutover", func(s *scene) { s.own.Protected = 1 }, "ab"},
		{"full after its cutover", func(s *scene) { s.own.Protected, s.own.Filled = 1, segmentsNamed(full) }, full},
		{"level 3", func(s *scene) { s.level = 3 }, "ab"},
	})
}

func TestFilledFor(t *testing.T) {
	given := func(s *scene) {
		s.own.Filled, s.entry.Filled, s.job.Guard = segmentsNamed("a"), segmentsNamed("b"), &Guard{Since: 1}
	}
	call := func(s *scene) string {
		var names []string
		for _, f := range s.FilledFor(s.job) {
			names = append(names, namesOf(f.Records))
		}
		return strings.Join(names, " ")
	}
	checkRule(t, given, call, []ruleCase[string]{
		{"protected", nil, "a b"},
		{"without records of its own", func(s *scene) { s.own.Filled = nil }, "b"},
		{"an ordinary job", func(s *scene) { s.job.Guard = nil }, ""},
		{"keep_newer", func(s *scene) { s.migrate(); s.job.Guard = nil }, "a"},
		{"a verify job", func(s *scene) { s.job.Type = TypeVerify }, ""},
		{"a follower", func(s *scene) { s.job = s.follower(); s.job.Audit = segmentsNamed("f") }, "af b"},
		{"a follower at level 3", func(s *scene) { s.follower().Audit, s.level = segmentsNamed("f"), 3 }, "a b"},
		{"a subdirectory", func(s *scene) { s.job.Ends.Destination = onS3("to/x/") }, "a b"},
		{"the job copies one object", func(s *scene) { s.job.Ends.Destination = onS3("to/x") }, "a"},
		{"the other copies one object", func(s *scene) { s.record.At = onS3("to/x") }, "a"},
		{"both copy the same object", func(s *scene) {
			s.job.Ends.Destination, s.record.At = onS3("to/x"), onS3("to/x")
		}, "a b"},
	})
}

func TestCarryProtection(t *testing.T) {
	var from string
	given := func(s *scene) { from, s.entry.Protected, s.entry.Released = "to/", 1, pathsOf("b/") }
	call := func(s *scene) string {
		s.carryProtection([]byte(from), new(onS3("new/")))
		return protectedKeys(s.entryOf("o", "new/"))
	}
	checkRule(t, given, call, []ruleCase[string]{
		{"the directory", nil, "ac"},
		{"a subdirectory", func(s *scene) { from = "to/x/" }, "abc"},
		{"a file", func(s *scene) { from = "to/x" }, ""},
		{"not protected", func(s *scene) { s.entry.Protected = 0 }, ""},
		{"carried before", func(s *scene) {
			s.carryProtection([]byte(from), new(onS3("new/")))
			s.entry.Released = nil
		}, "ac"},
	})
}
