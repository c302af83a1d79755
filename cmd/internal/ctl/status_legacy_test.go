package ctl

import (
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func TestOldFormats(t *testing.T) {
	began, eta := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC), int64(3725)
	running := client.Job{
		ID: "photos", State: fsm.Running, StartedAt: &began, ETASeconds: &eta, Rate: client.Rate{BytesPerSecond: 2048},
		Objects: client.Objects{Found: 1, Listed: 4}, Bytes: client.Bytes{Found: 10, Listed: 40}, Tasks: client.Tasks{Running: 2, Pending: 3, Done: 1},
	}
	tasks := []client.HeldTask{{ID: 7, Objects: 1, Bytes: 10, AllObjects: 4, AllBytes: 40}, {ID: 9, Objects: 2, Bytes: 7}}
	want := `-------------- job stats ---------------
---------------- job stat ------------------
JobName:photos
JobState:Running
PendingTasks:3
DispatchedTasks:2
RunningTasks:2
SucceedTasks:1
FailedTasks:0
ScanFinished:false
RunningTasks Progress:
15DB2882E0B546D01A5EFD4E53D495A4_1767323045000:10/40 1/4
4F785343ED48FE0AFD03E7B961AC61D8_1767323045000:7/7 2/2
----------------------------------------
`
	if got := ossimportStat([]client.Job{running}, nil, map[string][]client.HeldTask{"photos": tasks}); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if got := ossimportStat(nil, nil, nil); got != "no jobs is running or finished.\n" {
		t.Errorf("ossimportStat(nil, nil, nil) = %q, want %q", got, "no jobs is running or finished.\n")
	}
	line := "\tphotos\trunning\t-\ttransfer\t1/4\t10/40\t2026-01-02 11:04:05\t25%\t2 KB/s\t1h 2m 5s left\n"
	if got := osstransferLine(&running, false, began.In(time.FixedZone("CST", 8*3600))); got != line {
		t.Errorf("got %q, want %q", got, line)
	}
	machines := &client.Machines{Leader: "a", Nodes: []client.Machine{
		{ID: "a", Address: "10.0.0.1:7461", State: client.Alive, Slots: 4, Busy: 1}, {ID: "b", Address: "10.0.0.2:7461", State: client.Dead},
	}}
	if got, want := osstransferMachines(machines), "*10.0.0.1, s3transfer is ok\n\tmax-worker-num:4\tactive:4\tbusy:1\tready:3\n10.0.0.2, s3transfer is closed\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOsstransferTimeLeftWithoutAnETA(t *testing.T) {
	now := time.Now()
	for name, test := range map[string]struct {
		change func(*client.Job)
		want   string
	}{
		"by bytes":    {func(*client.Job) {}, "0h 1m 30s"},
		"by objects":  {func(j *client.Job) { j.Bytes = client.Bytes{} }, "0h 0m 9s"},
		"large file":  {func(j *client.Job) { j.Done = &client.Done{Bytes: 995, OfBytes: 1000} }, "0h 0m 1s"},
		"with an ETA": {func(j *client.Job) { j.ETASeconds = new(int64(7)) }, "0h 0m 7s"},
		"very slow":   {func(j *client.Job) { j.Rate.BytesPerSecond = 1e-12 }, "8760h 0m 0s"},
		"no rate":     {func(j *client.Job) { j.Rate = client.Rate{} }, "0h 0m 0s"},
		"no leader":   {func(j *client.Job) { j.Stale = true }, "0h 0m 0s"},
	} {
		j := &client.Job{
			State: fsm.Running, StartedAt: &now, Rate: client.Rate{BytesPerSecond: 10, ObjectsPerSecond: 1},
			Objects: client.Objects{Found: 1, Listed: 10}, Bytes: client.Bytes{Found: 100, Listed: 1000},
		}
		test.change(j)
		if got := osstransferLine(j, false, now); !strings.HasSuffix(got, "\t"+test.want+" left\n") {
			t.Errorf("%s: osstransferLine() = %q, want %s left", name, got, test.want)
		}
	}
}

