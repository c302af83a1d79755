package jobstatus

import (
	"cmp"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// NewWatch returns the status of a job's watch at the given time. It returns nil if the job does not
// watch its source. NewJob calls it.
func NewWatch(job *fsm.Job, now time.Time) *client.Watch {
	w, spec := job.Watch, job.Limits.Watch
	if w == nil || !spec.Enabled() {
		return nil
	}
	d := &client.Watch{
		State: watchStateOf(job), InSync: job.InSync(), Live: w.Feed.State == fsm.FeedLive, Source: cmp.Or(w.Feed.Kind, spec.Source),
		Node: w.Feed.Node, Since: TimeOf(w.Feed.Since), Detail: w.Feed.Detail, Incomplete: w.Feed.Incomplete(),
		MaxLagSeconds: cmp.Or(time.Duration(spec.MaxLag), fsm.DefaultMaxLag).Seconds(),
		Backlog:       w.Queue.Keys, Failing: w.Queue.Failing, Held: w.Queue.Held, Problem: w.Queue.Problem,
		SlowestKey: w.Queue.Slowest,
		Received:   w.Received, Dropped: w.Dropped, LastChangeAt: TimeOf(w.LastChange), LateKey: string(w.LateKey),
		Objects: objectsOf(w.Counts), Bytes: bytesOf(w.Counts), Cutover: cutoverOf(w.Cutover),
	}
	if w.Cutover.Stage == fsm.CutoverReady {
		d.Cutover.Withdrawn = !job.Verdict().Proven()
	}
	if w.Cutover.Gated() {
		d.Cutover.GateAttempt, d.Cutover.Prepared = w.Cutover.Gate.Attempt, job.Prepared()
	}
	if w.Outdated != nil {
		d.Outdated = w.Outdated.Reason
	}
	for _, f := range w.Queue.Failures {
		d.Errors = append(d.Errors, client.NewKeyError(string(f.Key), f.Class, f.Reason))
	}
	if oldest := w.OldestChange(); oldest != 0 {
		// This node's clock may be behind the leader's.
		d.LagSeconds = float64(max(0, now.Sub(time.Unix(0, oldest)).Milliseconds())) / 1000
	}
	if gap := w.Gap; gap != nil && job.Watching() {
		d.Gap = &client.Gap{Since: time.Unix(0, gap.Since).UTC(), Reason: gap.Reason, Pass: gap.Pass, Failures: gap.Failures}
	}
	if last := w.LastPass; last.Ended != 0 {
		d.LastFullPass = &client.FullPass{
			StartedAt: time.Unix(0, last.Started).UTC(), FinishedAt: time.Unix(0, last.Ended).UTC(),
			Copied: last.Copied, Bytes: last.Bytes,
		}
	}
	return d
}

func watchStateOf(job *fsm.Job) string {
	switch feed := job.Watch.Feed.State; {
	case job.InSync():
		return client.WatchInSync
	case !job.Following():
		return client.WatchEnded
	case job.State == fsm.Paused:
		return client.WatchPaused
	case feed == fsm.FeedDown:
		return client.WatchDown
	case feed == fsm.FeedPolling:
		return client.WatchPolling
	case feed != fsm.FeedLive:
		return client.WatchConnecting
	case job.Watch.Gap != nil:
		return client.WatchCatchingUp
	}
	return client.WatchApplying
}

func cutoverOf(c fsm.Cutover) *client.Cutover {
	if c.Stage == "" {
		return nil
	}
	return &client.Cutover{
		Stage: string(c.Stage), Strict: c.Strict, StoppedAt: TimeOf(c.Stopped), DrainedAt: TimeOf(c.Drained),
		ReadyAt: TimeOf(c.Ready), SwitchedAt: TimeOf(c.Switched), DoneAt: TimeOf(c.Done),
	}
}
