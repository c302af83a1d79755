//go:build integration && linux

package chaos_test

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// Without settings a known seed is played for so long.
const (
	known = 1
	short = 25 * time.Second
)

// jobs is how many copy at the same time. The last one writes to a folder that all nodes share, the others to buckets.
const jobs = 3

// TestChaos plays the seed that CHAOS_SEED names for CHAOS_MINUTES.
func TestChaos(t *testing.T) {
	t.Parallel()
	minutes := number(t, "CHAOS_MINUTES", 0)
	seed := number(t, "CHAOS_SEED", uint64(time.Now().UnixNano())%1e9)
	if minutes == 0 {
		seed = number(t, "CHAOS_SEED", known)
	}
	run(t, draw(seed, max(short, time.Duration(minutes)*time.Minute), chosenFaults(t)...))
}

// chosenFaults returns the operations and the faults of nodes whose names match the regular
// expression in CHAOS_ONLY, or nil if that is not set.
func chosenFaults(t *testing.T) []fault {
	t.Helper()
	text := os.Getenv("CHAOS_ONLY")
	if text == "" {
		return nil
	}
	pattern, err := regexp.Compile(text)
	must(t, err)
	all := slices.Concat(allOperations, ofNodes)
	chosen := slices.DeleteFunc(slices.Clone(all), func(f fault) bool { return !pattern.MatchString(string(f)) })
	if len(chosen) == 0 {
		t.Fatalf("CHAOS_ONLY=%s matches none of %q", text, all)
	}
	return chosen
}

// number reads a setting of the run.
func number(t *testing.T, name string, usual uint64) uint64 {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return usual
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("cannot parse %s as an unsigned integer: %v", name, err)
	}
	return n
}

// run plays a plan while operators work, and judges what came of it. It ends at the first finding.
func run(t *testing.T, p *plan) {
	p.addWorkerFaults()
	t.Log(p)
	w := newWorld(t, p)
	ctx, cancel := context.WithCancel(t.Context())
	var owners, others sync.WaitGroup
	defer owners.Wait()
	defer others.Wait()
	defer cancel()
	operate := func(operators *sync.WaitGroup, work func(context.Context) error) {
		operators.Go(func() {
			if err := work(ctx); err != nil && ctx.Err() != nil {
				t.Log("interrupted:", err)
			} else if err != nil {
				t.Errorf("%s %v", finding, err)
			}
		})
	}
	for i := range jobs {
		j := newJob(t, w, i)
		w.jobs = append(w.jobs, j)
		operate(&owners, func(ctx context.Context) error { return j.live(ctx, t) })
	}
	if !p.old { // Their judges expect the fixes of this version.
		tree := newTreeJob(t, w)
		operate(&owners, func(ctx context.Context) error { return tree.live(ctx, t) })
		histories := newHistoryJob(t, w)
		operate(&owners, func(ctx context.Context) error { return histories.live(ctx, t) })
		watch := newWatchJob(t, w)
		operate(&owners, func(ctx context.Context) error { return watch.live(ctx, t) })
	}
	var judges []func(*testing.T)
	if !p.old {
		c := &contest{world: w, histories: map[string][]porcupine.Operation{}}
		for i := range rivals {
			operate(&others, func(ctx context.Context) error { return c.compete(ctx, w.random(fmt.Sprint("rival", i))) })
		}
		judges = append(judges, c.judge)
	}
	operate(&others, w.mail.order)
	judges = append(judges, w.mail.judge)
	operate(&others, w.changeLimits)
	for _, a := range jobAlerts {
		operate(&owners, func(ctx context.Context) error { return w.causeJobAlert(ctx, a) })
	}
	defer w.logPerformed(t)
	w.play(t)
	w.superviseUntil(t, others.Wait)
	for _, judge := range judges { // first, for an owner whose verb was lost waits for minutes
		judge(t)
	}
	w.superviseUntil(t, owners.Wait)
	w.judgePlacement(t)
	w.mail.judgeAlerts(t)
	w.judgeWorkers(t)
	w.removeDestroyed(t)
	w.judgeNodes(t)
	judgeLog(t, w.nodes[0])
}

// superviseUntil keeps the nodes running until wait has returned.
func (w *world) superviseUntil(t *testing.T, wait func()) {
	t.Helper()
	working, done := context.WithCancel(t.Context())
	go func() {
		wait()
		done()
	}()
	for tick.Sleep(working, poll) {
		w.supervise(t)
	}
}

// finding marks what is held against the program, as opposed to trouble with the test's own tools.
const finding = "FINDING:"
