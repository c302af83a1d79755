package fsm

import (
	"fmt"
	"strings"
	"testing"
)

func doubtsOfScene(s *scene) string { return strings.Trim(fmt.Sprint(s.job.Verdict().Doubts), "[]") }

func TestVerdictOfAPass(t *testing.T) {
	call := doubtsOfScene
	checkRule(t, nil, call, []ruleCase[string]{
		{"succeeded", nil, ""},
		{"canceled", func(s *scene) { s.job.State = Canceled }, "canceled"},
		{"paused", func(s *scene) { s.job.State = Paused }, "paused"},
		{"failed", func(s *scene) { s.job.State = Failed }, "failed"},
		{"running", func(s *scene) { s.job.State = Running }, "unfinished"},
		{"running with a failure", func(s *scene) { s.job.State, s.job.Counts.Failed = Running, 1 }, "unfinished"},
		{"a failed object", func(s *scene) { s.job.Counts.Failed = 1 }, "failed"},
		{"a lost range", func(s *scene) { s.job.TasksLost = 1 }, "failed"},
		{"an object kept changing", func(s *scene) { s.job.Counts.Changed = 1 }, "failed"},
		{"no listed key exists", func(s *scene) {
			s.spec(`{"filter":{"keys_from":"l"}}`)
			s.job.Counts.Vanished = 1
		}, "failed"},
		{"succeeded before proofs existed", func(s *scene) { s.job.Proof = nil }, ""},
		{"waiting before proofs existed", func(s *scene) { s.job.Proof, s.job.State = nil, Waiting }, ""},
		{"edited", func(s *scene) { s.job.Generation = 1 }, "outdated"},
		{"selects more keys", func(s *scene) { s.job.Unseen = true }, "outdated"},
		{"an abandoned pass", func(s *scene) { s.job.Unseen, s.job.Abandoned = true, true }, ""},
		{"a copy with extra objects", func(s *scene) { s.job.Counts.Extra = 1 }, ""},
		{"a check with extra objects", func(s *scene) { s.job.Type, s.job.Counts.Extra = TypeVerify, 1 }, "differences"},
		{"a missing object", func(s *scene) {
			s.job.Type, s.job.Classes = TypeVerify, map[string]int64{"missing": 1}
		}, "differences"},
		{"a different object", func(s *scene) {
			s.job.Type, s.job.Classes = TypeVerify, map[string]int64{"differs": 1}
		}, "differences"},
		{"its check found a wrong object", func(s *scene) { s.job.Check = &Check{Pass: 2, Wrong: 1} }, "differences"},
		{"its check found an extra object", func(s *scene) { s.job.Check = &Check{Pass: 2, Extra: 1} }, "differences"},
		{"its check did not finish", func(s *scene) { s.job.Check = &Check{Pass: 2} }, "check_failed"},
		{"conflicts", func(s *scene) { s.job.Counts.Conflicts = 1 }, "conflicts"},
		{"a move was at work", func(s *scene) { s.job.Counts.Withheld = 1 }, "moving"},
		{"another job may need its copy", func(s *scene) { s.job.Counts.Contested = 1 }, "contested"},
		{"copied but not moved", func(s *scene) { s.job.Limits.Move, s.job.Counts.Copied = true, 1 }, "unmoved"},
		{"undecided before an attempt", func(s *scene) { s.job.Bucket = &Bucket{Undecided: true} }, ""},
	})
}

func TestVerdictOfKeptObjects(t *testing.T) {
	given := func(s *scene) {
		s.spec(`{"filter":{"exclude":["x"]}}`)
		s.job.Limits.Delete.Apply, s.job.Counts.Kept = true, 1
	}
	call := doubtsOfScene
	checkRule(t, given, call, []ruleCase[string]{
		{"exclude", nil, "kept_by_patterns"},
		{"rules", func(s *scene) { s.spec(`{"filter":{"rules":["x"]}}`) }, "kept_by_patterns"},
		{"typed rules", func(s *scene) { s.spec(`{"filter":{"typed_rules":["x"]}}`) }, "kept_by_patterns"},
		{"rclone's rules", func(s *scene) { s.spec(`{"filter":{"rclone_rules":["x"]}}`) }, "kept_by_patterns"},
		{"packed rules", func(s *scene) { s.spec(`{"filter":{"packed":"x"}}`) }, "kept_by_patterns"},
		{"nothing kept", func(s *scene) { s.job.Counts.Kept = 0 }, ""},
		{"no patterns", func(s *scene) { s.spec(`{}`) }, "kept_by_option"},
		{"no deletions", func(s *scene) { s.job.Limits.Delete.Apply = false }, "kept_by_option"},
		{"update", func(s *scene) { s.spec(`{"update":true,"filter":{"exclude":["x"]}}`) }, "kept_by_option"},
		{"compare: missing", func(s *scene) {
			s.spec(`{"compare":"missing","filter":{"exclude":["x"]}}`)
		}, "kept_by_option"},
	})
}