func TestOsstransferMachinesWithoutALeader(t *testing.T) {
	const want = "10.0.0.1, s3transfer is closed\n\tthe node runs, but the cluster has no leader\n"
	for _, m := range []client.Machines{{}, {Leader: "b", Freshness: client.Freshness{Stale: true}}} {
		m.Nodes = []client.Machine{{ID: "a", Address: "10.0.0.1:7461", State: client.Alive}}
		if got := osstransferMachines(&m); got != want {
			t.Errorf("osstransferMachines(%+v) = %q, want %q", m, got, want)
		}
	}
}

// TestOldFormatsInEveryState checks the output of both tools for each state of a job, with and
// without a schedule.
func TestOldFormatsInEveryState(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	next := now.Add(3723 * time.Second)
	const (
		once     = "\tdisable-increment-sync"
		second   = "\tenable-increment-sync\t2th"
		planned  = " start in 1h 2m 3s"
		progress = "\t0/0\t0/0\t2026-01-02 03:04:05\t0%\t0 KB/s\t0h 0m 0s left"
	)
	busy := client.Tasks{Running: 1}
	for _, test := range []struct {
		job         client.Job
		incremental bool
		state, line string
	}{
		{client.Job{State: fsm.Pending}, false, "Running", "ready" + once},
		{client.Job{State: fsm.Pending, Pass: 2}, true, "Running", "ready" + second},
		{client.Job{State: fsm.Running}, false, "Running", "running\tthe job is just to start to execute"},
		{client.Job{State: fsm.Running, StartedAt: &now}, false, "Running", "running\tthe job is not dispatched, please wait..."},
		{client.Job{State: fsm.Running, StartedAt: &now, Tasks: busy, Pass: 2}, true, "Running", "running" + second + "\t-\ttransfer" + progress},
		{client.Job{State: fsm.Running, StartedAt: &now, Tasks: busy, Type: fsm.TypeVerify}, false, "Running", "running\t-\tcheck" + progress},
		{client.Job{State: fsm.Waiting, NextPassAt: &next}, true, "Running", "ready\tenable-increment-sync\t0th" + planned},
		{client.Job{State: fsm.Waiting, Pass: 2, NextPassAt: &next}, true, "Running", "done" + second + planned},
		{client.Job{State: fsm.Succeeded}, false, "Succeed", "done" + once},
		{client.Job{State: fsm.Failed}, false, "Failed", "failed" + once},
		{client.Job{State: fsm.Failed, NextRetryAt: &next}, false, "Running", "ready" + once},
		{client.Job{State: fsm.Failed, Pass: 2, NextRetryAt: &next, NextPassAt: &next}, true, "Running", "ready" + second},
		{client.Job{State: fsm.Failed, Pass: 2, NextPassAt: &next}, true, "Running", "failed" + second + planned},
		{client.Job{State: fsm.Paused, Class: fsm.OperatorClass}, false, "Abort", "paused" + once},
		{client.Job{State: fsm.Paused, Class: fsm.OperatorClass, Pass: 2}, true, "Abort", "paused" + second},
		{client.Job{State: fsm.Paused, Pass: 2, NextPassAt: &next}, true, "Abort", "paused" + second},
		{client.Job{State: fsm.Paused, Class: "auth"}, false, "Failed", "paused" + once},
		{client.Job{State: fsm.Canceled, Pass: 2}, true, "Abort", "failed" + second},
	} {
		j := test.job
		j.ID, j.ListingDone = "j", true
		if got, want := osstransferLine(&j, test.incremental, now), "\tj\t"+test.line+"\n"; got != want {
			t.Errorf("osstransferLine(%s job) = %q, want %q", j.State, got, want)
		}
		stat := ossimportStat([]client.Job{j}, map[string]bool{"j": test.incremental}, nil)
		if !strings.Contains(stat, "JobState:"+test.state+"\n") || strings.Contains(stat, "ScanFinished:false") != test.incremental {
			t.Errorf("ossimportStat(%s job) = %q, want state %s and ScanFinished:%t", j.State, stat, test.state, !test.incremental)
		}
		if strings.HasPrefix(test.line, "failed") && j.State == fsm.Failed && !strings.Contains(stat, "FailedTasks:1\n") {
			t.Errorf("ossimportStat(failed job) = %q, want FailedTasks:1", stat)
		}
	}
}
