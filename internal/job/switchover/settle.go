package switchover

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// This file keeps writes from going to both servers. Point runs only under a stored decision, and only
// ErrLapsed withdraws one.

const (
	// settleTimeout is how long an unknown result of Point, or a host that is down, is waited for.
	settleTimeout = time.Minute
	// releaseTimeout is how long Release is repeated. The gate also ends a hold automatically.
	releaseTimeout = 5 * time.Second
	repeatPause    = 250 * time.Millisecond
)

var (
	// errUnsettled marks the errors after which the command cannot say which server the applications use.
	errUnsettled = errors.New("run the same command again to settle the switch")
	errTakenOver = fmt.Errorf("another command has changed the cutover; once that has ended, %w", errUnsettled)
	errWentBack  = errors.New("the job has switched earlier, but the gate points at the source again; " +
		"another switch needs a released destination: see \"Switching again\" in docs/reference/switch.md")
)

// Recover ends the attempt of an earlier command, if there is one, and reports whether the job has switched.
func (s *Switch) Recover(ctx context.Context) (switched bool, err error) {
	j, err := s.Host.Job(ctx)
	if err != nil {
		return false, err
	}
	c := j.Watch.Cutover
	switch {
	case c == nil:
		return false, nil
	case c.GateAttempt == "":
		return false, exitcode.UsageError(errors.New("the job has a cutover that began without a gate; finish or abort that"))
	case c.SwitchedAt != nil:
		err := s.confirmSwitched(ctx)
		return err == nil, err
	case c.ReadyAt == nil:
		s.release(ctx)
	}
	err = s.abandon(ctx, c.GateAttempt, errors.New("its command had ended"))
	if err == nil || errors.Is(err, errUnsettled) {
		return err == nil, err
	}
	s.UI.Notef("an earlier attempt did not switch, and applications still use the source: %v", err)
	return false, nil
}

// confirmSwitched returns an error if the gate has gone back to the source since the job switched.
// Without a hold, Point changes nothing, and only shows where the gate points.
func (s *Switch) confirmSwitched(ctx context.Context) error {
	_, err := s.do(ctx, Release)
	if err == nil {
		_, err = s.do(ctx, Point)
	}
	if errors.Is(err, ErrLapsed) {
		return exitcode.UsageError(errWentBack)
	}
	if err != nil { // The gate may have been removed.
		s.UI.Notef("the job has switched earlier, but the gate cannot confirm that it still points at the destination: %v", err)
	}
	return nil
}

// abandon aborts an attempt and returns cause. If the attempt turns out to have a decision, it settles that.
func (s *Switch) abandon(ctx context.Context, id string, cause error) error {
	err := s.record(ctx, fsm.GateAbort, id)
	if err == nil {
		return cause
	}
	if errors.Is(err, ErrRejected) {
		err = s.record(ctx, fsm.GateDecide, id) // This completes the protection, which a crash may have cut short.
	}
	if err != nil {
		return fmt.Errorf("%w; cannot end the attempt: %w; %w", cause, err, errUnsettled)
	}
	return s.settle(ctx, id, time.Time{})
}

// settle carries out a stored decision. It returns nil if the gate points at the destination. held is the
// start of the hold, or zero if it is unknown.
func (s *Switch) settle(ctx context.Context, id string, held time.Time) error {
	result := s.insist(ctx, Point, settleTimeout)
	if result != nil && !errors.Is(result, ErrLapsed) {
		return fmt.Errorf("it is unknown whether the gate has switched: %w; the decision stays stored, so repair the gate and %w",
			result, errUnsettled)
	}
	s.release(ctx)
	step := fsm.GateSwitched
	switch {
	case result != nil:
		step, result = fsm.GateLapsed, retryable{result}
	case held.IsZero():
		s.UI.Notef("switched to the destination")
	default:
		s.UI.Notef("switched to the destination; writes were held for %v", time.Since(held).Round(100*time.Millisecond))
	}
	if err := s.record(ctx, step, id); err != nil {
		return fmt.Errorf("cannot record that the gate has %s: %w; %w", step, err, errUnsettled)
	}
	return result
}

func (s *Switch) release(ctx context.Context) {
	if err := s.insist(ctx, Release, releaseTimeout); err != nil {
		s.UI.Notef("writes may stay held until the gate ends the hold automatically: %v", err)
	}
}

// insist repeats an action until its result is known. It runs it once even if the command is interrupted.
func (s *Switch) insist(ctx context.Context, action Action, timeout time.Duration) error {
	for began := time.Now(); ; {
		_, err := s.do(context.WithoutCancel(ctx), action)
		known := err == nil || errors.Is(err, ErrLapsed)
		if known || time.Since(began) > timeout || !tick.Sleep(ctx, max(repeatPause, time.Since(began)/4)) {
			return err
		}
	}
}

// record stores a step even if the command is interrupted.
func (s *Switch) record(ctx context.Context, step fsm.GateStep, id string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), settleTimeout)
	defer cancel()
	return s.step(ctx, step, id)
}
