package localcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/internal/schedule"
)

// defaultInterval is the default delay between passes with --follow. It matches ossimport and
// osstransfer.
const defaultInterval = 24 * time.Hour

// follow runs an import repeatedly. Each pass behaves like a separate invocation, so job files and
// lists are read again. The loop ends on a signal, on a usage error, if the first pass fails
// fatally, when a stop_after limit is reached, or when the passes converge.
func (a *app) follow(ctx context.Context, f *importFlags, args []string) error {
	came, quiet := a.recordSignals()
	defer quiet()
	listed := int64(0)
	for pass := 1; ; pass++ {
		now := *f
		now.Set, now.notes, now.ended = slices.Clone(f.Set), nil, nil
		now.restart = f.restart && pass == 1
		err := a.importOnce(ctx, &now, args)
		f.moveConfirmed = now.moveConfirmed
		if err == nil && now.sourceEmptied(&listed) {
			err = &exitcode.Error{Code: exitcode.Failed,
				Err: fmt.Errorf("the source is now empty, but previously had %s; check that it is mounted (the "+
					"destination was not changed)",
					display.Plural(listed, "object", "objects"))}
		}
		code := exitcode.Of(err)
		if code == exitcode.Interrupted || code == exitcode.Usage || code == exitcode.Fatal && pass == 1 || ctx.Err() != nil || came() {
			return err
		}
		if now.ended != nil && now.ended.Class == fsm.StopAfterClass {
			return err // only the user may resume after a stop_after limit
		}
		if now.isSettled(time.Now()) {
			a.printSettled(&now)
			return err
		}
		next := now.nextPass(now.schedule, time.Now())
		if exit, ok := errors.AsType[*exitcode.Error](err); ok && exit.Err != nil {
			_, _ = fmt.Fprintln(a.Err, "brigade: "+display.EscapeControls(exit.Error()))
		}
		if !f.json && !f.quiet {
			_, _ = fmt.Fprintf(a.Err, "the next pass starts at %s; press Ctrl-C to stop\n", next.Local().Format(time.DateTime))
		}
		if !a.sleepUntil(ctx, next) {
			return err
		}
	}
}

// sourceEmptied reports whether the pass listed no objects although an earlier pass listed some,
// and updates *listed. It catches a renamed prefix in unattended runs. A move empties its source on
// purpose, an empty list says nothing about the source, and the pass itself judges a directory.
func (f *importFlags) sourceEmptied(listed *int64) bool {
	mayBeEmpty := f.ended != nil && (f.ended.Limits.Move || f.ended.SourceDirs != nil)
	if mayBeEmpty || f.emptyList {
		return false
	}
	if f.ended == nil || f.ended.Counts.Listed == 0 {
		return f.ended != nil && *listed > 0
	}
	*listed = f.ended.Counts.Listed
	return false
}

// printSettled reports that the passes have converged, and explains the remaining cutover steps.
func (a *app) printSettled(f *importFlags) {
	next, ok := schedule.Forecast(f.ended, time.Now())
	if !ok || f.json || f.quiet {
		return
	}
	if f.ended.State == fsm.Failed {
		_, _ = fmt.Fprintln(a.Err, "passes have converged, but the last one failed; fix the failures before you stop writing to the source")
		return
	}
	_, _ = fmt.Fprintf(a.Err, "passes have converged: the next pass will take about %v. Stop writing to the source, "+
		"then run this command once more without --settle\n",
		max(next.Round(time.Second), time.Second))
}

// recordSignals intercepts a.Signals and passes the signals on. The returned function came reports
// whether a signal has arrived, and the function quiet ends the interception. This is needed
// because a signal that arrives just as a pass completes does not show up in the pass's result.
func (a *app) recordSignals() (came func() bool, quiet func()) {
	from, to, done := a.Signals, make(chan os.Signal), make(chan struct{})
	var noted atomic.Bool
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for {
			select {
			case signal := <-from:
				noted.Store(true)
				select {
				case to <- signal:
				case <-done:
					return
				}
			case <-done:
				return
			}
		}
	})
	a.Signals = to
	return noted.Load, func() {
		close(done)
		watcher.Wait()
		a.Signals = from
	}
}

// sleepUntil sleeps until the given time. It returns false if a signal interrupted it.
func (a *app) sleepUntil(ctx context.Context, until time.Time) bool {
	stop := process.WatchSignals(ctx, a.Signals)
	defer stop.Close()
	return tick.Sleep(stop.Soft, time.Until(until))
}

// takeSchedule moves the schedule from j to f. An import runs a single pass unless a flag such as
// --follow asks for more. A watching job keeps its schedule.
func (f *importFlags) takeSchedule(j *conf.Job) {
	if j.Watch.Enabled() {
		return
	}
	f.schedule, j.Schedule = j.Schedule, fsm.Schedule{}
	// A job converted from another tool's file already has a note about its schedule.
	if f.schedule.Repeats() && !f.repeats() && len(j.Notes) == 0 {
		f.notes = append(f.notes, conf.Note{Key: "schedule", Text: "running a single pass; to run on the schedule, use --follow or submit the job to a cluster"})
	}
}

// repeats reports whether the flags ask for more than one pass.
func (f *importFlags) repeats() bool { return f.follow || f.every != 0 || f.settle }

// settles reports whether passes should repeat until they stop getting shorter.
func (f *importFlags) settles(s fsm.Schedule) bool { return f.settle || f.every == 0 && s.UntilSettled }

// isSettled reports whether the passes were meant to converge and have done so.
func (f *importFlags) isSettled(now time.Time) bool {
	return f.settles(f.schedule) && f.ended != nil && schedule.Settles(f.ended, now)
}

// nextPass returns the start time of the next pass, given that a pass ended at now. The flags take
// precedence over the job's schedule. With neither, the delay is defaultInterval.
func (f *importFlags) nextPass(s fsm.Schedule, now time.Time) time.Time {
	if f.every > 0 {
		return now.Add(f.every)
	}
	if f.settles(s) {
		if f.ended == nil { // the pass failed to start
			return now.Add(fsm.MinEvery)
		}
		return now
	}
	if next := schedule.Next(s, now); !next.IsZero() {
		return next
	}
	return now.Add(defaultInterval)
}
