package fsm

import "testing"

func TestSwitchRecords(t *testing.T) {
	record := func(job, at, from string, protected int64) *Destination {
		w := Writer{Job: job, Source: bucketAt(from, "b/"), Protected: protected, Identities: []byte("app")}
		return &Destination{At: bucketAt(at, "b/"), Writers: []Writer{w}}
	}
	records := []*Destination{
		record("forward~b", "new", "old", 1), record("back~b", "old", "new", 0), record("backup~b", "third", "fourth", 0),
	}
	if got := SwitchRecords(records, "forward"); got != nil {
		t.Errorf("SwitchRecords(forward) = %v, want nil, because the only switch is its own", got)
	}
	got := SwitchRecords(records, "back")
	if len(got) != 2 || string(got[0].Writers[0].Identities) != "app" {
		t.Errorf("SwitchRecords(back) = %v, want the records of both servers, with the identities", got)
	}
}

func TestRemovalsNeedTheirLevel(t *testing.T) {
	for _, start := range []*StartBuckets{
		{Users: &Users{Revives: true}}, {Users: &Users{Shared: []byte("app")}},
		{Removed: RemovedBuckets{AtSource: []string{"b"}}},
	} {
		for _, level := range []int{removalsLevel - 1, removalsLevel} {
			_, err := EncodeAt(level, StartPass{Job: "back", Buckets: start})
			if want := level < removalsLevel; (err != nil) != want {
				t.Errorf("EncodeAt(%d, %+v) = %v, want an error: %t", level, start, err, want)
			}
		}
	}
}

func TestErasureInAChangeCounts(t *testing.T) {
	call := func(s *scene) bool {
		if err := s.collectChanges(s.follower(), CollectChanges{At: 300}); err != nil {
			t.Errorf("collectChanges() = %v, want nil", err)
		}
		return s.stored().WouldRevive()
	}
	checkRule(t, (*scene).follow, call, []ruleCase[bool]{
		{"a copy", func(s *scene) { s.follower().Counts.Copied = 1 }, false},
		{"an erased version", func(s *scene) { s.follower().Counts.Revived = 1 }, true},
	})
}
