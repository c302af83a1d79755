package switchover

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// This file has the slow work, which is done while applications write freely.

const (
	idlePoll = 250 * time.Millisecond
	// maxFailedPasses is the number of passes that may fail during one wait. A busy source can fail a few.
	maxFailedPasses = 3
	// repeatTimeout is how long a failed pass may wait to be repeated. One that waits longer needs the
	// operator, for example to approve its deletions.
	repeatTimeout = 30 * time.Second
)

// MaxLag returns the lag above which no hold begins, because the job could not drain in time.
func (s *Switch) MaxLag() time.Duration { return max(s.Deadline/4, 2*time.Second) }

// compare runs a full pass, which finds the changes whose events were lost unnoticed.
func (s *Switch) compare(ctx context.Context) (*client.Job, error) {
	before, err := s.Host.Job(ctx)
	if err != nil {
		return nil, err
	}
	if err := s.step(ctx, fsm.GateCompare, ""); err != nil {
		return nil, fmt.Errorf("begin the comparison: %w", err)
	}
	j, err := s.awaitCaughtUp(ctx)
	if err != nil {
		return nil, err
	}
	if !eventsArrive(j.Watch.Source, before.Watch.Received, j.Watch.Received, j.Objects.Copied) {
		return nil, errors.New("no event has shown that the source reports its changes; " +
			"check its notifications, and run the command again while an application writes")
	}
	return j, nil
}

// eventsArrive reports whether a feed of the given kind is known to work. before and after count its events
// around a comparison, which had to copy some objects. MinIO's stream proves itself with its pings.
func eventsArrive(kind string, before, after, copied int64) bool {
	if kind == fsm.WatchMinIO || after > before {
		return true
	}
	return after > 0 && copied == 0
}

func (s *Switch) awaitCaughtUp(ctx context.Context) (*client.Job, error) {
	return s.await(ctx, "", func(j *client.Job) bool { return migration.DelayOf(j, s.MaxLag()) == migration.NoDelay })
}

// prepare begins an attempt, and waits until the late settings and the users are installed.
func (s *Switch) prepare(ctx context.Context, attempt string) error {
	if err := s.step(ctx, fsm.GatePrepare, attempt); err != nil {
		return retryable{fmt.Errorf("begin the attempt: %w", err)}
	}
	_, err := s.await(ctx, attempt, func(j *client.Job) bool { return j.Watch.Cutover.Prepared && j.Watch.Lag() <= s.MaxLag() })
	return err
}

// await polls the job until it is ready, or has an obstacle. attempt is "" if none has begun.
func (s *Switch) await(ctx context.Context, attempt string, ready func(*client.Job) bool) (*client.Job, error) {
	failed := map[uint64]time.Time{} // by pass: when its failure was first seen
	sawPass := false                 // a failure from before may have been remedied since
	for began := time.Now(); ; {
		j, err := s.Host.Job(ctx)
		if err != nil {
			return nil, err
		}
		sawPass = sawPass || j.State == fsm.Running
		if j.State == fsm.Failed && failed[j.Pass].IsZero() {
			failed[j.Pass] = time.Now()
		}
		staysFailed := j.State == fsm.Failed && time.Since(failed[j.Pass]) > repeatTimeout
		switch err := obstacle(j); {
		case !isCurrent(j, attempt):
			return nil, errTakenOver
		case err != nil:
			return nil, err
		case erasedObstacle(j) != nil && (sawPass || staysFailed):
			return nil, erasedObstacle(j)
		case len(failed) >= maxFailedPasses, staysFailed:
			return nil, &exitcode.Error{Code: exitcode.Failed, Err: errors.New("the comparison keeps failing: " + display.Printable(j.Reason))}
		case ready(j):
			return j, nil
		}
		s.UI.Waiting(j)
		if err := s.keepWaiting(ctx, began, idlePoll); err != nil {
			return nil, err
		}
	}
}

// keepWaiting sleeps, unless the wait that began at the given time must end.
func (s *Switch) keepWaiting(ctx context.Context, began time.Time, d time.Duration) error {
	if s.Timeout > 0 && time.Since(began) > s.Timeout {
		return fmt.Errorf("timed out after %v", s.Timeout)
	}
	tick.Sleep(ctx, d)
	return ctx.Err()
}

// isCurrent reports whether the job's cutover is the given attempt or, if that is "", whether it has none.
func isCurrent(j *client.Job, attempt string) bool {
	c := j.Watch.Cutover
	if attempt == "" {
		return c == nil
	}
	return c != nil && c.GateAttempt == attempt
}

// erasedObstacle returns an error if the job's pass has failed because it must not undo a removal.
func erasedObstacle(j *client.Job) error {
	for _, o := range migration.ObstaclesOf(j) {
		isRemoval := o.Code == doubt.Erased || o.Code == fsm.DoubtRevives
		if isRemoval && j.State == fsm.Failed {
			return &exitcode.Error{Code: exitcode.Failed, Err: errors.New("it is not safe to switch: " + o.Text)}
		}
	}
	return nil
}

// obstacle returns an error for a state that waiting does not end.
func obstacle(j *client.Job) error {
	w := j.Watch
	if w.Incomplete {
		return errors.New("a switch through a gate needs an event for every change: " + display.OneLine(w.Detail) +
			"; use an ordinary cutover, which runs a full pass after writes have stopped")
	}
	if w.State == client.WatchPolling {
		return errors.New("a switch through a gate needs the source's events: " + display.OneLine(w.Detail))
	}
	if j.State != fsm.Waiting || w.Gap != nil { // The pass may remove it.
		return nil
	}
	var texts []string
	for _, o := range migration.ObstaclesOf(j) {
		texts = append(texts, o.Text)
	}
	if w.Held > 0 {
		texts = append(texts, w.Problem)
	}
	lasting := doubt.First(j.Verdict, doubt.Kind.StopsCutover)
	if texts == nil && lasting != nil {
		texts = append(texts, lasting.Text)
	}
	if texts == nil {
		return nil
	}
	return &exitcode.Error{Code: exitcode.Differs, Err: errors.New("it is not safe to switch: " + display.Printable(strings.Join(texts, "; ")))}
}
