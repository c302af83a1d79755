package scheduler

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// RequireFields panics if a field of a configuration is unset, except for the fields named. Constructors call it, so that a caller who
// forgets a field finds out in the first test. New fields are required by default.
func RequireFields(config any, but ...string) {
	v := reflect.ValueOf(config)
	for i := range v.NumField() {
		if name := v.Type().Field(i).Name; v.Field(i).IsZero() && !slices.Contains(but, name) {
			panic(fmt.Sprintf("%s.%s is not set", v.Type(), name))
		}
	}
}

// safe has the bugs of whoever opens a job or works on a task end that task alone.
func (c *WorkerConfig) safe() {
	c.Runner = safeRunner{c.Runner, c.Logger}
	open, renew, log := c.Open, c.Renew, c.Logger
	c.Open = func(ctx context.Context, job *fsm.Job) (opened *transfer.Job, p Preflight, err error) {
		err = store.Safely(func() (err error) {
			opened, p, err = open(ctx, job)
			return err
		})
		logPanic(log, err, job.ID, 0)
		return opened, p, err
	}
	if renew == nil {
		return
	}
	c.Renew = func(before []byte, job *fsm.Job, opened *transfer.Job) error {
		err := store.Safely(func() error { return renew(before, job, opened) })
		logPanic(log, err, job.ID, 0)
		return err
	}
}

// safeRunner turns panics of a Runner into failures of the task, and logs their stacks.
type safeRunner struct {
	to  Runner
	log *slog.Logger
}

// Run implements Runner.
func (r safeRunner) Run(ctx context.Context, job *transfer.Job, task transfer.Task, lease transfer.Lease, ledger transfer.Ledger) error {
	err := store.Safely(func() error { return r.to.Run(ctx, job, task, lease, ledger) })
	logPanic(r.log, err, job.ID, task.ID)
	return err
}

// logPanic logs the stack of a panic that an error came from; task is 0 while the job is being opened.
func logPanic(log *slog.Logger, err error, job string, task uint64) {
	var p *store.Panic
	if errors.As(err, &p) {
		log.Error("a panic: the task fails, please report it", "job", job, "task", task, "panic", p.Error(), "stack", string(p.Stack))
	}
}
