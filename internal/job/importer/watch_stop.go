package importer

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/change"
	"github.com/bucketbrigade/brigade/fsm"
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

// finishChanges applies the changes that were made before the signal, for up to finishTimeout, and
// returns the resulting status. It does not wait for a pass.
func (w *watchRun) finishChanges() WatchStatus {
	j := w.current()
	if j.Watch.Feed.State != fsm.FeedLive || w.reported == (passEnd{}) {
		w.ui.Notef("stopping: waiting up to %s for transfers in flight; interrupt again to exit immediately", job.StopTimeout)
		return WatchStatus{Job: j, Unread: j.Watch.Feed.State == fsm.FeedLive && j.Watch.Gap == nil}
	}
	w.ui.Notef("stopping: applying pending changes for up to %s; interrupt again to exit immediately", finishTimeout)
	ctx, cancel := context.WithTimeout(w.stop.Hard, finishTimeout)
	defer cancel()
	read := false
	// The first report may rest on what the feed saw before the signal, so only the second one counts.
	for i := range 2 {
		select {
		case sink := <-w.caughtUp:
			read = i == 1 && sink.Flush(ctx) == nil
		case <-ctx.Done():
		}
	}
	// After a timeout, the status shows the changes that remain.
	_, _ = w.engine.leader.Wait(ctx, j.ID, func(j *fsm.Job) bool {
		q := j.Watch.Queue
		return len(j.Watch.Batches) == 0 || q.Held > 0 && q.Held == q.Keys
	})
	return WatchStatus{Job: w.current(), Unread: !read}
}
