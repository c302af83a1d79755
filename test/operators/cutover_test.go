//go:build integration

package operators

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func (s *sequence) cutoverWait(j *job) {
	if before := s.status(j, nil); before != nil && before.Watch != nil {
		s.cutoverCommand(j, before, "wait", time.Second)
	}
}

// cutoverStopped confirms that writes have stopped. They have, because a sequence takes one step at a
// time.
func (s *sequence) cutoverStopped(j *job) {
	strict := s.chance(35)
	before := s.status(j, nil)
	if before != nil && before.Watch == nil {
		s.edit(j, "watch", "true")
		before = s.await(j, patience)
	}
	if before == nil || before.Watch == nil {
		return
	}
	limit := patience
	if before.State == fsm.Paused {
		limit = time.Second
	}
	var flags []string
	if strict && before.Watch.Cutover == nil {
		flags = []string{"--strict"}
	}
	repeated := before.Watch.Stage() == client.CutoverReady
	j.idleSince = time.Time{}
	began := time.Now()
	if status := s.cutoverCommand(j, before, client.StepStopped, limit, flags...); status != nil {
		s.checkSafeToSwitch(j, status, began, repeated)
	}
}

// cutoverCommand runs a step that precedes the switch, for a job whose status was before. It returns
// the job's status if the exit code is 0, and otherwise nil.
func (s *sequence) cutoverCommand(
	j *job, before *client.Job, step string, limit time.Duration, flags ...string,
) *client.Job {
	args := append([]string{"cutover", j.id, "--step", step, "--timeout", limit.String()}, flags...)
	status := s.ctl(j, timeout, args...)
	if c := before.Watch.Cutover; status != nil && c != nil && c.SwitchedAt != nil {
		s.fail("cutover step succeeds after the switch", "the step %s of %s exited with 0", step, j.id)
	}
	return status
}

func (s *sequence) cutoverSwitched(j *job) {
	if s.cutoverRequest(j, client.StepSwitched) {
		s.await(j, patience)
	}
}

func (s *sequence) cutoverAbort(j *job) {
	if !s.cutoverRequest(j, client.StepAbort) {
		return
	}
	for _, p := range s.protections {
		p.aborted = p.aborted || p.job == j
	}
}

// cutoverRequest takes a step whose result is not a verdict, and reports whether it was accepted.
func (s *sequence) cutoverRequest(j *job, step string) bool {
	return s.command(step, j, func(ctx context.Context, id string) (*client.Job, error) {
		return s.node.api.Cutover(ctx, id, client.CutoverStep{Step: step})
	})
}
