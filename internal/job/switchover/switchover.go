// Package switchover moves running applications from a job's source to its destination, by means of a load
// balancer that can hold their writes. It runs in the operator's command, and stores its progress in the
// job. See DESIGN.md.
package switchover

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cenkalti/backoff/v5"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// The default and the limits of Switch.Deadline.
const (
	DefaultDeadline = 8 * time.Second
	MaxDeadline     = 5 * time.Minute
)

const (
	maxAttempts = 4
	// firstPause is how long applications run undisturbed after a failed attempt. It doubles each time.
	firstPause = 2 * time.Second
	// stepTimeout limits a step of the gate that the deadline does not apply to.
	stepTimeout = 30 * time.Second
)

// Host is the place where the job runs: a cluster, or this process.
type Host interface {
	// Job returns the job's current status, which has a Watch.
	Job(context.Context) (*client.Job, error)
	// Step stores a step durably. After any error but ErrRejected, it may still take effect.
	Step(context.Context, client.GateStep) error
	// Inspect examines the job's servers.
	Inspect(context.Context, client.GateQuery) (*client.GateFindings, error)
}

// ErrRejected is returned by Host.Step if the job's state does not allow a step.
var ErrRejected = errors.New("the job's state has changed")

// Action is a step of the gate. Each can be repeated.
type Action string

// The actions, in order.
const (
	Check       Action = "check"
	HoldUploads Action = "hold-uploads"
	Hold        Action = "hold"
	Point       Action = "switch"
	Release     Action = "release"
)

// Gate is the load balancer in front of the source.
type Gate interface {
	// Do returns the output of an action once it is done. It must end the action when its context ends.
	Do(context.Context, Action) (output string, err error)
}

// ErrLapsed is returned by Gate.Do for Point, if the gate has kept the source and will not switch.
var ErrLapsed = errors.New("the hold had lapsed, or the gate had restarted")

// UI is the operator's view of a switch.
type UI interface {
	// Notef prints one line.
	Notef(format string, args ...any)
	// Waiting is called repeatedly while the job has a migration.Delay, and no write is held.
	Waiting(*client.Job)
	// Confirm is called once, before the first attempt. An error ends the switch.
	Confirm(context.Context, *client.Job) error
}

// Switch is one run of the operator's command. Call Recover, then Admit and Run unless the job has switched.
type Switch struct {
	Host     Host
	Gate     Gate
	UI       UI
	Deadline time.Duration // from HoldUploads to the decision
	Partial  bool          // whether a job that leaves out a part of the server is accepted
	Timeout  time.Duration // for each wait before a hold; 0 means none

	servers    []string // client.GateFindings.Servers
	settings   string   // client.GateFindings.Settings at the start of the attempt
	unlisted   bool     // the source may have uploads that it does not list
	heldItself bool     // a write of the job has gone unanswered during a hold
	outlasted  bool     // an attempt has failed because an upload did not finish
	// idle is the time without a new part after which an upload counts as abandoned. It is 0, which means
	// usualIdle, until applications turn out to abandon uploads all the time.
	idle time.Duration
}

// retryable is the cause of a failed attempt, after which another one may succeed.
type retryable struct{ error }

// Run compares both sides, and then makes attempts until the gate points at the destination. The final
// comparison is due when it returns nil.
func (s *Switch) Run(ctx context.Context) error {
	j, err := s.compare(ctx)
	if err != nil {
		return err
	}
	if err := s.admitKeys(j.Leftovers); err != nil {
		return err
	}
	if err := s.UI.Confirm(ctx, j); err != nil {
		return err
	}
	pauses := backoff.ExponentialBackOff{InitialInterval: firstPause, Multiplier: 2, MaxInterval: time.Minute}
	for n := 1; ; n++ {
		err := s.attempt(ctx)
		if err == nil || errors.Is(err, errUnsettled) {
			return err
		}
		cause, again := errors.AsType[retryable](err)
		if !again || n == maxAttempts || ctx.Err() != nil {
			return s.giveUp(ctx, err)
		}
		s.UI.Notef("attempt %d of %d failed, and applications still use the source: %s", n, maxAttempts, display.Printable(err.Error()))
		tick.Sleep(ctx, pauses.NextBackOff())
		if errors.Is(cause.error, errSettingsChanged) { // A pass removes the outdated settings, and surveys the users.
			if _, err := s.compare(ctx); err != nil {
				return s.giveUp(ctx, err)
			}
		}
	}
}

// giveUp asks for a pass, which removes the late settings that the attempts have installed.
func (s *Switch) giveUp(ctx context.Context, cause error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stepTimeout)
	defer cancel()
	_ = s.step(ctx, fsm.GateCompare, "") // Any later pass does the same.
	return &exitcode.Error{Code: exitcode.Of(cause), Err: fmt.Errorf("not switched, and applications still use the source: %w", cause)}
}

func (s *Switch) step(ctx context.Context, step fsm.GateStep, attempt string) error {
	return s.Host.Step(ctx, client.GateStep{Step: string(step), Attempt: attempt, Servers: s.servers})
}

// do runs an action outside the deadline.
func (s *Switch) do(ctx context.Context, action Action) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	return s.Gate.Do(ctx, action)
}
