package switchover

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const (
	holdPoll = 50 * time.Millisecond
	// lateChange is how long into a hold a change must arrive to suggest a client that bypasses the gate.
	lateChange = 2 * time.Second
)

// attempt returns nil if it has switched. Unless the error is errUnsettled, it leaves no hold and no cutover.
func (s *Switch) attempt(ctx context.Context) error {
	if _, err := s.awaitCaughtUp(ctx); err != nil {
		return err
	}
	since, err := s.awaitLongUploads(ctx)
	if err != nil {
		return err
	}
	if _, err := s.do(ctx, Check); err != nil {
		return retryable{err}
	}
	if _, err := s.awaitCaughtUp(ctx); err != nil { // A pass may have begun during a long wait for uploads.
		return err
	}
	if err := s.noteSettings(ctx); err != nil {
		return retryable{err}
	}
	id := rand.Text()
	if err := s.prepare(ctx, id); err != nil {
		return s.abandon(ctx, id, err)
	}
	held, err := s.holdAndDecide(ctx, id, since)
	if err == nil {
		return s.settle(ctx, id, held)
	}
	s.release(ctx)
	if _, refused := errors.AsType[*exitcode.Error](err); !refused {
		err = retryable{err}
	}
	return s.abandon(ctx, id, err)
}

// holdAndDecide takes the steps that share the deadline, and returns when the hold of all writes began. No
// upload in progress is older than since.
func (s *Switch) holdAndDecide(ctx context.Context, id string, since time.Time) (held time.Time, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.Deadline)
	defer cancel()
	defer func() {
		if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
			err = fmt.Errorf("the deadline of %v passed: %w", s.Deadline, err)
		}
	}()
	if _, err := s.Gate.Do(ctx, HoldUploads); err != nil {
		return held, err
	}
	if err := s.drainUploads(ctx, since); err != nil {
		return held, err
	}
	held = time.Now()
	if _, err := s.Gate.Do(ctx, Hold); err != nil {
		return held, err
	}
	// A rejection has a cause in the job's status, which decide names.
	if err := s.step(ctx, fsm.GateHeld, id); err != nil && !errors.Is(err, ErrRejected) {
		return held, fmt.Errorf("record the hold: %w", err)
	}
	if err := s.inspectHold(ctx, held); err != nil { // The job drains meanwhile.
		return held, err
	}
	return held, s.decide(ctx, id)
}

// inspectHold makes the checks that are conclusive only while all writes are held.
func (s *Switch) inspectHold(ctx context.Context, held time.Time) error {
	found, err := s.Host.Inspect(ctx, client.GateQuery{Subject: client.GateBypass})
	if err != nil {
		return err
	}
	repeated := s.heldItself
	s.heldItself = found.Gated != ""
	switch {
	case s.heldItself && repeated:
		return throughGateError(found.Gated)
	case s.heldItself: // The server may only have been slow.
		return fmt.Errorf("the gate seems to hold the job's own requests to its %s", display.Printable(found.Gated))
	}
	if err := s.checkSettings(ctx); err != nil {
		return err
	}
	return s.checkRevivedUploads(ctx, held)
}

// decide waits until the job has drained, and stores the decision.
func (s *Switch) decide(ctx context.Context, id string) error {
	var pending error
	for {
		j, err := s.Host.Job(ctx)
		if err != nil {
			return cmp.Or(pending, fmt.Errorf("read the job's status: %w", err))
		}
		if err := whyHoldIsFutile(j, id); err != nil {
			return err
		}
		if j.Watch.Cutover.DrainedAt != nil {
			err := s.step(ctx, fsm.GateDecide, id)
			if err == nil {
				return nil
			}
			if !errors.Is(err, ErrRejected) {
				return fmt.Errorf("store the decision: %w", err)
			}
		}
		pending = whyNotDrained(j)
		if !tick.Sleep(ctx, holdPoll) {
			return pending
		}
	}
}

// whyHoldIsFutile returns an error if the job cannot drain without a pass or an operator.
func whyHoldIsFutile(j *client.Job, id string) error {
	switch w := j.Watch; {
	case !isCurrent(j, id):
		return errTakenOver
	case w.Gap != nil:
		return errors.New("events may have been lost: " + display.Printable(w.Gap.Reason))
	case j.State != fsm.Waiting || w.Stage() == client.CutoverPreparing:
		return errors.New("the job was paused, or began another pass")
	}
	return obstacle(j)
}

func whyNotDrained(j *client.Job) error {
	switch w := j.Watch; {
	case w.Problem != "":
		return errors.New("changes cannot be applied: " + display.Printable(w.Problem))
	case j.AwaitedWriter != "":
		return fmt.Errorf("job %s is writing to the destination", j.AwaitedWriter)
	case w.LastChangeAt != nil && w.LastChangeAt.Sub(*w.Cutover.StoppedAt) > lateChange:
		return errors.New("the source kept changing, so a client may be bypassing the gate")
	case w.Backlog > 0 && w.SlowestKey != "":
		return fmt.Errorf("%s yet to be applied; the oldest is that of %s",
			display.Plural(w.Backlog, "change had", "changes had"), display.Printable(w.SlowestKey))
	case w.Backlog > 0:
		return fmt.Errorf("%s yet to be applied", display.Plural(w.Backlog, "change had", "changes had"))
	case j.Verdict != nil && len(j.Verdict.Reasons) > 0:
		return errors.New("the two sides were not proven to be equal: " + display.Printable(j.Verdict.Reasons[0].Text))
	}
	return errors.New("the source had not confirmed that it had sent all events")
}
