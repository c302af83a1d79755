package migration

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

const began = 100

// afterLastPass returns a migration whose last pass has just succeeded.
func afterLastPass() *fsm.Job {
	return &fsm.Job{
		ID: "m", Type: fsm.TypeCopy, Spec: []byte(`{"migration":{"check":true}}`), State: fsm.Succeeded, Pass: 2,
		Proof: &fsm.Proof{Pass: 2}, Attempt: &fsm.Attempt{Began: began, Pass: 2},
	}
}

func TestNext(t *testing.T) {
	passed := &fsm.Check{Attempt: began, Pass: 2, Passed: true}
	watch := func(j *fsm.Job, stage fsm.CutoverStage) {
		j.State, j.Limits.Watch.Source, j.Attempt.Watched = fsm.Waiting, fsm.WatchAuto, true
		j.Watch = &fsm.Watch{Cutover: fsm.Cutover{Stage: stage, Strict: true, Stopped: began, Drained: began + 1}}
	}
	for name, c := range map[string]struct {
		change func(*fsm.Job)
		want   Step
	}{
		"no attempt":                  {func(j *fsm.Job) { j.Attempt = nil }, None},
		"an earlier pass":             {func(j *fsm.Job) { j.Pass = 1 }, Pass},
		"a pass that cannot start":    {func(j *fsm.Job) { j.Pass, j.Attempt.Stalled = 1, true }, Blocked},
		"running":                     {func(j *fsm.Job) { j.State = fsm.Running }, Wait},
		"failed":                      {func(j *fsm.Job) { j.State = fsm.Failed }, Blocked},
		"edited":                      {func(j *fsm.Job) { j.Generation++ }, Blocked},
		"conflicts":                   {func(j *fsm.Job) { j.Counts.Conflicts = 1 }, Blocked},
		"a trial job":                 {func(j *fsm.Job) { j.Proof.Trial = &fsm.Trial{Job: "t"} }, Blocked},
		"unchecked":                   {func(*fsm.Job) {}, Check},
		"no check wanted":             {func(j *fsm.Job) { j.Spec = []byte(`{}`) }, Protect},
		"kept objects, and no check":  {func(j *fsm.Job) { j.Spec, j.Counts.Kept = []byte(`{}`), 1 }, Blocked},
		"checked":                     {func(j *fsm.Job) { j.Check = passed }, Protect},
		"checked before another pass": {func(j *fsm.Job) { j.Check, j.Pass = passed, 3 }, Check},
		"checked in another attempt":  {func(j *fsm.Job) { j.Check, j.Attempt.Began = passed, began+1 }, Check},
		"a failed check":              {func(j *fsm.Job) { j.Check = &fsm.Check{Attempt: began, Pass: 2} }, Blocked},
		"installing settings":         {func(j *fsm.Job) { j.Attempt.Done, j.State = true, fsm.Running }, Settings},
		"done":                        {func(j *fsm.Job) { j.Attempt.Done = true }, Done},
		"edited when it was done":     {func(j *fsm.Job) { j.Attempt.Done, j.Generation = true, 1 }, None},
		"draining":                    {func(j *fsm.Job) { watch(j, fsm.CutoverDraining) }, Wait},
		"compared":                    {func(j *fsm.Job) { watch(j, fsm.CutoverComparing) }, Check},
		"watch turned off":            {func(j *fsm.Job) { j.Attempt.Watched = true }, None},
	} {
		j := afterLastPass()
		c.change(j)
		if got := Next(j); got != c.want {
			t.Errorf("%s: Next() = %q, want %q", name, got, c.want)
		}
	}
}

func TestNeedsNewAttempt(t *testing.T) {
	for name, c := range map[string]struct {
		state fsm.JobState
		users fsm.Users
		want  bool
	}{
		"running":                         {fsm.Running, fsm.Users{Attempt: began}, false},
		"failed":                          {fsm.Failed, fsm.Users{Attempt: began}, true},
		"running with a problem":          {fsm.Running, fsm.Users{Attempt: began, Problem: "denied"}, true},
		"a problem of an earlier attempt": {fsm.Running, fsm.Users{Attempt: began - 1, Problem: "denied"}, false},
	} {
		j := afterLastPass()
		j.Spec, j.Buckets = []byte(`{"migration":{"users":true}}`), &fsm.Buckets{}
		j.State, j.Users = c.state, &c.users
		if got := NeedsNewAttempt(j); got != c.want {
			t.Errorf("%s: NeedsNewAttempt() = %v, want %v", name, got, c.want)
		}
	}
}
