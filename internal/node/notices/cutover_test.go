package notices

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestIsCutoverStep(t *testing.T) {
	type notice = fsm.Notice
	for name, c := range map[string]struct {
		change func(*notice, *fsm.Job)
		want   bool
	}{
		"the last pass":       {func(*notice, *fsm.Job) {}, true},
		"a failure":           {func(n *notice, _ *fsm.Job) { n.Kind = fsm.NoticeJobFailed }, false},
		"a recovery":          {func(n *notice, _ *fsm.Job) { n.Closes = []string{fsm.NoticeJobFailed} }, false},
		"before the attempt":  {func(n *notice, _ *fsm.Job) { n.At-- }, false},
		"before the switch":   {func(_ *notice, j *fsm.Job) { j.Watch = &fsm.Watch{Cutover: fsm.Cutover{Switched: 6}} }, true},
		"after the switch":    {func(_ *notice, j *fsm.Job) { j.Watch = &fsm.Watch{Cutover: fsm.Cutover{Switched: 5}} }, false},
		"sent late":           {func(_ *notice, j *fsm.Job) { j.Attempt.Done, j.Attempt.Pass = true, 2 }, true},
		"a later pass":        {func(_ *notice, j *fsm.Job) { j.Attempt.Done = true }, false},
		"no cutover":          {func(_ *notice, j *fsm.Job) { j.Attempt = nil }, false},
		"the check":           {func(_ *notice, j *fsm.Job) { *j = fsm.Job{ID: fsm.CheckID("j"), Derived: &fsm.Derived{Job: "j"}} }, true},
		"another derived job": {func(_ *notice, j *fsm.Job) { *j = fsm.Job{ID: "back", Derived: &fsm.Derived{Job: "j"}} }, false},
	} {
		n, job := &notice{Kind: fsm.NoticeJobDone, At: 5, Pass: 2}, &fsm.Job{ID: "j", Attempt: &fsm.Attempt{Began: 5, Pass: 1}}
		c.change(n, job)
		if got := isCutoverStep(n, job); got != c.want {
			t.Errorf("%s: isCutoverStep() = %v, want %v", name, got, c.want)
		}
	}
}

func TestHasRecentAttempt(t *testing.T) {
	done := &fsm.Attempt{Done: true}
	for name, c := range map[string]struct {
		job  *fsm.Job
		want bool
	}{
		"no cutover":     {&fsm.Job{State: fsm.Running}, false},
		"a day ago":      {&fsm.Job{State: fsm.Succeeded, Attempt: done, Finished: 1}, true},
		"longer ago":     {&fsm.Job{State: fsm.Succeeded, Attempt: done}, false},
		"still open":     {&fsm.Job{State: fsm.Succeeded, Attempt: &fsm.Attempt{}}, true},
		"still watching": {&fsm.Job{State: fsm.Waiting, Attempt: done}, true},
	} {
		if got := hasRecentAttempt(c.job, time.Unix(0, 1).Add(maxCutoverAge)); got != c.want {
			t.Errorf("%s: hasRecentAttempt() = %v, want %v", name, got, c.want)
		}
	}
}

func TestCutoverIsAnnouncedAndWithdrawnOnce(t *testing.T) {
	watching(t, func(t *testing.T, b *watcherBench) {
		b.repeating(fsm.MaxLevel)
		var job fsm.Job
		b.Machine.Read(func(s *fsm.State) { job = *s.Job("j") })
		job.Limits, job.Attempt = fsm.JobLimits{Watch: fsm.WatchSpec{Source: fsm.WatchAuto}}, &fsm.Attempt{Began: 1, Watched: true}
		b.stand.Job = &job
		ready := fsm.Cutover{Stage: fsm.CutoverReady, Stopped: 1, Drained: 2, Ready: 2}
		for _, step := range []struct {
			name  string
			watch fsm.Watch
			want  int
		}{
			{"draining", fsm.Watch{Cutover: fsm.Cutover{Stage: fsm.CutoverDraining, Stopped: 1}}, 0},
			{"in doubt before the announcement", fsm.Watch{Cutover: ready, Gap: &fsm.Gap{}}, 0},
			{"safe to switch", fsm.Watch{Cutover: ready}, 1},
			{"still safe", fsm.Watch{Cutover: ready}, 0},
			{"withdrawn", fsm.Watch{Cutover: ready, Gap: &fsm.Gap{}}, 1},
			{"still withdrawn", fsm.Watch{Cutover: ready, Gap: &fsm.Gap{}}, 0},
		} {
			job.Watch = &step.watch
			before := b.index
			if err := b.watchCutover(t.Context(), &job); err != nil || int(b.index-before) != step.want {
				t.Errorf("%s: watchCutover() = %v after %d posts, want %d", step.name, err, b.index-before, step.want)
			}
		}
	})
}
