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

// Fetch calls store.Fetcher.Fetch, with retries. If the store returned content, the result pending
// holds it, and must be used like the result of StartOpen. Otherwise pending is nil.
func (s Store) Fetch(ctx context.Context, key string, maxSize int64) (pending *PendingOpen, o store.Object, err error) {
	ctx, cancel := context.WithCancel(ctx)
	var content io.ReadCloser
	o, err = retried(ctx, s, OpGet, func(ctx context.Context) (o store.Object, err error) {
		content, o, err = s.Raw.(store.Fetcher).Fetch(ctx, key, maxSize)
		return o, err
	})
	if content == nil {
		cancel()
		return nil, o, err
	}
	pending = &PendingOpen{cancel: cancel, done: make(chan struct{}), body: content, object: o}
	close(pending.done)
	return pending, o, nil
}

// FinishOpen waits for p, and returns its result as if s had made the call: a hang or an error counts
// against the client's object, and ctx cancels the request and its body.
func (s Store) FinishOpen(ctx context.Context, p *PendingOpen) (io.ReadCloser, store.Object, error) {
	stop := context.AfterFunc(ctx, p.cancel)
	release := func() {
		stop()
		p.cancel()
	}
	s.startWait(OpGet)
	<-p.done
	s.endWait()
	s.client.object.called(s.stack.kindOf(OpGet), p.err)
	if p.err != nil {
		release()
		return nil, p.object, p.err
	}
	return releasingBody{p.body, release}, p.object, nil
}

// releasingBody is a body that releases its context when it is closed.
type releasingBody struct {
	io.ReadCloser
	release func()
}

func (b releasingBody) Close() error {
	defer b.release()
	return b.ReadCloser.Close()
}

// Discard cancels the call and releases its connection.
func (p *PendingOpen) Discard() {
	p.cancel()
	<-p.done
	if p.err == nil {
		p.body.Close()
	}
}
