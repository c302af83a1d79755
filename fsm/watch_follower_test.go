package fsm

import "testing"

// follow makes j a watching job that may delete ten objects, with a registered follower.
func (s *scene) follow() {
	s.watch()
	s.job.Limits.Delete = DeleteLimits{Apply: true, Max: 10, Percent: 100}
	s.job.Watch.Followers = []string{s.follower().ID}
}

func TestWhichChangesAreDispatched(t *testing.T) {
	var c DispatchChanges
	given := func(s *scene) {
		s.watch()
		s.job.Limits.Delete = DeleteLimits{Apply: true, Max: 10, Percent: 100}
		c = DispatchChanges{Segment: *segment('c', 10), Changes: Changes{MayDelete: true}, At: 300}
	}
	crowded := func(s *scene) { s.job.Watch.Followers = make([]string, MaxFollowers) }
	checkRule(t, given, func(s *scene) error { return s.dispatchChanges(s.job, c) }, []ruleCase[error]{
		{"within the limit", nil, nil},
		{"too many deletions", func(*scene) { c.Segment.Lines++ }, ErrOutdated},
		{"deletion is off", func(s *scene) { s.job.Limits.Delete.Apply = false }, ErrOutdated},
		{"only copies", func(s *scene) { s.job.Limits.Delete.Apply, c.Changes.MayDelete = false, false }, nil},
		{"paused", func(s *scene) { s.job.State = Paused }, ErrJobState},
		{"safe to switch", func(s *scene) { s.job.Watch.Cutover.Ready = 220 }, ErrJobState},
		{"before the first pass", func(s *scene) { s.job.Pass = 0 }, ErrJobState},
		{"the pass may write the keys", func(s *scene) { s.task(s.job, Task{Kind: RangeTask}) }, ErrOutdated},
		{"no room for a follower", crowded, ErrJobState},
		{"one of many followers", func(s *scene) {
			s.follower()
			crowded(s)
		}, nil},
	})
}

func TestCanOwnFollower(t *testing.T) {
	checkRule(t, nil, func(s *scene) bool { return s.job.CanOwnFollower() }, []ruleCase[bool]{
		{"after a pass", nil, true},
		{"before the first pass", func(s *scene) { s.job.Pass = 0 }, false},
		{"a bucket", (*scene).adopt, true},
		{"a deleted bucket", func(s *scene) { s.job.Child = &Child{State: BucketVanished} }, false},
		{"a parent", func(s *scene) { s.job.Buckets = &Buckets{} }, false},
		{"a follower", func(s *scene) { s.job.Owner = "o" }, false},
	})
}

func TestReconciledFollower(t *testing.T) {
	const removed JobState = "removed"
	pausedBy := func(class string) func(*scene) {
		return func(s *scene) { s.follower().State, s.follower().Class = Paused, class }
	}
	given := func(s *scene) {
		s.follow()
		s.follower().Spec = s.job.Spec
	}
	call := func(s *scene) JobState {
		s.reconcileFollowers(s.job, 300)
		if follower := s.jobs[FollowerID("j")]; follower != nil {
			return follower.State
		}
		return removed
	}
	checkRule(t, given, call, []ruleCase[JobState]{
		{"following", nil, Running},
		{"the job is paused", func(s *scene) { s.job.State = Paused }, Paused},
		{"the job is canceled", func(s *scene) { s.job.State = Canceled }, Paused},
		{"safe to switch", func(s *scene) { s.job.Watch.Cutover.Ready = 220 }, removed},
		{"restarted", func(s *scene) { s.job.Pass = 0 }, removed},
		{"the owner is gone", func(s *scene) { s.follower().Owner = "gone" }, removed},
		{"the job is resumed", pausedBy(parentClass), Running},
		{"paused by an error", pausedBy("auth"), Paused},
		{"edited after an error", func(s *scene) {
			pausedBy("auth")(s)
			s.migrate()
		}, Running},
	})
}

func TestPausedByError(t *testing.T) {
	checkRule(t, nil, func(s *scene) bool { return s.job.PausedByError() }, []ruleCase[bool]{
		{"not paused", nil, false},
		{"by an error", func(s *scene) { s.job.State, s.job.Class = Paused, "auth" }, true},
		{"with its job", func(s *scene) { s.job.State, s.job.Class = Paused, parentClass }, false},
	})
}

