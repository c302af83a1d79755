package migration

import (
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
)

func TestReadiness(t *testing.T) {
	empty := func(server, path string, change func(*fsm.Job)) func(*fsm.Job) {
		return func(j *fsm.Job) {
			j.Counts.Listed, j.Ends.Source = 0, fsm.Location{Server: server, Path: []byte(path)}
			if change != nil {
				change(j)
			}
		}
	}
	for name, c := range map[string]struct {
		change   func(*fsm.Job)
		want     fsm.Doubt
		blocking int // leftovers
	}{
		"ready":              {change: func(*fsm.Job) {}},
		"an empty bucket":    {change: empty("s3", "b/", nil)},
		"an empty prefix":    {change: empty("s3", "b/p/", nil), want: fsm.DoubtNoObjects},
		"an empty directory": {change: empty("file", "/mnt/", nil), want: fsm.DoubtNoObjects},
		"still listing":      {change: empty("s3", "b/p/", func(j *fsm.Job) { j.State = fsm.Running })},
		"listed before":      {change: empty("s3", "b/p/", func(j *fsm.Job) { j.PrevListed = 1 })},
		"filled by changes":  {change: empty("s3", "b/p/", func(j *fsm.Job) { j.Totals = &fsm.Totals{ByChanges: fsm.Work{Copied: 1}} })},
		"accepted":           {change: empty("s3", "b/p/", func(j *fsm.Job) { j.Spec = []byte(`{"migration":{"allow_empty":true}}`) })},
		"a plain copy":       {change: empty("s3", "b/p/", func(j *fsm.Job) { j.Spec = []byte(`{}`) })},
		"switched":           {change: empty("s3", "b/p/", func(j *fsm.Job) { j.Watch = &fsm.Watch{Cutover: fsm.Cutover{Ready: 1}} })},
		"conflicts":          {change: func(j *fsm.Job) { j.Counts.Conflicts = 1 }, want: fsm.DoubtConflicts},
		"a trial":            {change: func(j *fsm.Job) { j.Proof.Trial = &fsm.Trial{} }, want: fsm.DoubtUndeleted},
		"denied": {want: doubt.Denied, change: func(j *fsm.Job) {
			j.Bucket = &fsm.Bucket{Outlook: &fsm.Outlook{Listing: 1, Denied: []string{"tags"}}}
		}},
		"users": {want: fsm.DoubtUsers, blocking: 1, change: func(j *fsm.Job) {
			j.Spec = []byte(`{"type":"copy","migration":{"users":true},"buckets":{"all":true}}`)
			j.Buckets, j.Users = &fsm.Buckets{}, &fsm.Users{Problem: "denied"}
		}},
		"a policy": {want: fsm.DoubtUndecided, blocking: 1, change: func(j *fsm.Job) {
			j.Spec = []byte(`{"migration":{"check":true},"buckets":{"existing":"ask"}}`)
			policy := fsm.BucketSetting{Name: fsm.SettingPolicy, Outcome: fsm.OutcomeNotCopied, Reason: leftbehind.ReasonMissing}
			j.Bucket = &fsm.Bucket{Settings: []fsm.BucketSetting{policy}}
		}},
	} {
		j := afterLastPass()
		j.Attempt, j.Ends, j.Counts.Listed = nil, &fsm.Ends{}, 1
		c.change(j)
		var got fsm.Doubt
		for _, o := range Readiness(j, nil) {
			got += o.Code
		}
		blocking, _ := leftbehind.Blocking(leftbehind.Of(j, nil))
		if got != c.want || len(blocking) != c.blocking {
			t.Errorf("%s: Readiness() = %q with %d blocking leftovers, want %q with %d", name, got, len(blocking), c.want, c.blocking)
		}
	}
}

