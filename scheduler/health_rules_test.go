package scheduler

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// assessedAt is the time at which the jobs in this file are assessed, in Unix nanoseconds.
const assessedAt = int64(1000 * time.Hour)

// jobFact changes one fact about a job.
type jobFact func(*fsm.Job)

// jobWith returns a job that has just started a pass, changed by the given facts.
func jobWith(facts ...jobFact) *fsm.Job {
	job := &fsm.Job{State: fsm.Running, Started: assessedAt, Health: &fsm.Health{}}
	for _, add := range facts {
		add(job)
	}
	return job
}

func asChild(j *fsm.Job)      { j.Parent = "p" }
func byOperator(j *fsm.Job)   { j.Class = fsm.OperatorClass }
func withExtras(j *fsm.Job)   { j.Type, j.Counts.Extra = fsm.TypeVerify, 1 }
func alerted(j *fsm.Job)      { j.Health.Alert = &fsm.OpenAlert{} }
func queuedBefore(j *fsm.Job) { j.Health.Wait.Queued = int64(maxPatience) }
func stuckBucket(j *fsm.Job)  { j.Health.BucketWait = &fsm.Wait{Cause: fsm.Cause{Code: "outage"}} }

func failedForGood(j *fsm.Job) {
	failedPasses(1, 0)(j)
	j.Health.Failure.Final = true
}

func watches(j *fsm.Job) {
	j.Limits.Watch.Source, j.Watch = fsm.WatchAuto, &fsm.Watch{Feed: fsm.Feed{State: fsm.FeedLive}}
}

func inState(s fsm.JobState) jobFact {
	return func(j *fsm.Job) { j.State = s }
}

func feedIs(s fsm.FeedState) jobFact {
	return func(j *fsm.Job) { j.Watch.Feed.State = s }
}

func nextIn(d time.Duration) jobFact {
	return func(j *fsm.Job) { j.NextAt = assessedAt + int64(d) }
}

func retryIn(d time.Duration) jobFact {
	return func(j *fsm.Job) { j.RetryAt = assessedAt + int64(d) }
}

func runsEvery(d time.Duration) jobFact {
	return func(j *fsm.Job) { j.Limits.Schedule.Every = int64(d) }
}

func runsFor(d time.Duration) jobFact {
	return func(j *fsm.Job) { j.Started -= int64(d) }
}

func restoring(d time.Duration) jobFact {
	return func(j *fsm.Job) { j.Health.Restoring = assessedAt - int64(d) }
}

func previousTook(d time.Duration) jobFact {
	return func(j *fsm.Job) { j.Health.Succeeded, j.Past = 1, []fsm.PastPass{{Ended: int64(d)}} }
}

func changedAgo(d time.Duration) jobFact {
	return func(j *fsm.Job) { j.Watch.Batches = []fsm.ChangeBatch{{Since: assessedAt - int64(d)}} }
}

func stepFails(d time.Duration) jobFact {
	return func(j *fsm.Job) {
		j.Attempt, j.Health.StepFailure = &fsm.Attempt{}, &fsm.StepFailure{Since: assessedAt - int64(d)}
	}
}

func waitsFor(code fsm.CauseCode, d time.Duration) jobFact {
	return func(j *fsm.Job) { j.Health.Wait = &fsm.Wait{Cause: fsm.Cause{Code: code}, At: assessedAt - int64(d)} }
}

func failedPasses(n int64, d time.Duration) jobFact {
	return func(j *fsm.Job) {
		j.Health.Failure = &fsm.Failure{Passes: n, Since: assessedAt - int64(d), Cause: fsm.Cause{Code: "failed"}}
	}
}

