package notices

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/display"
	"github.com/bucketbrigade/brigade/notify"
)

const (
	keyLag        = "lag/"
	valueLagging  = "lagging"
	valueCaughtUp = "caught-up"
)

// watchLag posts a notification if a watching job is further behind than watch.max_lag. The job
// counts as caught up at half of that, so that a lag near the threshold does not cause a series.
func (w *watcher) watchLag(ctx context.Context, job *fsm.Job) error {
	key := keyLag + hex.EncodeToString(job.Nonce)
	last, _ := w.lastNotified(key)
	limit := cmp.Or(time.Duration(job.Limits.Watch.MaxLag), fsm.DefaultMaxLag)
	lag, down := delaysOf(job.Watch, w.now())
	notified := last.Value == valueLagging
	switch {
	case notified && lag <= limit/2 && down == 0:
		return w.post(ctx, fsm.PostNotice{Key: key, Value: valueCaughtUp})
	case max(lag, down) <= limit, notified && w.now().Sub(time.Unix(0, last.At)) < stallReminder:
		return nil
	}
	text, cause := fmt.Sprintf("the oldest pending change is %v old", lag.Round(time.Second)), job.Watch.Queue.Problem
	if down > limit {
		text = fmt.Sprintf("the subscription to events has been down for %v", down.Round(time.Second))
		cause = job.Watch.Feed.Detail
	} else if job.State == fsm.Paused {
		cause = "the job is paused"
	}
	text += fmt.Sprintf(" (watch.max_lag is %v)", limit)
	if cause != "" {
		text += ": " + display.OneLine(cause)
	}
	return w.post(ctx, fsm.PostNotice{
		Kind: string(notify.JobLagging), Key: key, Value: valueLagging, Again: int64(stallReminder), First: true,
		Job: job.ID, Reason: text,
	})
}

// delaysOf returns the age of the oldest pending change, and for how long the subscription has not
// worked. Each is 0 if it does not apply.
func delaysOf(w *fsm.Watch, now time.Time) (lag, down time.Duration) {
	if oldest := w.OldestChange(); oldest != 0 {
		lag = now.Sub(time.Unix(0, oldest))
	}
	if w.Feed.State == fsm.FeedDown || w.Feed.State == fsm.FeedConnecting {
		down = max(1, now.Sub(time.Unix(0, w.Feed.Since)))
	}
	return lag, down
}
