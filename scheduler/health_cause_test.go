package scheduler

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestRuleForFileCalls(t *testing.T) {
	for side, want := range map[string][3]bool{"source": {true, false}, "destination": {false, true}, "": {true, true}} {
		got := [3]bool{mayBeDirectory(side, true, false), mayBeDirectory(side, false, true), mayBeDirectory(side, false, false)}
		if got != want {
			t.Errorf("mayBeDirectory(%q) = %v from a disk, to a disk and between buckets; want %v", side, got, want)
		}
	}
}

func TestRuleForBucketSetup(t *testing.T) {
	for code, want := range map[fsm.CauseCode]bool{"preflight": true, "cannot_open": false, "no_nodes": false, "outage": false} {
		if got := hasNodeForSetup(0, code); got != want {
			t.Errorf("hasNodeForSetup(0, %q) = %v, want %v", code, got, want)
		}
	}
	if !hasNodeForSetup(1, "") {
		t.Error("hasNodeForSetup() = false with a ready node, want true")
	}
}

func TestRuleForAnAbsentOwner(t *testing.T) {
	for name, c := range map[string]struct {
		awaitsPlace, drains bool
		available, checking int
		want                bool
	}{
		"the job waits for its directories": {true, false, 1, 1, true},
		"no other node":                     {false, false, 0, 0, true},
		"the others fail for other reasons": {false, false, 1, 0, false},
		"draining, and the others fail":     {false, true, 1, 0, true},
		"draining, and one is checking":     {false, true, 1, 1, false},
	} {
		if got := needsOwner(c.awaitsPlace, c.drains, c.available, c.checking); got != c.want {
			t.Errorf("%s: needsOwner() = %v, want %v", name, got, c.want)
		}
	}
}
