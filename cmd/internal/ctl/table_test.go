package ctl

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/render"
	"github.com/bucketbrigade/brigade/test/output"
)

func plain(word string) string { return word }

// longJobs are jobs whose every column is as wide as it gets.
func longJobs() *client.JobList {
	eta := int64(47*3600 + 59*60)
	wide := client.Job{
		ID: strings.Repeat("photos-of-2019.", 8) + "12345678", State: fsm.Succeeded, Pass: 98765,
		Objects: client.Objects{Listed: 1 << 40, Found: 987_654_321, Failed: 987_654_321},
		Bytes:   client.Bytes{Copied: 1023 << 40}, Rate: client.Rate{BytesPerSecond: 1023 << 30}, ETASeconds: &eta,
	}
	return &client.JobList{Jobs: []client.Job{wide, {ID: "a", State: fsm.Running, Pass: 1, ListingDone: true, Objects: client.Objects{Listed: 4, Found: 1}}}}
}

func longMachines() *client.Machines {
	return &client.Machines{Nodes: []client.Machine{
		{
			ID: "0123456789abcdef0123456789abcdef", Address: "[fe80:1234:5678:9abc:def0:1234:5678:9abc]:65535", State: client.Draining, Disk: client.DiskLow,
			Role: "nonvoter", Slots: 1024, Busy: 1024, BytesPerSecond: 1023 << 20, Version: "10.20.30-rc.1+0123456789ab",
		},
		{ID: "b", Address: "10.0.0.1:7461", State: client.Alive, Role: "leader", Slots: 8, Version: "0.3.0"},
	}}
}

// TestMachinesThatAreGone show no work, and those that left no role.
func TestMachinesThatAreGone(t *testing.T) {
	got := machineTable(&client.Machines{Nodes: []client.Machine{
		{Name: "a", State: client.Dead, Role: "voter", Busy: 8}, {Name: "b", State: client.Left, Role: "nonvoter", Busy: 8},
	}}, plain)
	want := "NODE ADDRESS STATE ROLE BUSY RATE VERSION CPU MEMORY FREE DISK SEEN JOBS a dead voter - - - - - - - b left - - - - - - - -"
	if strings.Join(strings.Fields(got), " ") != want {
		t.Errorf("node table = %s, want the fields %q", got, want)
	}
}

