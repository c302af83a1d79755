package migration

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// failingHost fails checks with err, and stores the failures that are proposed in job.
type failingHost struct {
	Host
	job      *fsm.Job
	err      error
	proposed int
}

func (h *failingHost) Check(context.Context, *fsm.Job) error { return h.err }

func (h *failingHost) Propose(_ context.Context, cmd fsm.Command) error {
	h.proposed++
	if c, ok := cmd.(fsm.SetStepFailure); ok {
		h.job.Health = &fsm.Health{StepFailure: c.Failure}
	}
	return nil
}

func TestExecutorRecordsAnErrorUntilTheStepSucceeds(t *testing.T) {
	h := &failingHost{job: afterLastPass(), err: errors.New("disk full")}
	e := Executor{Host: h}
	for range 3 {
		if step, err := e.Take(t.Context(), h.job); step != Check || !errors.Is(err, h.err) {
			t.Fatalf("Take() = %q, %v; want the error of the check", step, err)
		}
	}
	if f := h.job.FailingStep(); f == nil || f.Error != "step check: disk full" || h.proposed != 1 {
		t.Errorf("FailingStep() = %+v after %d commands, want the error after one", f, h.proposed)
	}
	later := *h.job
	later.Attempt = &fsm.Attempt{Began: began + 1}
	if f := later.FailingStep(); f != nil {
		t.Errorf("FailingStep() of the next attempt = %+v, want nil", f)
	}
	h.err = nil
	if _, err := e.Take(t.Context(), h.job); err != nil || h.job.FailingStep() != nil {
		t.Errorf("Take() = %v and left %+v, want neither an error nor a failure", err, h.job.FailingStep())
	}
}

func TestExecutorProtectsOnlyAfterTheQuietPeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j, wrote := afterLastPass(), time.Now()
		j.Spec, j.Counts.Copied, j.Finished = []byte(`{}`), 1, wrote.UnixNano()
		h := &failingHost{job: j}
		e := Executor{Host: h, Quiet: time.Minute}
		for commands, want := range []Step{Settle, Protect} {
			step, _ := e.Take(t.Context(), j)
			if step != want || h.proposed != commands || time.Since(wrote) != e.Quiet {
				t.Errorf("Take() = %q with %d commands after %v, want %q with %d after %v",
					step, h.proposed, time.Since(wrote), want, commands, e.Quiet)
			}
		}
	})
}
