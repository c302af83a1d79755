package metrics

import (
	"cmp"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// collectWatch collects the metrics of a job that follows changes.
func collectWatch(out output, job *fsm.Job, now time.Time) {
	if !job.Watching() {
		return
	}
	w, id := job.Watch, job.ID
	age := func(since int64) float64 {
		if since == 0 {
			return 0
		}
		return max(0, now.Sub(time.Unix(0, since)).Seconds())
	}
	inSync, down := 0.0, 0.0
	if job.InSync() {
		inSync = 1
	}
	if w.Feed.State == fsm.FeedDown || w.Feed.State == fsm.FeedConnecting {
		down = age(w.Feed.Since)
	}
	out.put(&watchInSync, inSync, id)
	out.put(&watchLag, age(w.OldestChange()), id)
	out.put(&watchMaxLag, cmp.Or(time.Duration(job.Limits.Watch.MaxLag), fsm.DefaultMaxLag).Seconds(), id)
	out.put(&watchDown, down, id)
	out.put(&watchGap, age(cmp.Or(w.Gap, &fsm.Gap{}).Since), id)
	out.put(&watchBacklog, float64(w.Queue.Keys), id)
	out.put(&watchBlocked, float64(w.Queue.Failing), id, "failing")
	out.put(&watchBlocked, float64(w.Queue.Held), id, "held")
	out.putTime(&watchLastPass, w.LastPass.Ended, id)
	out.put(&watchReceived, float64(w.Received), id)
	out.put(&watchDropped, float64(w.Dropped), id)
	for _, o := range append(outcomes(w.Counts), outcome{"deleted", w.Counts.Deleted}) {
		out.put(&watchObjects, float64(o.n), id, o.name)
	}
	if w.Counts.Moved+w.Counts.Unmoved > 0 {
		out.put(&watchObjects, float64(w.Counts.Moved), id, "moved")
		out.put(&watchObjects, float64(w.Counts.Unmoved), id, "unmoved")
	}
	out.put(&watchBytes, float64(w.Counts.BytesCopied), id)
}
