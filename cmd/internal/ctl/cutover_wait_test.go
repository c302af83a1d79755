package ctl

import (
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

func applyingJob() *client.Job {
	return &client.Job{ID: "j", State: fsm.Waiting, Pass: 1, Watch: &client.Watch{State: client.WatchApplying, LastFullPass: &client.FullPass{}}}
}

func TestCutoverAndStatusNameObstacles(t *testing.T) {
	t.Parallel()
	for want, edit := range map[string]func(*client.Job){
		"paused":                  func(j *client.Job) { j.State = fsm.Paused },
		"outside its time window": func(j *client.Job) { j.Class, j.Reason = fsm.WindowClass, "outside its time window" },
		"3 objects failed":        func(j *client.Job) { j.State, j.Reason = fsm.Failed, "3 objects failed" },
		"2 keys are failing":      func(j *client.Job) { j.Watch.Failing = 2 },
		"raise delete.max":        func(j *client.Job) { j.Watch.Held = 1 },
		"access denied":           func(j *client.Job) { j.Watch.Problem = "access denied" },
		"until pass 2 succeeds":   func(j *client.Job) { j.Watch.Gap = &client.Gap{Pass: 2} },
		"9 keys pending, lag 6s":  func(j *client.Job) { j.Watch.Backlog, j.Watch.LagSeconds = 9, 6 },
	} {
		j := applyingJob()
		edit(j)
		texts := map[string]string{"lagObstacle": lagObstacle(j, 5*time.Second), "jobText": jobText(j, false)}
		j.Watch.Cutover = &client.Cutover{Stage: client.CutoverDraining, StoppedAt: new(time.Now())}
		texts["cutoverObstacle"] = cutoverObstacle(j)
		for name, got := range texts {
			if !strings.Contains(got, want) || strings.Contains(got, "in sync") {
				t.Errorf(`%s() = %q, want %q and not "in sync"`, name, got, want)
			}
		}
		if isFinal(j) || jobstatus.IsOver(j) != (j.State == fsm.Paused) {
			t.Errorf("%s: isFinal() = %v and IsOver() = %v; want only a pause to end status --watch", want, isFinal(j), jobstatus.IsOver(j))
		}
	}
}

func TestCutoverNoticesLateWrites(t *testing.T) {
	t.Parallel()
	j, stopped := applyingJob(), time.Now()
	j.Watch.Cutover = &client.Cutover{Stage: client.CutoverDraining, StoppedAt: &stopped}
	for after, want := range map[time.Duration]bool{time.Second: false, time.Minute: true} {
		j.Watch.LastChangeAt = new(stopped.Add(after))
		if got := cutoverObstacle(j); strings.Contains(got, "still be arriving") != want {
			t.Errorf("cutoverObstacle(change after %v) = %q, want a remark on writes: %v", after, got, want)
		}
	}
}

func TestCutoverWithoutEventsIgnoresTheGap(t *testing.T) {
	t.Parallel()
	j := applyingJob()
	j.Watch.State, j.Watch.Gap = client.WatchPolling, &client.Gap{}
	if got := lagObstacle(j, time.Second); got != "" {
		t.Errorf("lagObstacle(polling job) = %q, want none", got)
	}
}

func TestCutoverOutlastsAFailedPassBeforeTheLastOne(t *testing.T) {
	t.Parallel()
	comparing := &client.Cutover{Stage: client.CutoverComparing}
	for name, c := range map[string]struct {
		job  client.Job
		want bool
	}{
		"watching":     {client.Job{State: fsm.Failed, Watch: &client.Watch{Cutover: comparing}}, true},
		"running":      {client.Job{State: fsm.Running, Watch: &client.Watch{Cutover: comparing}}, false},
		"draining":     {client.Job{State: fsm.Failed, Watch: &client.Watch{Cutover: &client.Cutover{Stage: client.CutoverDraining}}}, false},
		"not watching": {client.Job{State: fsm.Failed, Final: &client.Final{Step: "pass", Cutover: comparing}}, false},
	} {
		co := &cutover{}
		if err := co.setStatus(&c.job); err != nil {
			t.Fatal(err)
		}
		if got := co.comparisonFailed(&client.Job{State: fsm.Running}, 0); got != c.want {
			t.Errorf("comparisonFailed(%s job) = %v, want %v", name, got, c.want)
		}
	}
}
