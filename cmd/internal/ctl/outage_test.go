package ctl

import (
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// TestStatusShowsOutages: the status in full and in a line says the same, and how many nodes get no answer.
func TestStatusShowsOutages(t *testing.T) {
	since := time.Now().Add(-time.Minute)
	want := "destination has been unavailable since " + since.Format(time.TimeOnly) + " (connection refused)"
	job := &client.Job{
		ID: "j", State: fsm.Running, Nodes: []client.Node{{ID: "n", Ready: true}, {ID: "m", Ready: true}},
		Outages: []client.Outage{{Side: "destination", Since: since, Reason: "connection refused", Nodes: []string{"n"}}},
	}
	for _, text := range []string{jobText(job, false), jobLine(job)} {
		if !strings.Contains(text, want+" on 1 of 2 nodes") {
			t.Errorf("status text = %s, want it to contain %q", text, want+" on 1 of 2 nodes")
		}
	}
}
