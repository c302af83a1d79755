//go:build integration

// Package requests_test counts the requests that the program sends, with and without interruptions.
package requests_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/busy"
)

var program string

func TestMain(m *testing.M) {
	binary.Main(func(path, _ string) (int, error) {
		program = path
		if err := binary.UseScratch(); err != nil {
			return 1, err
		}
		return m.Run(), nil
	})
}

const (
	budgetObjects = 200
	budgetFixed   = 30 // the requests of a run that do not depend on the number of objects
	// budgetMigration is what a migration adds to that for its own plan, the buckets' settings and the
	// permissions of its last pass.
	budgetMigration = 50
	// budgetSample is what the plan and the pass of a first migration each add for their sample of ACLs.
	budgetSample = 64 + 16
	// withEvidence prepares nothing. It marks a step that saves requests through the job's state, which
	// brigade plan does not read.
	withEvidence = "evidence"

	syncLine, migrateLine = "sync --yes " + deletesAll, "migrate --yes"
	deletesAll            = "--set=delete.max_share=100% --set=delete.max=10000"
)

// step is one command. It runs on the stores and the state that the steps before it have left.
type step struct {
	before    string  // the argument of bench.prepare
	line      string  // the command without its locations
	perObject float64 // the maximum number of requests per object
}

// budgets holds the steps for each pair of stores.
var budgets = map[string][]step{
	"disk s3": {
		{"", "copy", 1}, {withEvidence, "copy", 0}, {"forget", "copy", 1}, {"", "check", 0}, {"change", "copy", 1},
		{"clear", syncLine, 0.1},
	},
	"s3 disk": {{"", "copy", 1}, {"", "copy", 0}, {"", "check", 0}, {"change", "copy", 1}},
	"s3 s3": {
		{"", "copy", 2}, {"", "copy", 0}, {"forget", "copy", 0}, {"", "check", 0}, {"", syncLine, 0}, {"change", "copy", 2},
		{"clear", syncLine, 1.1},
	},
	"s3":              {{"", "ls", 0}, {"", "size", 0}, {"", "rm --recursive --yes " + deletesAll, 0.04}},
	"opaque s3":       {{"", "copy", 2}, {"age", "copy", 0}, {"forget", "copy", 1}},
	"oss same":        {{"", "copy", 2}, {"", "copy", 0}},
	"oss oss":         {{"", migrateLine, 3.1}, {"", migrateLine, 0}, {"", migrateLine + " --final", 2}},
	"history history": {{"", migrateLine, 4}, {"", migrateLine, 0}, {"", migrateLine + " --final", 2}},
}

func (s step) command() string { return strings.Fields(s.line)[0] }

// fixed returns the requests that the step with index i may send whatever the number of objects.
func (s step) fixed(i int) int64 {
	switch {
	case s.command() != "migrate":
		return budgetFixed
	case i > 0:
		return budgetFixed + budgetMigration
	}
	return budgetFixed + budgetMigration + 2*budgetSample
}

// TestHeavyRequestBudgets checks the number of requests that each command sends, and that its plan
// is within 20% of that. The cases run one at a time, because a starved task may repeat requests.
func TestHeavyRequestBudgets(t *testing.T) {
	for ends, steps := range budgets {
		t.Run(ends, func(t *testing.T) {
			b := newBench(t, ends, budgetObjects)
			for i, s := range steps {
				b.prepare(s.before)
				args := append(strings.Fields(s.line), b.places...)
				planned, hasPlan := b.estimate(args)
				b.requests.Store(0)
				b.run(args...)
				got, most := b.requests.Load(), int64(s.perObject*budgetObjects)+s.fixed(i)
				t.Logf("step %d, %s: %d requests, %d planned", i, s.line, got, planned)
				b.checkDeleted(s)
				if got > most {
					t.Errorf("step %d, %s, sent %d requests, want at most %d", i, s.line, got, most)
				}
				if hasPlan && s.before != withEvidence && max(got-planned, planned-got) > got/5+s.fixed(i) {
					t.Errorf("step %d, %s, sent %d requests, want within 20%% of the plan's %d", i, s.line, got, planned)
				}
			}
		})
	}
}

// TestHeavyResumedCopy is the part of TestEveryBudgetWhenResumed that is quick enough for each change.
func TestHeavyResumedCopy(t *testing.T) {
	busy.Parallel(t)
	for _, w := range []way{paused, killedListCommand} {
		compareResumed(t, w, "disk s3", budgets["disk s3"][:1], 600)
	}
	compareResumed(t, fromList, "s3 s3", budgets["s3 s3"][:2], budgetObjects)
}

// estimate returns the number of requests in the plan of a command, if it has one.
func (b *bench) estimate(args []string) (n int64, ok bool) {
	line, ok := map[string]string{
		"copy": "plan", "check": "plan --type=verify", "sync": "plan --set=delete.mode=apply", "migrate": "migrate --dry-run",
	}[args[0]]
	if !ok {
		return 0, false
	}
	rest := slices.DeleteFunc(slices.Clone(args[1:]), func(arg string) bool { return arg == "--yes" })
	out := b.run(slices.Concat(strings.Fields(line), rest, []string{"--json"})...)
	var plan struct {
		Requests struct{ List, Read, Write int64 }
	}
	if err := json.Unmarshal(out, &plan); err != nil {
		b.Fatalf("%s printed %s: %v", line, out, err)
	}
	return plan.Requests.List + plan.Requests.Read + plan.Requests.Write, true
}
