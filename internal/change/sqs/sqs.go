// Package sqs follows the events in an SQS queue. It deletes a message only if it is a bucket event,
// and only after its keys are stored in the cluster.
package sqs

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v5"
	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Concurrency is the maximum number of requests in flight.
const Concurrency = receivers + deleters

const (
	receivers  = 16 // all but one rest while the queue is empty
	deleters   = 16
	batchSize  = 10   // SQS's limit on the messages in one request
	maxWaiting = 4000 // messages that wait for the next flush
	pollWait   = 2 * time.Second
	// flushDelay lets messages share a flush, which costs a Raft commit.
	flushDelay = 300 * time.Millisecond
	// quietTime is how long the queue must have been without a backlog and without changes for the
	// job before the feed has caught up. Other prefixes may keep it from ever being empty.
	quietTime = time.Second
	// retryTime is how long temporary failures are retried. The queue keeps the events meanwhile,
	// whereas ending the subscription costs a full pass.
	retryTime = 30 * time.Second
	// throttleTime replaces retryTime while the queue is throttling, which shows that it works.
	throttleTime = 5 * time.Minute
	maxBackoff   = 3 * time.Second // the longest pause between attempts, before jitter
)

// Queue is the part of SQS that the feed uses. Its errors are classified as in package store.
type Queue interface {
	Receive(ctx context.Context, limit int, wait time.Duration) (bodies, receipts []string, err error)
	Delete(ctx context.Context, receipts []string) error
}

type feed struct {
	queue Queue
	scope change.Scope
	sink  change.Sink

	foreign  *foreignTracker
	wake     chan struct{} // starts a resting receiver
	receipts chan string   // of the messages that have been reported

	mu        sync.Mutex
	reporting int       // receivers that hold unreported messages
	lastBusy  time.Time // of the latest response that was full or had a change
}

// Follow reports the events in a queue until ctx ends or the queue fails, and always returns an
// error.
func Follow(ctx context.Context, queue Queue, scope change.Scope, sink change.Sink) error {
	f := &feed{
		queue: queue, scope: scope, sink: sink, lastBusy: time.Now(), foreign: newForeignTracker(sink),
		wake: make(chan struct{}), receipts: make(chan string, maxWaiting),
	}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return f.acknowledge(ctx) })
	group.Go(func() error { return f.receiveWithPauses(ctx) })
	return group.Wait()
}

// receiveWithPauses calls receive, and pauses whenever it finds the queue suspect.
func (f *feed) receiveWithPauses(ctx context.Context) error {
	pauses := backoff.ExponentialBackOff{InitialInterval: minPause, Multiplier: 2, MaxInterval: maxPause}
	for {
		began := time.Now()
		if err := f.receive(ctx); !errors.Is(err, errSuspect) {
			return err
		}
		if time.Since(began) > maxPause {
			pauses.Reset()
		}
		if !tick.Sleep(ctx, pauses.NextBackOff()) {
			return ctx.Err()
		}
	}
}

// receive runs the receivers until one of them fails.
func (f *feed) receive(ctx context.Context) error {
	f.foreign.startProbe()
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return f.poll(ctx) })
	for range receivers - 1 {
		group.Go(func() error { return f.assist(ctx) })
	}
	return group.Wait()
}

