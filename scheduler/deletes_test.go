package scheduler

import (
	"context"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
)

// taken is a Runner that keeps the task that it got.
type taken struct{ task transfer.Task }

func (r *taken) Run(_ context.Context, _ *transfer.Job, task transfer.Task, _ transfer.Lease, _ transfer.Ledger) error {
	r.task = task
	return nil
}

// TestDeletesGoByTheJobAsItIs: a task that deletes is told when the job that planned it was changed.
func TestDeletesGoByTheJobAsItIs(t *testing.T) {
	found := fsm.Counts{Held: 900, ToDelete: 102, Deleted: 32}
	for name, test := range map[string]struct {
		limits fsm.DeleteLimits
		spares string
	}{
		"as planned":    {fsm.DeleteLimits{Apply: true, Max: 1000, Percent: 100}, ""},
		"a lower bound": {fsm.DeleteLimits{Apply: true, Max: 5, Percent: 100}, "102 objects would go, more than delete.max: 5"},
		"turned off":    {fsm.DeleteLimits{}, "the job does not delete any more"},
	} {
		t.Run(name, func(t *testing.T) {
			run := &taken{}
			w := &Worker{cfg: WorkerConfig{Runner: run}}
			task := &taskRun{job: fsm.Job{Counts: found, Limits: fsm.JobLimits{Delete: test.limits}}, task: fsm.Task{Kind: fsm.ListTask, Delete: true}}
			if err := w.runEngine(t.Context(), &transfer.Job{}, task); err != nil || run.task.Spares != test.spares {
				t.Errorf("%q, %v; want %q", run.task.Spares, err, test.spares)
			}
		})
	}
}
