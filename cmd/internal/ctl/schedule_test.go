package ctl

import (
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// TestJobsBetweenPasses: the list says when each goes on. Whoever watches one sees the end of its pass, with the exit code of that.
func TestJobsBetweenPasses(t *testing.T) {
	next := time.Date(2200, 5, 2, 2, 0, 0, 0, time.UTC)
	list := &client.JobList{Jobs: []client.Job{
		{ID: "daily", State: fsm.Waiting, Pass: 3, NextPassAt: &next}, {ID: "ill", State: fsm.Failed, Pass: 1, NextPassAt: &next},
		{ID: "held", State: fsm.Paused, Pass: 1, NextPassAt: &next, Reason: "night"}, {ID: "once", State: fsm.Succeeded, Pass: 1},
	}}
	text := jobTable(list, func(word string) string { return word })
	for _, want := range []string{"daily will start pass 4 at 2200-05-02T02:00:00Z", "ill will start pass 2 at", "held is paused: night"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	if strings.Contains(text, "held will start") || strings.Contains(text, "once will start") {
		t.Errorf("output announces a start for job held or once, want neither:\n%s", text)
	}
	waiting := &list.Jobs[0]
	if code := jobstatus.ExitCode(waiting); code != exitcode.Fatal {
		t.Errorf("without a verdict, ExitCode() = %d, want %d", code, exitcode.Fatal)
	}
	waiting.Verdict = &client.Verdict{Proven: true}
	if code := jobstatus.ExitCode(waiting); !jobstatus.IsOver(waiting) || code != exitcode.OK {
		t.Errorf("over: %t, exit code %d", jobstatus.IsOver(waiting), code)
	}
	now := time.Now()
	if asked := (&client.Job{State: fsm.Waiting, NextPassAt: &now}); jobstatus.IsOver(asked) {
		t.Error("a pass that was asked for is over before it began")
	}
}

// TestSettledJobs: a job, and the list of all, say what is left to do for a switch, and since when both sides are in step.
func TestSettledJobs(t *testing.T) {
	since, long := time.Date(2026, 5, 2, 21, 14, 2, 0, time.UTC), int64(130)
	j := client.Job{ID: "photos", State: fsm.Succeeded, Pass: 4, Settled: true, InStepSince: &since, NextPassSeconds: &long}
	list := jobTable(&client.JobList{Jobs: []client.Job{j}}, func(word string) string { return word })
	for _, text := range []string{jobText(&j, false), list} {
		for _, want := range []string{"in sync", "since 2026-05-02T21:14:02Z", "would take about 2m", "then run: brigade ctl run photos"} {
			if !strings.Contains(text, want) {
				t.Errorf("no %q in\n%s", want, text)
			}
		}
	}
	j.Settled = false
	if text := jobText(&j, false); strings.Contains(text, "stop writing") || !strings.Contains(text, "forecast") {
		t.Errorf(`jobText() = %s, want a forecast without "stop writing"`, text)
	}
}

func TestJobInSyncMentionsWhatItLeavesOut(t *testing.T) {
	for want, objects := range map[string][2]int64{
		"at that time":                           {0, 0},
		"except filtered objects":                {1, 0},
		"except dead links":                      {0, 1},
		"except filtered objects and dead links": {1, 1},
	} {
		j := client.Job{InStepSince: new(time.Unix(1e9, 0))}
		j.Objects.Filtered, j.Objects.DeadLinks = objects[0], objects[1]
		if got := settledLines(&j)[0][1]; !strings.HasSuffix(got, want) {
			t.Errorf("the row is %q, want it to end in %q", got, want)
		}
	}
}