// The cases follow "Job health" in docs/reference/notifications.md.
func TestRuleForConditions(t *testing.T) {
	const stalled, lag, day = DefaultStalled, fsm.DefaultMaxLag, 24 * time.Hour
	state := newBench(t).state
	for name, c := range map[string]struct {
		job  *fsm.Job
		want string // the condition, the cause, and whether the job is clear
	}{
		"working":                   {jobWith(), "ok clear"},
		"a child":                   {jobWith(asChild), ""},
		"paused by itself":          {jobWith(inState(fsm.Paused)), "blocked paused"},
		"paused by an operator":     {jobWith(inState(fsm.Paused), byOperator, failedForGood), "ok"},
		"canceled":                  {jobWith(inState(fsm.Canceled), failedForGood), "ok"},
		"a finished comparison":     {jobWith(inState(fsm.Failed), failedForGood, withExtras), "ok"},
		"a scheduled comparison":    {jobWith(inState(fsm.Failed), failedForGood, withExtras, nextIn(1)), "failing failed"},
		"a comparison with a retry": {jobWith(inState(fsm.Failed), failedForGood, withExtras, retryIn(1)), "failing failed"},
		"a running comparison":      {jobWith(failedForGood, withExtras), "failing failed"},
		"a step has just failed":    {jobWith(stepFails(stepGracePeriod - 1)), "ok clear"},
		"a step keeps failing":      {jobWith(stepFails(stepGracePeriod)), "blocked cutover_step"},

		"no retry left":         {jobWith(inState(fsm.Failed), failedForGood), "failing failed"},
		"two failed passes":     {jobWith(inState(fsm.Failed), failedPasses(2, 0)), "ok failed"},
		"three failed passes":   {jobWith(inState(fsm.Failed), failedPasses(3, 0)), "failing failed"},
		"failed for long":       {jobWith(inState(fsm.Failed), failedPasses(1, stalled)), "failing failed"},
		"a long retry":          {jobWith(failedPasses(1, stalled)), "ok"},
		"a stuck retry":         {jobWith(failedPasses(1, stalled), waitsFor("outage", 0)), "failing failed"},
		"a queued retry":        {jobWith(failedPasses(1, stalled), waitsFor("busy", 0)), "ok busy"},
		"failed after an alert": {jobWith(failedPasses(1, 0), alerted), "failing failed"},

		"a short outage":              {jobWith(waitsFor("outage", stalled-1)), "ok outage"},
		"a long outage":               {jobWith(waitsFor("outage", stalled)), "blocked outage"},
		"no response":                 {jobWith(waitsFor("no_response", stalled)), "stalled no_response"},
		"the first pass cannot start": {jobWith(inState(fsm.Pending), waitsFor("no_nodes", stalled)), "blocked no_nodes"},
		"a due pass cannot start":     {jobWith(inState(fsm.Waiting), nextIn(0), waitsFor("outage", stalled)), "overdue outage"},
		"a due retry cannot start":    {jobWith(inState(fsm.Failed), retryIn(0), nextIn(day), waitsFor("outage", stalled)), "overdue outage"},
		"no pass is due":              {jobWith(inState(fsm.Waiting), nextIn(1), waitsFor("outage", stalled)), "ok clear"},
		"no pass is planned":          {jobWith(inState(fsm.Failed), waitsFor("outage", stalled)), "ok clear"},
		"queued":                      {jobWith(waitsFor("busy", day-1)), "ok busy"},
		"queued for a day":            {jobWith(waitsFor("busy", day)), "overdue busy"},
		"queued for a turn":           {jobWith(runsEvery(time.Hour), waitsFor("busy", time.Hour)), "overdue busy"},
		"queued for a short turn":     {jobWith(runsEvery(time.Minute), waitsFor("busy", stalled-1)), "ok busy"},
		"a closed window":             {jobWith(waitsFor("window", day), queuedBefore), "ok window"},
		"a stuck bucket":              {jobWith(stuckBucket), "blocked outage"},
		"after its pass":              {jobWith(stuckBucket, inState(fsm.Waiting)), "ok"},

		"restoring":                    {jobWith(inState(fsm.Failed), nextIn(1), restoring(maxArchivedWait)), "ok archive clear"},
		"restoring for too long":       {jobWith(inState(fsm.Failed), nextIn(1), restoring(maxArchivedWait+1)), "overdue archive clear"},
		"restoring without a schedule": {jobWith(restoring(maxArchivedWait + 1)), "ok clear"},
		"a long pass":                  {jobWith(runsEvery(time.Hour), runsFor(day), previousTook(time.Hour)), "overdue long_pass clear"},
		"less than a day":              {jobWith(runsEvery(time.Hour), runsFor(day-1), previousTook(time.Hour)), "ok clear"},
		"twice the previous pass":      {jobWith(runsEvery(time.Hour), runsFor(day), previousTook(day/2)), "ok clear"},
		"within its interval":          {jobWith(runsEvery(2*day), runsFor(day), previousTook(time.Hour)), "ok clear"},
		"a long first pass":            {jobWith(runsEvery(time.Hour), runsFor(day)), "ok clear"},
		"long without a schedule":      {jobWith(runsFor(day), previousTook(time.Hour)), "ok clear"},
		"a long pass has ended":        {jobWith(runsEvery(time.Hour), runsFor(day), previousTook(time.Hour), inState(fsm.Waiting)), "ok clear"},

		"no changes":            {jobWith(watches, inState(fsm.Waiting), waitsFor("outage", stalled)), "ok clear"},
		"half of the lag":       {jobWith(watches, changedAgo(lag/2)), "ok clear"},
		"all of the lag":        {jobWith(watches, changedAgo(lag)), "ok"},
		"lagging":               {jobWith(watches, changedAgo(lag+1)), "overdue changes"},
		"the lag decides":       {jobWith(watches, inState(fsm.Waiting), changedAgo(1), waitsFor("outage", stalled)), "ok outage"},
		"lagging in an outage":  {jobWith(watches, changedAgo(day), waitsFor("outage", stalled)), "overdue outage"},
		"lagging behind others": {jobWith(watches, changedAgo(day), waitsFor("busy", 0)), "overdue busy"},
		"connecting":            {jobWith(watches, feedIs(fsm.FeedConnecting)), "overdue feed"},
		"no feed and queued":    {jobWith(watches, feedIs(fsm.FeedDown), waitsFor("busy", 0)), "overdue feed"},
		"no feed in an outage":  {jobWith(watches, feedIs(fsm.FeedDown), waitsFor("outage", 0)), "overdue outage"},
	} {
		h := HealthOf(state, c.job, time.Unix(0, assessedAt))
		got := strings.TrimSpace(fmt.Sprintf("%s %s", h.Condition, h.Cause.Code))
		if h.Clear {
			got += " clear"
		}
		if sick := c.want != "" && !strings.HasPrefix(c.want, "ok"); got != c.want || h.Sick() != sick {
			t.Errorf("%s: HealthOf() = %q, sick: %v; want %q", name, got, h.Sick(), c.want)
		}
	}
}