// undecided gives the job a bucket whose policy needs a decision.
func (s *scene) undecided() {
	s.spec(`{"migration":{"check":true},"buckets":{"existing":"ask"}}`)
	policy := fsm.BucketSetting{Name: fsm.SettingPolicy, Outcome: fsm.OutcomeNotCopied, Reason: leftbehind.ReasonMissing}
	s.job.Ends, s.job.Bucket = &fsm.Ends{}, &fsm.Bucket{Settings: []fsm.BucketSetting{policy}}
}

func TestNumberOfObstacles(t *testing.T) {
	const minAge = `{"migration":{},"filter":{"min_age":{"nanos":1}}}`
	var children []*fsm.Job
	given := func(s *scene) { children = nil }
	call := func(s *scene) int { return len(Readiness(s.job, children)) }
	checkRule(t, given, call, []ruleCase[int]{
		{"no proof yet", func(s *scene) { s.job.Proof = nil }, 0},
		{"kept objects", func(s *scene) { s.job.Counts.Kept = 1 }, 1},
		{"a child leaves that to its parent", func(s *scene) { s.job.Counts.Kept, s.job.Parent = 1, "p" }, 0},
		{"watching", func(s *scene) { s.watch() }, 0},
		{"min_age", func(s *scene) { s.spec(minAge) }, 0},
		{"watching with min_age", func(s *scene) { s.watch(); s.spec(minAge) }, 1},
		{"users before this attempt", func(s *scene) { s.carryUsers(); s.job.Users = &fsm.Users{Problem: "denied"} }, 0},
		{"users in this attempt", func(s *scene) {
			s.carryUsers()
			s.job.Users = &fsm.Users{Attempt: began, Problem: "denied"}
		}, 1},
		{"users not surveyed", func(s *scene) { s.carryUsers(); s.job.Attempt = nil }, 0},
		{"users turned off", func(s *scene) { s.job.Attempt, s.job.Users = nil, &fsm.Users{Problem: "denied"} }, 0},
		{"a selected bucket", func(s *scene) { s.undecided(); s.job.Child = &fsm.Child{State: fsm.BucketRunning} }, 1},
		{"an unselected bucket", func(s *scene) {
			s.undecided()
			s.job.Child = &fsm.Child{State: fsm.BucketUnselected}
		}, 0},
		{"a bucket that is not located", func(s *scene) { s.undecided(); s.job.Ends = nil }, 0},
		{"many buckets", func(s *scene) {
			s.undecided()
			children = slices.Repeat([]*fsm.Job{s.job}, 20)
		}, maxUndecided},
	})
}

func TestObstaclesOf(t *testing.T) {
	var j client.Job
	given := func(s *scene) { j = client.Job{Final: &client.Final{Denied: []string{"tags"}}} }
	call := func(s *scene) int { return len(ObstaclesOf(&j)) }
	checkRule(t, given, call, []ruleCase[int]{
		{"none published", nil, 0},
		{"published", func(s *scene) { j.Final.Obstacles = make([]client.Obstacle, 2) }, 2},
		{"no migration", func(s *scene) { j.Final = nil }, 0},
	})
}

func TestPreparation(t *testing.T) {
	call := func(s *scene) string {
		var r *Remedy
		fsm.NewMachine().Read(func(state *fsm.State) { r = Preparation(state, s.job) })
		if r == nil {
			return "none"
		}
		problem, _, _ := strings.Cut(r.Text, ";")
		return problem
	}
	checkRule(t, nil, call, []ruleCase[string]{
		{"ready", nil, "none"},
		{"conflicts have their own advice", func(s *scene) { s.job.Counts.Conflicts = 1 }, "none"},
		{"min_age", func(s *scene) {
			s.watch()
			s.spec(`{"migration":{},"filter":{"min_age":{"nanos":1}}}`)
		}, "to copy the newest objects too"},
		{"denied", func(s *scene) {
			s.job.Attempt, s.job.Bucket = nil, &fsm.Bucket{Outlook: &fsm.Outlook{Listing: 1, Denied: []string{"tags"}}}
		}, "a store denies requests that the last pass may need"},
	})
}
