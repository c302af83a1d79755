package ctl

import (
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func TestHaltedJobsOnATerminal(t *testing.T) {
	running := client.Job{ID: "j", State: fsm.Running, Pass: 1, ETASeconds: new(int64(90)), Verdict: &client.Verdict{}}
	running.Rate.BytesPerSecond = 51000
	scheduled := client.Job{
		ID: "later", State: fsm.Waiting, Pass: 1, Verdict: &client.Verdict{Proven: true},
		NextPassAt: new(time.Now().Add(time.Hour)), Settled: true, NextPassSeconds: new(int64(5)),
	}
	finished := client.Job{ID: "done", State: fsm.Succeeded, Pass: 1, Verdict: &client.Verdict{Proven: true}}
	list := &client.JobList{Jobs: []client.Job{running, scheduled, finished}}
	list.Stamp(client.Freshness{Stale: true})
	running.Stale = true
	for _, text := range []string{terminalJobTable(list, func(word string) string { return word }), haltedJobText(&running)} {
		if !strings.Contains(text, "halted") {
			t.Errorf("the status lacks the word halted:\n%s", text)
		}
		for _, word := range []string{"B/s", "1m30s", " ok", "running", " in 59m", "brigade ctl"} {
			if strings.Contains(text, word) {
				t.Errorf("the status contains %q:\n%s", word, text)
			}
		}
	}
}

func TestMarkHalted(t *testing.T) {
	named := client.Freshness{Stale: true, Halt: &client.Halt{Remedy: "start n\x1b2"}}
	down := client.Freshness{Stale: true, Halt: &client.Halt{Needed: 1, Down: []client.HaltedNode{{}}, Remedy: "start n1"}}
	for _, test := range []struct {
		f        client.Freshness
		terminal bool
		want     string
	}{
		{client.Freshness{Stale: true}, false, "table\nno leader is available, so this may be out of date"},
		{named, false, "table\n" + staleNote + "\nstart n\\x1b2"},
		{down, false, "table\n" + staleNote + "\nstart n1; after a permanent loss, see brigade raft recover --help"},
		{named, true, "halted: " + staleNote + "\nto continue: start n\\x1b2\n\ntable"},
	} {
		v := statusView{text: "table"}
		markHalted(&v, test.f, test.terminal)
		if v.text != test.want {
			t.Errorf("markHalted(%+v, %v) gave %q, want %q", test.f, test.terminal, v.text, test.want)
		}
	}
}

func TestUnavailableText(t *testing.T) {
	halted := &client.Problem{Detail: "no state", Halt: &client.Halt{Remedy: "start nas"}}
	for want, err := range map[string]error{
		"halted: no leader is available\nto continue: start nas": halted,
		"waiting for the node to respond: no state":              &client.Problem{Detail: "no state"},
	} {
		if got := unavailableText(err); got != want {
			t.Errorf("unavailableText(%+v) = %q, want %q", err, got, want)
		}
	}
}