func TestRuleForDueTimes(t *testing.T) {
	resting, hourly := inState(fsm.Waiting), runsEvery(time.Hour)
	justEnded := func(j *fsm.Job) { j.Pass, j.Finished = 2, assessedAt }
	for name, c := range map[string]struct {
		job  *fsm.Job
		want int64
	}{
		"failed":         {jobWith(failedPasses(1, 9)), assessedAt - 9},
		"resting":        {jobWith(resting, nextIn(9), previousTook(1), runsFor(2), justEnded), assessedAt + 11},
		"no next pass":   {jobWith(resting, hourly, previousTook(1)), 0},
		"running":        {jobWith(hourly, nextIn(9), previousTook(1)), assessedAt + 1},
		"the first pass": {jobWith(hourly), 0},
		"no schedule":    {jobWith(previousTook(1)), 0},
	} {
		if got := passDueAt(c.job, *c.job.Health); got != c.want {
			t.Errorf("%s: passDueAt() = %d, want %d", name, got, c.want)
		}
	}
}

func TestRuleForTheNodeOfAFeed(t *testing.T) {
	for assigned, want := range map[string]string{"": "origin", "n": "n"} {
		job := &fsm.Job{Watch: &fsm.Watch{Feed: fsm.Feed{Node: assigned}}, Origin: &fsm.Origin{Node: "origin"}}
		if got := feedCause(newBench(t).state, job).Nodes; len(got) != 1 || got[0].ID != want {
			t.Errorf("feedCause() names %v for a feed on %q, want %q", got, assigned, want)
		}
	}
}

func TestRuleForAccruingTime(t *testing.T) {
	for code, want := range map[fsm.CauseCode][2]int64{"outage": {9, 0}, "busy": {0, 9}, "window": {0, 0}} {
		if w := accrue(fsm.Wait{Cause: fsm.Cause{Code: code}}, time.Unix(0, 9)); [2]int64{w.Stuck, w.Queued} != want {
			t.Errorf("accrue(%q) is stuck for %d and queued for %d, want %v", code, w.Stuck, w.Queued, want)
		}
	}
}
