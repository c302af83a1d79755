package worker

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cenkalti/backoff/v5"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

const (
	// reportDelay is how long a feed collects changes before it reports them, unless it is flushed.
	reportDelay = 400 * time.Millisecond
	// The delay before a failed subscription is retried doubles between these values.
	minResubscribe, maxResubscribe = 500 * time.Millisecond, 15 * time.Second
)

// feed is a subscription that the leader has assigned to this node.
type feed struct {
	buffer *feedBuffer
	cancel context.CancelFunc
}

// updateFeeds stops, starts and checks subscriptions. Only the poll loop calls it.
func (w *Worker) updateFeeds(ctx context.Context, resp *protocol.SyncResponse) {
	for id, f := range w.feeds {
		if slices.Contains(resp.StopFeeds, id) {
			f.cancel()
			delete(w.feeds, id)
		}
	}
	for i := range resp.StartFeeds {
		if job := &resp.StartFeeds[i]; job.Watch != nil && w.feeds[protocol.FeedOf(job)] == nil {
			w.startFeed(ctx, job)
		}
	}
	for _, check := range resp.CheckFeeds {
		if f := w.feeds[check.FeedID]; f != nil {
			f.buffer.askForCheck(check.Cutover)
		}
	}
}

func (w *Worker) startFeed(ctx context.Context, job *fsm.Job) {
	ctx, cancel := context.WithCancel(ctx)
	buffer := newFeedBuffer(protocol.FeedOf(job), w.cfg.Clock)
	if job.Watch.Feed.State == fsm.FeedLive { // that was an earlier process on this node
		buffer.setStatus(fsm.FeedConnecting, "", "")
	}
	w.feeds[buffer.id] = &feed{buffer, cancel}
	w.workers.Go(func() { w.subscribe(ctx, job, buffer) })
	w.workers.Go(func() { w.reportFeed(ctx, buffer) })
}

// subscribe keeps a job's subscription open until ctx is canceled.
func (w *Worker) subscribe(ctx context.Context, job *fsm.Job, buffer *feedBuffer) {
	if w.cfg.Watch == nil {
		buffer.Unavailable("this node cannot subscribe to events")
		return
	}
	delays := backoff.ExponentialBackOff{InitialInterval: minResubscribe, Multiplier: 2, MaxInterval: maxResubscribe}
	for {
		began := w.cfg.Clock.Monotonic()
		err := catchPanic(w.cfg.Logger, job.ID, 0, func() error { return w.cfg.Watch(ctx, job, buffer) })
		if ctx.Err() != nil {
			return
		}
		err = cmp.Or(err, errors.New("the subscription ended"))
		if w.cfg.Clock.Monotonic()-began > maxResubscribe {
			delays.Reset()
		}
		delay := delays.NextBackOff()
		w.cfg.Logger.Warn("cannot follow the source's changes, will retry", "job", job.ID, "in", delay, "error", err)
		buffer.setStatus(fsm.FeedDown, "", protocol.OneLine(err.Error()))
		if !w.sleep(ctx, delay) {
			return
		}
	}
}

// reportFeed sends the contents of a buffer to the leader until ctx is canceled.
func (w *Worker) reportFeed(ctx context.Context, buffer *feedBuffer) {
	for buffer.awaitReport(ctx) {
		report := buffer.take()
		for delays := leaderBackoff(); ; {
			if _, err := w.sync(ctx, protocol.SyncRequest{Feed: report}); err == nil {
				break
			}
			if !w.sleep(ctx, delays.NextBackOff()) {
				return
			}
		}
		buffer.markStored()
	}
}
