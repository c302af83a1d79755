package fsm

import "testing"

func TestDecideOutcome(t *testing.T) {
	given := func(s *scene) { s.job.Counts = Counts{Listed: 2, Copied: 1} }
	call := func(s *scene) JobState {
		s.job.decideOutcome(FinishPass{At: 200}, s.level)
		return s.job.State
	}
	checkRule(t, given, call, []ruleCase[JobState]{
		{"all copied", nil, Succeeded},
		{"a failed object", func(s *scene) { s.job.Counts.Failed = 1 }, Failed},
		{"a lost range", func(s *scene) { s.job.TasksLost = 1 }, Failed},
		{"a changing object", func(s *scene) { s.job.Counts.Changed = 1 }, Failed},
		{"a changing object at level 0", func(s *scene) { s.job.Counts.Changed, s.level = 1, 0 }, Succeeded},
		{"a changing object that is watched", func(s *scene) { s.job.Counts.Changed, s.job.Live = 1, true }, Succeeded},
		{"a vanished object", func(s *scene) { s.job.Counts.Vanished = 1 }, Succeeded},
		{"a required key is missing", func(s *scene) {
			s.job.Limits.KeysRequired, s.job.Counts.Vanished = true, 1
		}, Failed},
		{"a directory has gone", func(s *scene) { s.job.GoneDirs = []string{"vol/"} }, Failed},
		{"a required match", func(s *scene) { s.job.Limits.RequireMatch, s.job.Counts = true, Counts{Skipped: 1} }, Succeeded},
		{"a match that update keeps", func(s *scene) {
			s.job.Limits.RequireMatch, s.job.Counts = true, Counts{Filtered: 1, Kept: 1}
		}, Succeeded},
		{"no match", func(s *scene) { s.job.Limits.RequireMatch, s.job.Counts = true, Counts{Filtered: 1} }, Failed},
		{"all required keys exist", func(s *scene) { s.job.Limits.KeysRequired = true }, Succeeded},
		{"no listed key exists", func(s *scene) {
			s.spec(`{"filter":{"keys_from":"l"}}`)
			s.job.Counts = Counts{Vanished: 1}
		}, Failed},
		{"the same at level 0", func(s *scene) {
			s.spec(`{"filter":{"keys_from":"l"}}`)
			s.job.Counts, s.level = Counts{Vanished: 1}, 0
		}, Succeeded},
		{"an emptied source", func(s *scene) { s.watch(); s.job.Counts, s.job.PrevListed = Counts{}, 1 }, Failed},
		{"a failed deletion", func(s *scene) { s.job.Limits.Delete.Apply, s.job.Counts.Undeleted = true, 1 }, Failed},
		{"an object was not moved", func(s *scene) { s.job.Counts.Unmoved = 1 }, Failed},
		{"the watch will move it", func(s *scene) { s.job.Counts.Unmoved, s.job.Live = 1, true }, Succeeded},
	})
}

func TestEventsMayEmptyTheSourceOfAMigration(t *testing.T) {
	given := func(s *scene) {
		s.watch()
		s.migrate()
		s.job.PrevListed, s.job.Watch.Counts.Deleted = 2, 2
	}
	call := func(s *scene) bool {
		s.forgetDeletedObjects(s.job)
		return s.job.SourceEmptied()
	}
	checkRule(t, given, call, []ruleCase[bool]{
		{"all were reported", nil, false},
		{"one was not", func(s *scene) { s.job.Watch.Counts.Deleted = 1 }, true},
		{"no migration", func(s *scene) { s.spec(`{}`) }, true},
		{"level 5", func(s *scene) { s.level = 5 }, true},
	})
}

func TestOnlyANamedBucketMayBeEmpty(t *testing.T) {
	parent := &Job{Spec: []byte(`{"buckets":{"all":true,"allow_empty":["inbox"]},"delete":{"mode":"apply"}}`)}
	parent.Limits.Delete.Apply = true
	for name, want := range map[string]bool{"inbox": true, "photos": false} {
		child := &Child{Bucket: BucketPair{Source: name}}
		spec := newSpecTemplate(parent.Spec).child("c", child.Bucket)
		if got := hasKey(spec, "delete", "allow_empty"); got != want || !hasKey(spec, "delete", "mode") {
			t.Errorf("the spec of %s is %s, want delete.mode, and delete.allow_empty: %t", name, spec, want)
		}
		if got := childLimits(parent, child).Delete.AllowEmpty; got != want {
			t.Errorf("childLimits(%s) has AllowEmpty = %t, want %t", name, got, want)
		}
	}
}

func TestSourceEmptied(t *testing.T) {
	given := func(s *scene) {
		s.watch()
		s.job.PrevListed = 1
	}
	call := func(s *scene) bool { return s.job.SourceEmptied() }
	checkRule(t, given, call, []ruleCase[bool]{
		{"emptied", nil, true},
		{"a single run", func(s *scene) { s.job.Limits = JobLimits{} }, false},
		{"a move", func(s *scene) { s.job.Limits.Move = true }, false},
		{"allow_empty", func(s *scene) { s.job.Limits.Delete.AllowEmpty = true }, false},
		{"a tracked directory", func(s *scene) { s.job.SourceDirs = &SourceDirs{} }, false},
		{"not empty", func(s *scene) { s.job.Counts.Listed = 1 }, false},
		{"always empty", func(s *scene) { s.job.PrevListed = 0 }, false},
		{"the listing failed", func(s *scene) { s.job.TasksLost = 1 }, false},
	})
}

func TestFoundNothing(t *testing.T) {
	given := func(s *scene) {
		s.spec(`{"filter":{"keys_from":"l"}}`)
		s.job.Counts.Vanished = 1
	}
	call := func(s *scene) bool { return s.job.FoundNothing() }
	checkRule(t, given, call, []ruleCase[bool]{
		{"succeeded", nil, true},
		{"failed", func(s *scene) { s.job.State = Failed }, true},
		{"running", func(s *scene) { s.job.State = Running }, false},
		{"an empty list", func(s *scene) { s.job.Counts.Vanished = 0 }, false},
		{"one key exists", func(s *scene) { s.job.Counts.Skipped = 1 }, false},
		{"some keys were not looked up", func(s *scene) { s.job.TasksLost = 1 }, false},
		{"no list", func(s *scene) { s.spec(`{}`) }, false},
	})
}
