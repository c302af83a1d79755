package fsm

import (
	"fmt"
	"testing"
	"time"
)

func TestBudgetAllowsTenDeletions(t *testing.T) {
	given := func(s *scene) {
		s.watch()
		s.job.Limits.Delete, s.job.Counts.Held = DeleteLimits{Apply: true, Max: 10, Percent: 10}, 100
	}
	call := func(s *scene) bool { return s.DeleteBudget(s.job, int64(30*time.Hour)).allows(deletionCount{all: 10}) }
	checkRule(t, given, call, []ruleCase[bool]{
		{"at the limits", nil, true},
		{"no deletions", func(s *scene) { s.job.Limits.Delete.Apply = false }, false},
		{"over max", func(s *scene) { s.job.Limits.Delete.Max = 9 }, false},
		{"over max_share", func(s *scene) { s.job.Counts.Held = 99 }, false},
		{"the follower has added an object", func(s *scene) { s.job.Counts.Held, s.job.Grown = 99, 1 }, true},
		{"within the allowance", func(s *scene) { s.job.Counts.Held, s.job.Limits.Delete.Allowance = 0, 10 }, true},
		{"no max_share", func(s *scene) { s.job.Counts.Held, s.job.Limits.Delete.Percent = 0, 100 }, true},
		{"a restored baseline", func(s *scene) { s.job.Limits.Delete.MaxHeld = 99 }, false},
		{"a deletion 24 hours ago", func(s *scene) { s.job.Deletions = []HourCount{{Hour: 6, Objects: 1}} }, false},
		{"a deletion 25 hours ago", func(s *scene) { s.job.Deletions = []HourCount{{Hour: 5, Objects: 1}} }, true},
		{"no longer watching", func(s *scene) {
			s.job.Deletions, s.job.Limits.Watch = []HourCount{{Hour: 6, Objects: 1}}, WatchSpec{}
		}, true},
		{"an uncollected deletion", func(s *scene) { s.follower().Counts.Deleted = 1 }, false},
		{"a task that may delete", func(s *scene) {
			s.task(s.follower(), Task{EndLine: 1, Changes: &Changes{MayDelete: true}})
		}, false},
		{"a task that only copies", func(s *scene) {
			s.task(s.follower(), Task{EndLine: 1, Changes: &Changes{}})
		}, true},
		{"a task that moves", func(s *scene) { s.task(s.follower(), Task{EndLine: 1, Move: true}) }, true},
		{"the pass is counting", func(s *scene) { s.job.State = Running }, false},
		{"the pass before has counted", func(s *scene) { s.job.State, s.job.PrevHeld = Running, 100 }, true},
		{"the pass is deleting", func(s *scene) { s.job.State, s.job.Deleting = Running, 1 }, true},
		{"the pass was reopened", func(s *scene) { s.job.State, s.job.Ended = Running, 1 }, true},
		{"reopened at level 2", func(s *scene) { s.job.State, s.job.Ended, s.level = Running, 1, 2 }, false},
		{"abandoned", func(s *scene) { s.job.Abandoned, s.job.Ended = true, 1 }, false},
	})
}

func TestCountDeletions(t *testing.T) {
	var n deletionCount
	given := func(s *scene) {
		s.watch()
		n = deletionCount{2, 1}
	}
	call := func(s *scene) string {
		s.job.countDeletions(n, int64(30*time.Hour))
		return fmt.Sprint(s.job.Deletions)
	}
	checkRule(t, given, call, []ruleCase[string]{
		{"the first", nil, "[{30 2 1}]"},
		{"none", func(s *scene) { n = deletionCount{} }, "[]"},
		{"not watching", func(s *scene) { s.job.Limits = JobLimits{} }, "[]"},
		{"earlier ones", func(s *scene) {
			s.job.Deletions = []HourCount{{5, 1, 0}, {6, 1, 0}, {30, 1, 1}}
		}, "[{6 1 0} {30 3 2}]"},
	})
}

func TestCountGrowth(t *testing.T) {
	given := func(s *scene) {
		s.watch()
		s.job.Limits.Delete.Apply = true
	}
	call := func(s *scene) int64 {
		s.countGrowth(s.job, Counts{Copied: 3, Held: 1})
		return s.job.Grown
	}
	checkRule(t, given, call, []ruleCase[int64]{
		{"new objects", nil, 2},
		{"pending deletions", func(s *scene) { s.job.Counts.ToDelete = 1 }, 0},
		{"deletions were made", func(s *scene) { s.job.Counts.ToDelete, s.job.Deleting = 1, 1 }, 2},
		{"pending from an earlier pass", func(s *scene) { s.job.Limits.Delete.Brought = 1 }, 0},
		{"held deletions", func(s *scene) { s.job.Watch.Queue.Held = 1 }, 0},
		{"a plain copy", func(s *scene) { s.job.Limits.Delete.Apply = false }, 0},
		{"during a pass", func(s *scene) { s.job.State = Running }, 0},
		{"histories", func(s *scene) { s.job.Survey = &Survey{Mode: ModeHistories} }, 0},
		{"level 3", func(s *scene) { s.level = 3 }, 0},
	})
}