func TestVerdictOfSkippedObjects(t *testing.T) {
	given := func(s *scene) {
		s.spec(`{"compare":"missing"}`)
		s.job.Counts.Skipped = 1
	}
	call := doubtsOfScene
	checkRule(t, given, call, []ruleCase[string]{
		{"compare: missing", nil, "not_compared"},
		{"nothing skipped", func(s *scene) { s.job.Counts.Skipped = 0 }, ""},
		{"the default comparison", func(s *scene) { s.spec(`{}`) }, ""},
		{"a verify job", func(s *scene) { s.job.Type = TypeVerify }, ""},
		{"a watching job", func(s *scene) { s.watch() }, ""},
	})
}

func TestVerdictOfAWatchingJob(t *testing.T) {
	one := []ChangeBatch{{}}
	given := func(s *scene) {
		s.watch()
		s.job.State = Running
	}
	call := doubtsOfScene
	checkRule(t, given, call, []ruleCase[string]{
		{"a later pass", nil, ""},
		{"no pass has succeeded", func(s *scene) { s.job.Proof = nil }, "unfinished"},
		{"a pass before proofs existed", func(s *scene) { s.job.Proof, s.job.Watch.LastPass.Ended = nil, 1 }, ""},
		{"restarted since that pass", func(s *scene) {
			s.job.Proof, s.job.Watch.LastPass.Ended, s.job.Pass = nil, 1, 1
		}, "unfinished"},
		{"no longer watching", func(s *scene) { s.job.Proof, s.job.Watch = nil, nil }, "unfinished"},
		{"disputed", func(s *scene) { s.job.Watch.Disputed = true }, "differences"},
		{"polling", func(s *scene) { s.job.Watch.Feed.State = FeedPolling }, "no_events"},
		{"polling without writes", func(s *scene) { s.drain(); s.job.Watch.Feed.State = FeedPolling }, ""},
		{"a gap", func(s *scene) { s.job.Watch.Gap = &Gap{} }, "gap"},
		{"queued changes", func(s *scene) { s.job.Watch.Batches = one }, "pending"},
		{"changes left by the pass", func(s *scene) { s.job.Proof.Changed = 1 }, "pending"},
		{"failing changes", func(s *scene) { s.job.Watch.Batches, s.job.Watch.Queue.Failing = one, 1 }, "stuck"},
		{"held deletions", func(s *scene) { s.job.Watch.Batches, s.job.Watch.Queue.Held = one, 1 }, "stuck"},
		{"an old summary of an empty queue", func(s *scene) { s.job.Watch.Queue.Held = 1 }, ""},
		{"conflicts", func(s *scene) { s.job.Watch.Differing.Conflicts = 1 }, "conflicts"},
		{"kept objects", func(s *scene) { s.job.Watch.Differing.Kept = 1 }, "kept_by_option"},
	})
}

func TestVerdictOfAnAttempt(t *testing.T) {
	users := func(s *scene, u Users) {
		s.spec(`{"migration":{"users":true}}`)
		s.job.Buckets, s.job.Users = &Buckets{}, &u
	}
	given := func(s *scene) {
		s.migrate()
		s.attempt()
	}
	call := doubtsOfScene
	checkRule(t, given, call, []ruleCase[string]{
		{"no obstacle", func(s *scene) { s.job.Bucket = &Bucket{} }, ""},
		{"no proof", func(s *scene) { s.job.Proof, s.job.State = nil, Running }, "unfinished"},
		{"a minimum age", func(s *scene) { s.spec(`{"filter":{"min_age":{}}}`); s.job.Counts.Filtered = 1 }, "too_new"},
		{"a trial", func(s *scene) { s.job.Proof.Trial = &Trial{} }, "undeleted"},
		{"an empty folder", func(s *scene) { s.job.Ends.Source = onS3("b/typo/") }, "no_objects"},
		{"the check is due", func(s *scene) { s.spec(`{"migration":{"check":true}}`) }, "unchecked"},
		{"the users are due", func(s *scene) { users(s, Users{}) }, "unchecked"},
		{"the users have a problem", func(s *scene) { users(s, Users{Attempt: 95, Problem: "denied"}) }, "users"},
		{"an undecided policy", func(s *scene) { s.job.Bucket = &Bucket{Undecided: true} }, "undecided"},
		{"an undecided child", func(s *scene) { s.job.Buckets = &Buckets{Undecided: 1} }, "undecided"},
		{"undecided at the end", func(s *scene) {
			s.job.Attempt.Done, s.job.Bucket = true, &Bucket{Undecided: true}
		}, "undecided"},
	})
}

