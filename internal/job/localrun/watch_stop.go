package localrun

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/internal/job"
)

// finishTimeout is how long a watching run keeps applying changes after the first signal.
const finishTimeout = 5 * time.Second

// observedSink lets a run that is stopping wait until the feed has no unread events.
type observedSink struct {
	change.Sink
	caughtUp chan<- change.Sink // unbuffered, so that a receiver never gets an earlier report
}

// CaughtUp implements change.Sink.
func (s observedSink) CaughtUp() {
	s.Sink.CaughtUp()
	select {
	case s.caughtUp <- s.Sink:
	default:
	}
}

// awaitEvents waits until the feed has read and stored all events from before the call. It returns
// false if ctx ends first.
func awaitEvents(ctx context.Context, caughtUp <-chan change.Sink) bool {
	var sink change.Sink
	// The first report may rest on what the feed saw before the call, so only the second one counts.
	for range 2 {
		select {
		case sink = <-caughtUp:
		case <-ctx.Done():
			return false
		}
	}
	return sink.Flush(ctx) == nil
}

// finishChanges applies the changes that were made before the signal, for up to finishTimeout, and
// returns the resulting status. It does not wait for a pass.
func (w *watchRun) finishChanges() WatchStatus {
	j := w.current()
	feed := j.Watch.Feed
	hasSomeEvents := feed.State == fsm.FeedPolling && feed.Incomplete()
	hasEvents := feed.State == fsm.FeedLive || hasSomeEvents
	if !hasEvents || w.reported == (passEnd{}) {
		w.ui.Notef("stopping: waiting up to %s for transfers in flight; interrupt again to exit immediately", job.StopTimeout)
		return WatchStatus{Job: j, Unread: feed.State == fsm.FeedLive && j.Watch.Gap == nil}
	}
	timeout := w.opts.TimeScale.Of(finishTimeout)
	w.ui.Notef("stopping: applying pending changes for up to %s; interrupt again to exit immediately", timeout)
	ctx, cancel := context.WithTimeout(w.stop.Hard, timeout)
	defer cancel()
	read := awaitEvents(ctx, w.caughtUp)
	// After a timeout, the status shows the changes that remain.
	_, _ = w.engine.leader.Wait(ctx, j.ID, func(j *fsm.Job) bool {
		q := j.Watch.Queue
		return len(j.Watch.Batches) == 0 || q.Held > 0 && q.Held == q.Keys
	})
	return WatchStatus{Job: w.current(), Unread: !read}
}