// poll is the receiver that never rests.
func (f *feed) poll(ctx context.Context) error {
	for {
		earliest := time.After(pollWait / 2) // in case the server does not support long polling
		if err := f.drain(ctx); err != nil {
			return err
		}
		select {
		case <-earliest:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// assist is a receiver that starts when another one has received messages.
func (f *feed) assist(ctx context.Context) error {
	for {
		select {
		case <-f.wake:
		case <-ctx.Done():
			return ctx.Err()
		}
		if err := f.drain(ctx); err != nil {
			return err
		}
	}
}

// drain receives messages until a response has no events.
func (f *feed) drain(ctx context.Context) error {
	for {
		var bodies, receipts []string
		err := retry(ctx, func() (err error) {
			bodies, receipts, err = f.queue.Receive(ctx, batchSize, pollWait)
			return err
		})
		if err != nil {
			return err
		}
		r := parse(bodies, receipts)
		if err := f.report(ctx, r); err != nil || len(r.events) == 0 {
			return err
		}
		for _, receipt := range r.receipts {
			select {
			case f.receipts <- receipt:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		select {
		case f.wake <- struct{}{}:
		default:
		}
	}
}

// response holds the parsed messages of one request.
type response struct {
	events   []change.Message
	receipts []string // of the events
	foreign  []string // bodies of the messages that are not bucket events
}

func parse(bodies, receipts []string) (r response) {
	for i, body := range bodies {
		m, err := change.ParseMessage(change.AWS, []byte(body))
		// An application's message may have a field named Records or Events too.
		if err != nil || len(m.Records) == 0 && m.Ignored == 0 {
			r.foreign = append(r.foreign, body)
			continue
		}
		r.events, r.receipts = append(r.events, m), append(r.receipts, receipts[i])
	}
	return r
}

// report passes the messages of one response, which may be empty, to the sink.
func (f *feed) report(ctx context.Context, r response) error {
	f.mu.Lock()
	f.reporting++
	f.mu.Unlock()
	changes := f.changesOf(r.events)
	err := f.foreign.observe(len(r.events) > 0, r.foreign)
	if err == nil && len(changes) > 0 {
		err = f.sink.Add(ctx, changes...)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reporting--
	if err != nil || len(changes) > 0 || len(r.events)+len(r.foreign) >= batchSize {
		f.lastBusy = time.Now()
	}
	if f.reporting == 0 && time.Since(f.lastBusy) >= quietTime {
		f.sink.CaughtUp()
	}
	return err
}

// changesOf returns the changes in some events, and reports their unusable records.
func (f *feed) changesOf(events []change.Message) (all []change.Change) {
	for _, m := range events {
		changes, dropped := f.scope.Changes(m)
		if dropped > 0 {
			f.sink.Dropped(dropped)
		}
		if reason := f.scope.Gap(m); reason != "" {
			f.sink.Gap(reason)
		}
		all = append(all, changes...)
	}
	return all
}

// acknowledge deletes the reported messages. All that are waiting share one flush.
func (f *feed) acknowledge(ctx context.Context) error {
	for {
		var receipts []string
		select {
		case first := <-f.receipts:
			receipts = append(receipts, first)
		case <-ctx.Done():
			return ctx.Err()
		}
		if !tick.Sleep(ctx, flushDelay) {
			return ctx.Err()
		}
		for range len(f.receipts) {
			receipts = append(receipts, <-f.receipts)
		}
		if err := f.sink.Flush(ctx); err != nil {
			return err
		}
		if err := f.delete(ctx, receipts); err != nil {
			return err
		}
	}
}

func (f *feed) delete(ctx context.Context, receipts []string) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(deleters)
	for batch := range slices.Chunk(receipts, batchSize) {
		group.Go(func() error { return retry(ctx, func() error { return f.queue.Delete(ctx, batch) }) })
	}
	return group.Wait()
}

func retry(ctx context.Context, request func() error) error {
	pauses := backoff.NewExponentialBackOff()
	pauses.MaxInterval = maxBackoff
	deadline := time.Now().Add(retryTime)
	_, err := backoff.Retry(ctx, func() (struct{}, error) {
		err := request()
		switch class := store.ClassOf(err); {
		case class == store.Throttled:
			deadline = time.Now().Add(retryTime)
		case err != nil && (!class.MayPass() || time.Now().After(deadline)):
			err = backoff.Permanent(err)
		}
		return struct{}{}, err
	}, backoff.WithBackOff(pauses), backoff.WithMaxElapsedTime(throttleTime))
	return err
}
