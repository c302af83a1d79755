package migration

import (
	"reflect"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func TestGuide(t *testing.T) {
	stopped := time.Unix(1e9, 0)
	late := new(stopped.Add(time.Minute))
	obstacles := []client.Obstacle{{Code: fsm.DoubtConflicts}}
	in := func(stage string, lastChange time.Duration) func(*client.Job) {
		return func(j *client.Job) {
			j.Watch.Cutover = &client.Cutover{Stage: stage, StoppedAt: &stopped}
			j.Watch.LastChangeAt = new(stopped.Add(lastChange))
			if stage == client.CutoverReady {
				j.Watch.Cutover.ReadyAt = &stopped
			}
		}
	}
	for name, test := range map[string]struct {
		change func(*client.Job)
		want   Guidance
	}{
		"caught up":   {func(*client.Job) {}, Guidance{Due: fsm.StepStopped}},
		"behind":      {func(j *client.Job) { j.Watch.Backlog, j.Watch.LagSeconds = 1, 60 }, Guidance{Delay: DelayBacklog}},
		"an obstacle": {func(j *client.Job) { j.Final.Obstacles = obstacles }, Guidance{Obstacles: obstacles}},
		"draining":    {in(client.CutoverDraining, EventDelay), Guidance{Delay: DelayQuiet}},
		"late write":  {in(client.CutoverDraining, time.Minute), Guidance{Delay: DelayQuiet, LateWrite: time.Minute, LateWriteAt: late}},
		"preparing":   {in(client.CutoverPreparing, time.Minute), Guidance{Delay: DelayQuiet, LateWrite: time.Minute, LateWriteAt: late}},
		"ready":       {in(client.CutoverReady, time.Minute), Guidance{Due: fsm.StepSwitched, LateWriteAt: late}},
		"done":        {in(client.CutoverDone, 0), Guidance{}},
		"withdrawn": {func(j *client.Job) {
			in(client.CutoverReady, 0)(j)
			j.Watch.Cutover.Withdrawn, j.Final.Step = true, string(Blocked)
		}, Guidance{Delay: DelayQuiet, Blocked: true}},
		"ready without watching": {func(j *client.Job) {
			j.Watch, j.Final.Cutover = nil, &client.Cutover{Stage: client.CutoverReady}
		}, Guidance{Due: fsm.StepSwitched}},
	} {
		j := &client.Job{State: fsm.Waiting, Watch: &client.Watch{}, Final: &client.Final{}}
		test.change(j)
		if got := Guide(j, DefaultMaxLag); !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: Guide() = %+v, want %+v", name, got, test.want)
		}
	}
}
