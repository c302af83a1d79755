//go:build linux

package chaos_test

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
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
	minutes := number(t, "CHAOS_MINUTES", 0)
	seed := number(t, "CHAOS_SEED", uint64(time.Now().UnixNano())%1e9)
	if minutes > 0 || os.Getenv("CHAOS_SEED") != "" {
		run(t, draw(seed, max(short, time.Duration(minutes)*time.Minute)))
		return
	}
	for name, seed := range map[string]uint64{"known": known} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(t, draw(seed, short))
		})
	}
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
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// run plays a plan while operators work, and judges what came of it. It ends at the first finding.
func run(t *testing.T, p *plan) {
	t.Log(p)
	w := newWorld(t, p)
	ctx, cancel := context.WithCancel(t.Context())
	var operators sync.WaitGroup
	defer operators.Wait()
	defer cancel()
	operate := func(work func(context.Context) error) {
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
		operate(func(ctx context.Context) error { return j.live(ctx, t) })
	}
	var judges []func(*testing.T)
	if !p.old { // a deposed leader of the release refuses verbs by what it knew last
		c := &contest{world: w, histories: map[string][]porcupine.Operation{}}
		for i := range rivals {
			operate(func(ctx context.Context) error { return c.compete(ctx, w.random(fmt.Sprint("rival", i))) })
		}
		judges = append(judges, c.judge)
	}
	if p.has(noMail) {
		mail := newPost(t, w)
		operate(mail.order)
		judges = append(judges, mail.judge)
	}
	w.play(t)
	working, done := context.WithCancel(ctx)
	go func() {
		operators.Wait()
		done()
	}()
	for sleep(working, poll) {
		w.supervise(t)
	}
	for _, judge := range append(judges, w.judgeNodes, w.judgeLog) {
		judge(t)
	}
}

// finding marks what is held against the program, as opposed to trouble with the test's own tools.
const finding = "FINDING:"