func TestADroppedFollowerLeavesItsWritesUnverified(t *testing.T) {
	call := func(s *scene) int {
		s.dropFollower(s.follower())
		return len(s.stored().Carried) + len(s.stored().Watch.Followers)
	}
	given := func(s *scene) {
		s.follow()
		s.follower().PassClock = 250
	}
	checkRule(t, given, call, []ruleCase[int]{
		{"idle", nil, 0},
		{"with a task", func(s *scene) { s.task(s.follower(), Task{Kind: ListTask, Changes: &Changes{}}) }, 1},
	})
}

func TestWhichRecordsAreCollected(t *testing.T) {
	type result struct {
		err          error
		owner, audit string // the segments that the two jobs then have
		retired      bool
	}
	var c CollectChanges
	name := func(letter byte) []byte { return segment(letter, 1).Name }
	given := func(s *scene) {
		s.follow()
		s.job.ChangeRecords, s.follower().Audit = segmentsNamed("ab"), segmentsNamed("cd")
		c = CollectChanges{Count: 2, First: name('c'), At: 300}
	}
	merge := func(count int, first byte) func(*scene) {
		return func(*scene) { c.Merge = &MergeRecords{count, name(first), segmentsNamed("e")} }
	}
	call := func(s *scene) result {
		if err := s.collectChanges(s.follower(), c); err != nil {
			return result{err: err}
		}
		retired := s.jobs[FollowerID("j")] == nil
		return result{nil, namesOf(s.stored().ChangeRecords), namesOf(s.follower().Audit), retired}
	}
	all := result{owner: "abcd"}
	checkRule(t, given, call, []ruleCase[result]{
		{"all", nil, all},
		{"the first", func(*scene) { c.Count = 1 }, result{owner: "abc", audit: "d"}},
		{"none", func(*scene) { c.Count, c.First = 0, nil }, result{owner: "ab", audit: "cd"}},
		{"a negative number", func(*scene) { c.Count = -1 }, result{err: ErrStaleFrom}},
		{"too many", func(*scene) { c.Count = 3 }, result{err: ErrStaleFrom}},
		{"already collected", func(*scene) { c.First = name('b') }, result{err: ErrStaleFrom}},
		{"not a follower", func(s *scene) { s.follower().Owner = "" }, result{err: ErrJobState}},
		{"merged", merge(2, 'a'), result{owner: "ecd"}},
		{"merged other segments", merge(1, 'a'), all},
		{"merged too many", merge(3, 'a'), all},
		{"merged nothing", merge(0, 'a'), all},
		{"retired", func(*scene) { c.Retire = true }, result{owner: "abcd", retired: true}},
		{"unread records", func(*scene) { c.Retire, c.Count = true, 1 }, result{owner: "abc", audit: "d"}},
		{"an unfinished task", func(s *scene) { c.Retire, s.follower().Unfinished = true, 1 }, all},
	})
}

func TestCollectedCountsReachTheOwner(t *testing.T) {
	type result struct {
		differing       Differing
		copied, deleted int64
		lost            int
	}
	counts := func(n Counts) func(*scene) { return func(s *scene) { s.follower().Counts = n } }
	call := func(s *scene) result {
		if err := s.collectChanges(s.follower(), CollectChanges{At: 300}); err != nil {
			t.Errorf("collectChanges() = %v, want nil", err)
		}
		j := s.stored()
		return result{j.Watch.Differing, j.Followed, s.recentDeletions(j, 300).all, len(j.Lost)}
	}
	checkRule(t, (*scene).follow, call, []ruleCase[result]{
		{"a copy", counts(Counts{Copied: 1}), result{copied: 1}},
		{"a deletion", counts(Counts{Deleted: 1}), result{deleted: 1}},
		{"a conflict", counts(Counts{Conflicts: 1}), result{differing: Differing{1, 0, 300}}},
		{"a kept object", counts(Counts{Kept: 1}), result{differing: Differing{0, 1, 300}}},
		{"a lost property", func(s *scene) { s.follower().Lost = map[string]int64{"tag": 1} }, result{lost: 1}},
		{"level 2", func(s *scene) { s.level, s.follower().Counts = 2, Counts{Copied: 1, Kept: 1} }, result{}},
	})
}
