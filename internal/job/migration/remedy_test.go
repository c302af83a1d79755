package migration

import (
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/transfer/history"
)

func TestNeededDeleteMaxCoversEveryFailedBucket(t *testing.T) {
	bucket := func(toDelete, tasksLost int64) *fsm.Job {
		j := &fsm.Job{State: fsm.Failed, TasksLost: tasksLost, Counts: fsm.Counts{Listed: 50, Skipped: 50, Held: 50, ToDelete: toDelete}}
		j.Limits.Delete.Apply, j.Limits.Delete.Max, j.Limits.Delete.Percent = true, 1000, 1
		return j
	}
	overLimit, incomplete := bucket(1, 0), bucket(10, 1)
	for want, jobs := range map[int64][]*fsm.Job{0: {incomplete}, 1: {overLimit}, 10: {overLimit, incomplete}} {
		if got := NeededDeleteMax(jobs); got != want {
			t.Errorf("NeededDeleteMax() = %d, want %d", got, want)
		}
	}
}

func TestChangedMovedObjectCanBeAccepted(t *testing.T) {
	j := afterLastPass()
	j.Guard, j.Check = &fsm.Guard{Moved: true}, &fsm.Check{Attempt: began, Pass: j.Pass, Wrong: 1, Repeated: true}
	if r := RemedyFor(nil, j); r == nil || !slices.Equal(r.Set, []string{"migration.check=false"}) {
		t.Errorf("RemedyFor() = %+v, want only migration.check=false", r)
	}
}

func TestReleaseSparesAnExcludedWave(t *testing.T) {
	at := func(path string) fsm.Location { return fsm.Location{Server: "s3", Path: []byte(path)} }
	records := []*fsm.Destination{
		{At: at("b/"), Writers: []fsm.Writer{{
			Job: "m", Left: 1, Disowned: true, Protected: 1,
			SwitchScope: fsm.SwitchScope{Only: fsm.Paths{[]byte("x/"), []byte("y/")}},
		}}},
		{At: at("b/wave/"), Writers: []fsm.Writer{{Job: "first", Left: 1, Disowned: true, Protected: 1}}},
	}
	spec := fsm.Spec{Filter: fsm.FilterSpec{Exclude: []string{"wave/**"}, ExcludePaths: []string{"x/"}}}
	left, err := Releases(records, &spec, at("b/"))[0].Apply(records)
	if err != nil || len(left) != 2 || len(left[0].Writers[0].Only) != 1 || !left[0].Writers[0].Only.Contains("x/") {
		t.Errorf("the release left %+v (%v), want x/ and wave/ protected", left, err)
	}
}

func TestSourceWithOnlyDirectoriesCountsAsEmpty(t *testing.T) {
	j := afterLastPass()
	j.State, j.Deleting, j.TasksLost, j.Counts = fsm.Failed, 1, 1, fsm.Counts{Listed: 2, Skipped: 2, Extra: 3, ToDelete: 3}
	j.Limits.Delete.Apply = true
	if r := RemedyFor(nil, j); r == nil || !slices.Contains(r.Set, "delete.allow_empty=true") {
		t.Errorf("RemedyFor() = %+v, want delete.allow_empty=true", r)
	}
}

func TestEmptiedBucketIsAllowedAlone(t *testing.T) {
	child := func(name string) *fsm.Job {
		return &fsm.Job{Child: &fsm.Child{Bucket: fsm.BucketPair{Source: name}}, Counts: fsm.Counts{Copied: 100}}
	}
	j := afterLastPass()
	j.Buckets, j.Watch, j.Limits.Watch.Source = &fsm.Buckets{}, &fsm.Watch{}, "auto"
	j.Watch.Queue = fsm.QueueSummary{Keys: 1, Problem: `bucket inbox: "k" failed: source: delete: the listing is now empty`}
	a := &advisor{job: j, parts: []*fsm.Job{child("inbox"), child("photos")}}
	a.spec.Buckets.AllowEmpty = []string{"earlier"}
	a.heldDeletions()
	if want := []string{"buckets.allow_empty=earlier,inbox"}; !slices.Equal(a.Set, want) {
		t.Errorf("heldDeletions() sets %q, want %q", a.Set, want)
	}
	if got := Readiness(j, nil); !slices.ContainsFunc(got, func(o client.Obstacle) bool { return o.Code == doubt.Emptied }) {
		t.Errorf("Readiness() = %+v, want the obstacle %s", got, doubt.Emptied)
	}
}

func TestStricterLocksCanBeAccepted(t *testing.T) {
	j := afterLastPass()
	j.Spec, j.Lost = []byte(`{"migration":{"check":true},"preserve":{"object_lock":true}}`), map[string]int64{history.StricterLock: 1}
	j.Check = &fsm.Check{Attempt: began, Pass: j.Pass, Wrong: 1}
	if r := RemedyFor(nil, j); r == nil || len(r.Set) != 1 || r.Set[0] != "preserve.object_lock=false" || r.Release {
		t.Errorf("RemedyFor() = %+v, want only preserve.object_lock=false", r)
	}
}

func TestLastingDeleteMax(t *testing.T) {
	for n, want := range map[int64]int64{1: 100, 20: 100, 21: 200, 200: 1000, 1001: 6000, 123_456: 700_000} {
		if got := LastingDeleteMax(n); got != want {
			t.Errorf("LastingDeleteMax(%d) = %d, want %d", n, got, want)
		}
	}
}

func TestOwnSwitchIsNotAnEarlierWave(t *testing.T) {
	for _, switched := range []bool{false, true} {
		j := afterLastPass()
		j.FollowsSwitch, j.Limits.Watch.Source = switched, fsm.WatchAuto
		j.Watch = &fsm.Watch{Cutover: fsm.Cutover{Ready: 1, Switched: 2}}
		protected := &fsm.Job{Guard: &fsm.Guard{Since: 1, Protected: fsm.Spans{{}}}}
		a := advisor{job: j, parts: []*fsm.Job{protected, {}}}
		a.conflicts()
		if excludes := a.Set != nil; excludes == switched {
			t.Errorf("conflicts() with FollowsSwitch=%v advises %q, want an exclusion only without it", switched, a.Set)
		}
	}
}

func TestExtrasThatAPassMustKeepCanBeAcceptedAtOnce(t *testing.T) {
	given := func(s *scene) {
		s.job.Limits.Delete.Apply, s.job.Counts.Extra, s.job.Guard = true, 1, &fsm.Guard{Moved: true}
		s.job.Check = &fsm.Check{Attempt: began, Pass: s.job.Pass, Extra: 1}
	}
	call := func(s *scene) bool { return slices.Contains(RemedyFor(nil, s.job).Set, skipCheck) }
	checkRule(t, given, call, []ruleCase[bool]{
		{"moved objects", nil, true},
		{"another job's objects", func(s *scene) { s.job.Guard = &fsm.Guard{Shared: fsm.Spans{{}}} }, true},
		{"no known cause", func(s *scene) { s.job.Guard = nil }, false},
		{"found again", func(s *scene) { s.job.Guard, s.job.Check.Repeated = nil, true }, true},
		{"more than the pass has seen", func(s *scene) { s.job.Check.Extra = 2 }, false},
		{"none that the pass has seen", func(s *scene) { s.job.Counts.Extra, s.job.Check.Repeated = 0, true }, false},
	})
}
