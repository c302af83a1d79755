package finish

import (
	"context"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// pool runs work concurrently, and turns panics into errors. The first error cancels its context.
type pool struct {
	admit   func(context.Context) (release func(), err error) // see Task.Admit
	cancel  context.CancelCauseFunc
	running sync.WaitGroup
}

// run starts work as soon as it is admitted. ctx must be the pool's context.
func (p *pool) run(ctx context.Context, work func() error) error {
	release, err := p.admit(ctx)
	if err != nil {
		return err
	}
	p.running.Go(func() {
		defer release()
		if err := store.CatchPanic(work); err != nil {
			p.cancel(err)
		}
	})
	return nil
}

// wait returns nil once all the work that has been started has succeeded. ctx must be the pool's
// context.
func (p *pool) wait(ctx context.Context) error {
	p.running.Wait()
	return context.Cause(ctx)
}