func TestInSyncAndInStep(t *testing.T) {
	given := func(s *scene) { s.watch() }
	call := func(s *scene) [2]bool { return [2]bool{s.job.InSync(), s.job.InStep()} }
	checkRule(t, given, call, []ruleCase[[2]bool]{
		{"between passes", nil, [2]bool{true, true}},
		{"during a pass", func(s *scene) { s.job.State = Running }, [2]bool{true, false}},
		{"a verify job", func(s *scene) { s.job.Watch, s.job.Type = nil, TypeVerify }, [2]bool{}},
		{"a doubt", func(s *scene) { s.job.Watch.Gap = &Gap{} }, [2]bool{}},
		{"ready to switch", func(s *scene) { s.job.Watch.Cutover.Ready = 1 }, [2]bool{false, true}},
		{"no events", func(s *scene) { s.drain(); s.job.Watch.Feed.State = FeedPolling }, [2]bool{false, true}},
	})
}

func TestNewGenerationOutdatesThePass(t *testing.T) {
	call := func(s *scene) bool {
		s.newGeneration(s.job)
		return s.job.passOutdated() || s.job.IsParent() && s.job.Buckets.Stale
	}
	checkRule(t, nil, call, []ruleCase[bool]{
		{"a job", nil, true},
		{"level 2", func(s *scene) { s.level = 2 }, false},
		{"a parent before its first pass", func(s *scene) { s.job.Buckets, s.job.Pass = &Buckets{}, 0 }, false},
	})
}

func TestNoteDirectoryOutdatesThePass(t *testing.T) {
	var directory string
	given := func(s *scene) { s.job.Directory, directory = "a", "b" }
	call := func(s *scene) bool {
		s.noteDirectory(s.job, directory)
		return s.job.passOutdated() && s.job.Unseen
	}
	checkRule(t, given, call, []ruleCase[bool]{
		{"another directory", nil, true},
		{"the same", func(s *scene) { directory = "a" }, false},
		{"unknown", func(s *scene) { directory = "" }, false},
		{"the first", func(s *scene) { s.job.Directory = "" }, false},
	})
}

func TestRecordProof(t *testing.T) {
	given := func(s *scene) {
		s.job.Proof, s.job.Counts.Extra = nil, 1
		s.trial()
	}
	call := func(s *scene) string {
		s.recordProof(s.job)
		if s.job.Proof == nil {
			return "none"
		}
		return fmt.Sprint("trial: ", s.job.Proof.Trial != nil)
	}
	checkRule(t, given, call, []ruleCase[string]{
		{"a trial kept an object", nil, "trial: true"},
		{"everything was deleted", func(s *scene) { s.job.Counts.Deleted = 1 }, "trial: false"},
		{"a child", func(s *scene) { s.job.Parent = "p" }, "trial: false"},
		{"level 3", func(s *scene) { s.level = 3 }, "trial: false"},
		{"level 2", func(s *scene) { s.level = 2 }, "none"},
		{"a failed pass", func(s *scene) { s.job.State = Failed }, "none"},
	})
}

func TestPropertiesStayDue(t *testing.T) {
	given := func(s *scene) { s.job.PropertiesDue, s.job.RefreshesProperties = true, true }
	call := func(s *scene) bool {
		s.recordProof(s.job)
		return s.job.PropertiesDue
	}
	checkRule(t, given, call, []ruleCase[bool]{
		{"refreshed", nil, false},
		{"not refreshed", func(s *scene) { s.job.RefreshesProperties = false }, true},
		{"a conflict", func(s *scene) { s.job.Counts.Conflicts = 1 }, true},
		{"not due", func(s *scene) { s.job.PropertiesDue, s.job.Counts.Conflicts = false, 1 }, false},
	})
}