// TestTablesFit: whatever is in them, tables fit 80 columns, or 120 for nodes, and show all of it.
func TestTablesFit(t *testing.T) {
	jobs := jobTable(longJobs(), plain)
	const wantJobs = `
JOB            STATE       PASS  PROGRESS       FAILED  COPIED      RATE     ETA
photos-of-201  succeeded  98765  987.6 M…  987,654,321  1.1 PB  1.1 TB/s  47h59m
9.photos-of-2
019.photos-of
-2019.photos-
of-2019.photo
s-of-2019.pho
tos-of-2019.p
hotos-of-2019
.photos-of-20
19.12345678
a              running        1       25%            0     0 B     0 B/s       -
`
	if d := cmp.Diff(strings.TrimPrefix(wantJobs, "\n"), jobs+"\n"); d != "" {
		t.Errorf("job table mismatch (-want +got):\n%s", d)
	}
	machines := machineTable(longMachines(), plain)
	fitsMachineWidth(t, machines)
	const wantMachines = `
NODE          ADDRESS      STATE         ROLE           BUSY      RATE  VERSION       CPU  MEMORY  FREE DISK  SEEN  JOBS
0123456789ab  [fe80:1234:  draining,     nonvoter  1024/1024  1.1 GB/s  10.20.30-rc.    -       -          -  now   -
              5678:9abc:d  disk low                                     1+0123456789
              ef0:1234:56                                               ab
              78:9abc]:65
              535
b             10.0.0.1:74  alive         leader          0/8     0 B/s  0.3.0           -       -          -  now   -
              61
`
	if d := cmp.Diff(strings.TrimPrefix(wantMachines, "\n"), machines+"\n"); d != "" {
		t.Errorf("node table mismatch (-want +got):\n%s", d)
	}
	set := render.Table{Header: []string{"setting", "value", "origin", "meaning"}, Shrink: []int{2, 4}, Wrap: []int{4}}
	for _, s := range []string{"max-worker-num", "webhook.operations.secret"} {
		set.Add(s, strings.Repeat("v", 60), "default", "what a setting that takes many words to explain means to whoever reads about it, in the end")
	}
	held := &machineDocument{Nodes: []machineWork{{longMachines().Nodes[0], []client.HeldTask{{
		ID: 1 << 63, Job: longJobs().Jobs[0].ID, Kind: fsm.RelistTask, Objects: 987_654_321, Bytes: 1023 << 30, From: strings.Repeat("深い/フォルダ/", 20),
	}}}}}
	fitsMachineWidth(t, machineText(held, plain))
	long, at := strings.Repeat("0123456789abcdef", 8), time.Date(2026, 12, 31, 23, 59, 59, 0, time.UTC)
	for what, shown := range map[string]string{
		"history": historyTable([]client.Event{{At: at, Actor: long[:64], From: "fe80:1234:5678:9abc:def0:1234:5678:9abc", Verb: "token-add", Target: long}}),
		"tokens":  tokenTable([]client.TokenInfo{{Name: long[:64], Role: fsm.Operator, CreatedAt: &at, ExpiresAt: &at, Expired: true}}),
		"jobs":    jobs, "settings": set.String(),
	} {
		output.Fits(t, what, shown)
		t.Logf("%s:\n%s", what, shown)
	}
	for _, all := range []string{"0123456789ab", "leader", "draining", "disk low"} {
		output.Contains(t, "machines", machines, all)
	}
}

// TestColours: words have colours on a terminal, unless NO_COLOR asks for none or the output is none.
func TestColours(t *testing.T) {
	for _, test := range []struct {
		terminal bool
		env      map[string]string
		want     bool
	}{
		{false, nil, false}, {true, nil, true}, {true, map[string]string{"NO_COLOR": "1"}, false}, {true, map[string]string{"TERM": "dumb"}, false},
	} {
		a := &app{Env: &cli.Env{App: &term.App{Terminals: term.Terminals{Out: test.terminal}, Getenv: func(name string) string { return test.env[name] }}}}
		shown := jobTable(longJobs(), a.painter()) + "\n" + machineTable(longMachines(), a.painter())
		if got := strings.Contains(shown, "\x1b["); got != test.want {
			t.Errorf("on a terminal %v with %v: coloured %v", test.terminal, test.env, got)
		}
		output.Fits(t, "coloured", jobTable(longJobs(), a.painter()))
		fitsMachineWidth(t, shown)
		if test.want {
			output.Contains(t, "jobs", shown, "\x1b[32msucceeded\x1b[0m", "\x1b[33mdraining,")
		}
	}
}

// TestWhenAJobIsOver: a job that goes on by itself is not.
func TestWhenAJobIsOver(t *testing.T) {
	soon := time.Now()
	for _, test := range []struct {
		job  client.Job
		want bool
	}{
		{client.Job{State: fsm.Pending}, false}, {client.Job{State: fsm.Running}, false}, {client.Job{State: fsm.Waiting}, true},
		{client.Job{State: fsm.Paused}, true}, {client.Job{State: fsm.Succeeded}, true}, {client.Job{State: fsm.Canceled}, true},
		{client.Job{State: fsm.Failed}, true}, {client.Job{State: fsm.Failed, NextRetryAt: &soon}, false},
	} {
		if got := jobstatus.IsOver(&test.job); got != test.want {
			t.Errorf("IsOver() in state %s = %v, want %v", test.job.State, got, test.want)
		}
	}
}
