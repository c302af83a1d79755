package migration

import (
	"cmp"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
)

// DefaultMaxLag is the lag above which writes should not be stopped yet.
const DefaultMaxLag = 5 * time.Second

// Delay is what a cutover waits for, before or after writes have stopped. Unlike an obstacle, it applies
// to every watching job, and can end while the operator waits.
type Delay int

// The delays, most important first.
const (
	NoDelay          Delay = iota // the next step is the operator's
	DelayPaused                   // the job is paused or canceled
	DelayWindow                   // the job's time window is closed
	DelayPlacement                // no node can run the job
	DelayOutage                   // a store is unavailable
	DelayRepair                   // see client.Job.AwaitedRepair
	DelayWriter                   // see client.Job.AwaitedWriter
	DelayStuck                    // changes are failing or held
	DelayStep                     // see fsm.Job.FailingStep
	DelayFailedPass               // the last pass has failed
	DelayPass                     // a pass is running, or about to start
	DelayCheck                    // the check is running
	DelayFeed                     // the job has no subscription to events
	DelayGap                      // a full pass is needed
	DelayDifferences              // see Differences
	DelayBacklog                  // too many changes have yet to be applied
	DelayQuiet                    // the job is checking that no more changes arrive
)

// DelayOf returns what the cutover of a job waits for. maxLag applies until writes have stopped.
func DelayOf(j *client.Job, maxLag time.Duration) Delay {
	final, w := cmp.Or(j.Final, &client.Final{}), WatchOf(j)
	if w.Stage() == client.CutoverDone || w.Stage() == client.CutoverReady && !w.Cutover.Withdrawn {
		return NoDelay
	}
	if d := workDelay(j, w); d != NoDelay {
		return d
	}
	switch {
	case w.Cutover == nil:
		return catchUpDelay(j, w, maxLag)
	case Step(final.Step) == Check:
		return DelayCheck
	case w.Gap != nil:
		return DelayGap
	case w.Backlog > 0:
		return DelayBacklog
	}
	return DelayQuiet
}

// workDelay returns why a job cannot work, or has not finished its pass.
func workDelay(j *client.Job, w *client.Watch) Delay {
	protected := w.Cutover != nil && w.Cutover.ReadyAt != nil
	switch {
	case j.State == fsm.Paused, j.State == fsm.Canceled:
		return DelayPaused
	case j.Class == fsm.WindowClass:
		return DelayWindow
	case j.Class == client.PlacementClass:
		return DelayPlacement
	case len(j.Outages) > 0:
		return DelayOutage
	case j.AwaitedRepair != "":
		return DelayRepair
	case j.AwaitedWriter != "" && !protected:
		return DelayWriter
	case w.Problem != "", w.Failing+w.Held > 0:
		return DelayStuck
	case StepFails(j):
		return DelayStep
	case j.State == fsm.Failed:
		return DelayFailedPass
	case j.State == fsm.Pending, j.State == fsm.Running:
		return DelayPass
	}
	return NoDelay
}

// catchUpDelay returns what would prolong the pause of a job that is between passes.
func catchUpDelay(j *client.Job, w *client.Watch, maxLag time.Duration) Delay {
	follows := w.LastFullPass != nil
	polls := follows && w.State == client.WatchPolling // Such a job always has a gap.
	switch {
	case w.State == client.WatchConnecting, w.State == client.WatchDown:
		return DelayFeed
	case w.Gap != nil && !polls:
		return DelayGap
	case follows && Differences(j) != nil:
		return DelayDifferences
	case w.Lag() > maxLag:
		return DelayBacklog
	}
	return NoDelay
}

// Differences returns the first doubt about objects that are known to differ, or nil.
func Differences(j *client.Job) *client.Doubt {
	return doubt.First(j.Verdict, func(k doubt.Kind) bool { return k.Differs })
}

// StepFails reports whether a job's health shows an error of its Executor.
func StepFails(j *client.Job) bool {
	return j.Health != nil && j.Health.Cause != nil && j.Health.Cause.Code == fsm.CauseCutoverStep
}
