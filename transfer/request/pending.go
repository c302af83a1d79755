package request

import (
	"context"
	"io"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// PendingOpen is a call of Store.Open that started before the work that needs its result.
type PendingOpen struct {
	cancel context.CancelFunc
	done   chan struct{} // closed once the following fields are set

	body   io.ReadCloser
	object store.Object
	err    error
}

// StartOpen calls Open in the background. The result must be passed to FinishOpen or be discarded,
// exactly once.
func (s Store) StartOpen(ctx context.Context, key string, opts store.OpenOptions) *PendingOpen {
	ctx, cancel := context.WithCancel(ctx)
	p := &PendingOpen{cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(p.done)
		p.err = store.CatchPanic(func() (err error) {
			p.body, p.object, err = s.Open(ctx, key, opts)
			return err
		})
	}()
	return p
}

// FinishOpen waits for p, and returns its result as if s had made the call: a hang or an error counts
// against the client's object, and ctx cancels the request and its body.
func (s Store) FinishOpen(ctx context.Context, p *PendingOpen) (io.ReadCloser, store.Object, error) {
	context.AfterFunc(ctx, p.cancel)
	s.startWait(OpGet)
	<-p.done
	s.endWait()
	s.client.object.called(s.stack.kindOf(OpGet), p.err)
	return p.body, p.object, p.err
}

// Discard cancels the call and releases its connection.
func (p *PendingOpen) Discard() {
	p.cancel()
	<-p.done
	if p.err == nil {
		p.body.Close()
	}
}
