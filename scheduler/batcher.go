package scheduler

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// Limits on a batch. The byte sizes follow fsm.JoinBatch, which adds a header and at most three
// bytes per command.
const (
	batchCommands = 100
	batchDelay    = 50 * time.Millisecond
	batchInFlight = 8 // maximum concurrent commits, to avoid overloading a slow disk
	entryHeader   = 2
	entryPerPart  = 3
)

// applier commits one encoded entry and returns the state machine's result.
type applier interface {
	Apply(ctx context.Context, entry []byte) (any, error)
}

// batcher combines commands into log entries. If no commit is in flight, a command is sent
// immediately. Otherwise, a batch is sent when a previous commit returns or after batchDelay.
// Commands from concurrent callers may be applied in any order.
type batcher struct {
	log     applier
	level   func() int // returns the state's level; commands above it are rejected
	submit  chan []*proposal
	stopped <-chan struct{} // closed when the leadership ends
}

// proposal is a command that is waiting to be committed.
type proposal struct {
	ctx  context.Context // the caller's context; a canceled proposal is not sent
	data []byte
	done chan outcome // buffered, with capacity 1
}

// outcome holds the state machine's result, or the error that prevented a result from being
// received.
type outcome struct {
	result fsm.Result
	err    error
}

// commitError is a failure of the log. Raft fails a commit only if it is not the leader or stops being
// the leader, which it can report before the leadership ends here.
type commitError struct{ error }

func (e *commitError) Unwrap() error { return e.error }

// leadershipLost marks an error as protocol.ErrNotLeader without changing its text.
type leadershipLost struct{ error }

func (e leadershipLost) Unwrap() []error { return []error{e.error, protocol.ErrNotLeader} }

func newBatcher(log applier, level func() int, stopped <-chan struct{}) *batcher {
	return &batcher{log: log, level: level, stopped: stopped, submit: make(chan []*proposal)}
}

// propose commits commands and returns their outcomes in the same order. A command that cannot be
// encoded or is too large fails without affecting the others. If ctx is canceled during the commit,
// the command may or may not have been applied.
func (b *batcher) propose(ctx context.Context, cmds ...fsm.Command) []outcome {
	out := make([]outcome, len(cmds))
	proposals := make([]*proposal, len(cmds))
	var valid []*proposal
	level := b.level()
	for i, c := range cmds {
		data, err := fsm.EncodeAt(level, c)
		if err == nil && entryHeader+entryPerPart+len(data) > fsm.EntryLimit(c) {
			err = fmt.Errorf("encode %T: %w", c, fsm.ErrTooLarge)
		}
		if err != nil {
			out[i].err = err
			continue
		}
		proposals[i] = &proposal{ctx: ctx, data: data, done: make(chan outcome, 1)}
		valid = append(valid, proposals[i])
	}
	err := b.enqueue(ctx, valid)
	for i, p := range proposals {
		switch {
		case p == nil:
		case err != nil:
			out[i].err = err
		default:
			out[i] = p.wait(b.stopped)
		}
	}
	return out
}

func (b *batcher) enqueue(ctx context.Context, proposals []*proposal) error {
	if len(proposals) == 0 {
		return nil
	}
	select {
	case b.submit <- proposals:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-b.stopped:
		return protocol.ErrNotLeader
	}
}

// wait returns the proposal's outcome. If the leadership ends and an outcome is already available,
// it returns the outcome.
func (p *proposal) wait(stopped <-chan struct{}) outcome {
	select {
	case o := <-p.done:
		return o
	case <-p.ctx.Done():
		return outcome{err: context.Cause(p.ctx)}
	case <-stopped:
		select {
		case o := <-p.done:
			return o
		default:
			return outcome{err: protocol.ErrNotLeader}
		}
	}
}

// run batches and commits proposals until ctx is canceled. It waits for commits in flight before it
// returns.
func (b *batcher) run(ctx context.Context) {
	var (
		queue    []*proposal
		late     bool // whether the queued proposals have waited long enough
		inFlight int
		commits  sync.WaitGroup
	)
	returned := make(chan struct{}, batchInFlight)
	delay := time.NewTimer(batchDelay)
	delay.Stop()
	defer delay.Stop()
	defer commits.Wait()
	for {
		for len(queue) > 0 && inFlight < batchInFlight && (inFlight == 0 || late) {
			var batch []*proposal
			batch, queue = cutBatch(queue)
			if len(batch) == 0 {
				break
			}
			inFlight++
			commits.Go(func() {
				b.commit(ctx, batch)
				returned <- struct{}{}
			})
		}
		if len(queue) == 0 {
			late = false
			delay.Stop()
		}
		select {
		case <-ctx.Done():
			return
		case more := <-b.submit:
			if len(queue) == 0 {
				delay.Reset(batchDelay)
			}
			queue = append(queue, more...)
		case <-returned:
			inFlight--
			// A commit has returned, so send the next batch even if others are still in flight.
			late = len(queue) > 0
		case <-delay.C:
			late = true
		}
	}
}

// cutBatch takes as many proposals from the queue as fit into one entry. It drops proposals whose
// context is canceled.
func cutBatch(queue []*proposal) (batch, rest []*proposal) {
	size := entryHeader
	for i, p := range queue {
		if p.ctx.Err() != nil {
			continue
		}
		if len(batch) == batchCommands || len(batch) > 0 && size+entryPerPart+len(p.data) > fsm.MaxEntry {
			return batch, queue[i:]
		}
		size += entryPerPart + len(p.data)
		batch = append(batch, p)
	}
	return batch, nil
}

// commit applies one batch and sends each proposal its outcome.
func (b *batcher) commit(ctx context.Context, batch []*proposal) {
	results, err := b.apply(ctx, batch)
	for i, p := range batch {
		if err != nil {
			p.done <- outcome{err: err}
			continue
		}
		p.done <- outcome{result: results[i]}
	}
}

func (b *batcher) apply(ctx context.Context, batch []*proposal) ([]fsm.Result, error) {
	entry := batch[0].data
	if len(batch) > 1 {
		parts := make([][]byte, len(batch))
		for i, p := range batch {
			parts[i] = p.data
		}
		var err error
		if entry, err = fsm.JoinBatch(parts); err != nil {
			return nil, err
		}
	}
	response, err := b.log.Apply(ctx, entry)
	if err != nil {
		return nil, &commitError{fmt.Errorf("commit a batch of size %d: %w", len(batch), err)}
	}
	switch r := response.(type) {
	case fsm.Result:
		if len(batch) == 1 {
			return []fsm.Result{r}, nil
		}
	case []fsm.Result:
		if len(r) == len(batch) {
			return r, nil
		}
	}
	return nil, fmt.Errorf("commit a batch of size %d: unexpected response type %T", len(batch), response)
}
