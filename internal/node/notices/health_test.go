package notices

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/notify"
	"github.com/bucketbrigade/brigade/scheduler"
)

func TestLagIsNotifiedOncePerEpisode(t *testing.T) {
	watching(t, func(t *testing.T, b *watcherBench) {
		nonce := []byte("0123456789abcdef")
		must := func(c fsm.Command) {
			if err := b.apply(fsm.Stamp(c, time.Now().UnixNano())); err != nil {
				t.Fatalf("apply(%T) = %v, want nil", c, err)
			}
		}
		must(fsm.RaiseLevel{Level: fsm.HealthLevel})
		must(fsm.SubmitJob{
			ID: "j", Nonce: nonce, Kind: fsm.TypeCopy, Spec: []byte(`{}`),
			Limits: fsm.JobLimits{Watch: fsm.WatchSpec{Source: fsm.WatchAuto, MaxLag: int64(time.Minute)}},
		})
		epoch := b.index
		feed := func(s fsm.FeedState) { must(fsm.SetFeed{Job: "j", Nonce: nonce, Feed: epoch, State: s}) }
		queue := func() {
			keys := fsm.Segment{Name: bytes.Repeat([]byte("x"), 32), Lines: 1}
			must(fsm.QueueChanges{Job: "j", Nonce: nonce, Batches: []fsm.ChangeBatch{{Segment: keys, Since: time.Now().UnixNano()}}})
		}
		feed(fsm.FeedPolling)
		b.wants(5 * time.Minute)
		feed(fsm.FeedLive)
		queue()
		b.wants(50 * time.Second)
		b.wants(time.Hour, "job-lagging j")

		// The lag dips just below the threshold, which is the same episode.
		queue()
		b.wants(50 * time.Second)
		must(fsm.TrimChanges{Job: "j", Nonce: nonce, Remove: []uint64{1}})
		b.wants(5 * time.Minute)

		must(fsm.TrimChanges{Job: "j", Nonce: nonce, Remove: []uint64{2}})
		b.wants(2*time.Hour, "job-recovered j")

		// Moving the subscription from node to node does not restart the timer.
		for range 2 {
			must(fsm.SetFeed{Job: "j", Nonce: nonce, Feed: epoch, Assign: true, Node: "n", State: fsm.FeedDown})
			epoch = b.index
			b.wants(25 * time.Second)
		}
		b.wants(15*time.Second, "job-lagging j")

		must(fsm.PauseJob{Job: "j", Nonce: nonce, Class: fsm.OperatorClass})
		b.wants(3 * remindEvery)
	})
}

var jobNonce = []byte("0123456789abcdef")

func (b *watcherBench) must(commands ...fsm.Command) {
	b.t.Helper()
	for _, c := range commands {
		if err := b.apply(fsm.Stamp(c, time.Now().UnixNano())); err != nil {
			b.t.Fatalf("apply(%T) = %v, want nil", c, err)
		}
	}
}

// repeating submits the job j, which runs every ten minutes, and empties the outbox.
func (b *watcherBench) repeating(level int) {
	b.must(fsm.RaiseLevel{Level: level}, fsm.SubmitJob{
		ID: "j", Nonce: jobNonce, Kind: fsm.TypeCopy, Spec: []byte(`{}`),
		Limits: fsm.JobLimits{Schedule: fsm.Schedule{Every: int64(10 * time.Minute)}},
	})
	b.pass(0, false)
	b.mail(0)
}

// pass runs a pass of j in which one object is skipped and the given number fail.
func (b *watcherBench) pass(failed int64, retries bool) {
	b.t.Helper()
	var number, task uint64
	b.Machine.Read(func(s *fsm.State) { number, task = s.Job("j").Pass+1, s.LastTask()+1 })
	b.must(fsm.StartPass{Job: "j", Nonce: jobNonce, Pass: number}, fsm.AssignTasks{Grants: []fsm.Grant{{Task: task, Node: "n"}}})
	finish := fsm.FinishPass{Job: "j", Nonce: jobNonce, Pass: number, NextAt: time.Now().Add(10 * time.Minute).UnixNano()}
	if retries {
		finish.RetryAt = time.Now().Add(time.Minute).UnixNano()
	}
	counts := fsm.Counts{Listed: 1 + failed, Skipped: 1, Failed: failed}
	b.must(fsm.AdvanceTask{Task: task, Epoch: b.index, Done: true, Counts: counts}, finish)
}

// mail runs the watcher for d, and then takes all notices out of the outbox.
func (b *watcherBench) mail(d time.Duration) (all []*fsm.Notice) {
	b.t.Helper()
	b.after(d)
	b.Machine.Read(func(s *fsm.State) { all = s.Notices() })
	for _, n := range all {
		b.must(fsm.AckNotices{IDs: []uint64{n.ID}, Final: true})
	}
	return all
}

// wantsMail is like wants, but includes the notices of the state machine, and marks reminders and recoveries.
func (b *watcherBench) wantsMail(d time.Duration, want ...string) {
	b.t.Helper()
	var got []string
	for _, n := range b.mail(d) {
		switch {
		case n.Alert != nil && n.Alert.Reminder:
			got = append(got, n.Kind+" again")
		case len(n.Closes) > 0:
			got = append(got, n.Kind+" closes "+strings.Join(n.Closes, ","))
		default:
			got = append(got, n.Kind)
		}
	}
	if !slices.Equal(got, want) {
		b.t.Errorf("notices within %v = %q, want %q", d, got, want)
	}
}

func TestFailingScheduleIsReportedOnce(t *testing.T) {
	for name, retries := range map[string]bool{"with retries left": true, "without retries": false} {
		t.Run(name, func(t *testing.T) {
			watching(t, func(_ *testing.T, b *watcherBench) {
				b.repeating(fsm.HealthLevel)
				for i := 1; i <= 29; i++ {
					b.pass(1, retries)
					if retries && i == 3 || !retries && i == 1 {
						b.wantsMail(time.Minute, "job-failed")
					}
					b.wantsMail(time.Minute)
				}
				b.pass(1, false)
				b.wantsMail(23 * time.Hour)
				b.wantsMail(2*time.Hour, "job-failed again")
				b.pass(0, false)
				b.wantsMail(time.Minute, "job-done closes job-failed")
				b.pass(0, false)
				b.wantsMail(2 * remindEvery)
			})
		})
	}
}

func TestRelapsingJobDoesNotFlap(t *testing.T) {
	watching(t, func(_ *testing.T, b *watcherBench) {
		b.repeating(fsm.HealthLevel)
		for range 20 {
			for _, failed := range []int64{1, 0} {
				b.pass(failed, false)
				b.after(5 * time.Minute)
			}
		}
		b.wantsMail(0, "job-failed", "job-done closes job-failed", "job-failed")
		b.wantsMail(fsm.RelapsePeriod, "job-recovered closes job-failed")
	})
}

func TestWaitIsReportedOnceAcrossLeaders(t *testing.T) {
	watching(t, func(t *testing.T, b *watcherBench) {
		b.repeating(fsm.HealthLevel)
		b.wantsMail(10 * time.Minute)
		now := time.Now().UnixNano()
		cause := fsm.Cause{Code: fsm.CauseOutage, Side: "source", Endpoint: "s3://store", Detail: "connection refused"}
		b.must(fsm.SetWait{Job: "j", Nonce: jobNonce, Wait: &fsm.Wait{Cause: cause, Since: now, At: now}})
		b.wantsMail(29 * time.Minute)
		const want = "the source is unavailable; endpoint: s3://store; error: connection refused"
		if got := b.mail(2 * time.Minute); len(got) != 1 || got[0].Kind != "job-overdue" || got[0].Reason != want {
			t.Fatalf("notices = %+v, want one job-overdue with the reason %q", got, want)
		}
		b.watcher = &watcher{Sources: b.Sources}
		b.wantsMail(23 * time.Hour)
		b.wantsMail(2*time.Hour, "job-overdue again")

		// A moment of progress is no recovery.
		b.must(fsm.SetWait{Job: "j", Nonce: jobNonce})
		b.wantsMail(time.Minute)
		b.must(fsm.SetWait{Job: "j", Nonce: jobNonce, Wait: &fsm.Wait{Cause: cause, At: time.Now().UnixNano()}})
		b.wantsMail(time.Hour)
		b.must(fsm.SetWait{Job: "j", Nonce: jobNonce})
		b.wantsMail(3*time.Minute, "job-recovered closes job-overdue")
	})
}

func TestOnlyAnOperatorsPauseIsSilent(t *testing.T) {
	watching(t, func(_ *testing.T, b *watcherBench) {
		b.repeating(fsm.HealthLevel)
		b.must(fsm.PauseJob{Job: "j", Nonce: jobNonce, Class: "auth", Reason: "403"})
		b.wantsMail(23*time.Hour, "credential-refused")
		b.wantsMail(2*time.Hour, "credential-refused again")
		b.must(fsm.ContinueJob{Job: "j", Nonce: jobNonce}, fsm.PauseJob{Job: "j", Nonce: jobNonce, Class: fsm.OperatorClass})
		b.wantsMail(3 * remindEvery)
	})
}

func TestJobsThatFailedBeforeTheUpgradeAreNotReportedAgain(t *testing.T) {
	watching(t, func(_ *testing.T, b *watcherBench) {
		b.running()
		b.must(fsm.AssignTasks{Grants: []fsm.Grant{{Task: 1, Node: "n"}}})
		b.must(fsm.AdvanceTask{Task: 1, Epoch: b.index, Done: true, Counts: fsm.Counts{Failed: 1}},
			fsm.FinishPass{Job: "j", Nonce: jobNonce, Pass: 1}, fsm.RaiseLevel{Level: fsm.HealthLevel})
		b.wantsMail(3*remindEvery, "job-failed")
	})
}

func TestDeadNodeNamesTheJobsThatNeedIt(t *testing.T) {
	for want, hosts := range map[string][]string{"j": {otherID}, "": {otherID, selfID}} {
		watching(t, func(t *testing.T, b *watcherBench) {
			b.repeating(fsm.MinLevel)
			b.stand.Hosts, b.seen[1].State = hosts, client.Dead
			if got := b.mail(time.Minute); len(got) != 1 || strings.Join(got[0].Jobs, ",") != want {
				t.Errorf("with the hosts %q, notices = %+v, want one that names the jobs %q", hosts, got, want)
			}
		})
	}
}

func TestFailingStepOfACutoverIsReported(t *testing.T) {
	watching(t, func(t *testing.T, b *watcherBench) {
		b.Status = func(id string) (st scheduler.Status, _ bool) {
			b.Machine.Read(func(s *fsm.State) { st.Job = s.Job(id) })
			return st, st.Job != nil
		}
		b.repeating(fsm.MaxLevel)
		b.wantsMail(time.Minute)
		now := time.Now().UnixNano()
		b.must(fsm.StepCutover{Job: "j", Nonce: jobNonce, Step: fsm.StepStopped, At: now},
			fsm.SetStepFailure{Job: "j", Nonce: jobNonce, Failure: &fsm.StepFailure{Attempt: now, Since: now, Error: "disk full"}})
		b.wantsMail(2 * time.Second)
		if mail := b.mail(10 * time.Second); len(mail) != 1 || !strings.Contains(mail[0].Reason, "disk full") {
			t.Errorf("the notices are %+v, want one with the step's error", mail)
		}
		b.must(fsm.SetStepFailure{Job: "j", Nonce: jobNonce})
		b.wantsMail(5*time.Minute, "job-recovered closes job-stalled")
	})
}

// A failure from before the upgrade has no open alert. A scheduled job needs one for its reminders.
func TestFailedScheduledJobWithoutAnAlertIsReported(t *testing.T) {
	watching(t, func(_ *testing.T, b *watcherBench) {
		b.repeating(fsm.HealthLevel - 1)
		b.pass(1, false)
		b.wantsMail(0, "job-failed")
		b.must(fsm.RaiseLevel{Level: fsm.HealthLevel})
		b.wantsMail(time.Minute, "job-failed")
	})
}

func TestHasEnded(t *testing.T) {
	failingStep := &fsm.Health{StepFailure: &fsm.StepFailure{}}
	for name, c := range map[string]struct {
		job  *fsm.Job
		want bool
	}{
		"failed for good":   {&fsm.Job{State: fsm.Failed}, true},
		"running":           {&fsm.Job{State: fsm.Running}, false},
		"a retry follows":   {&fsm.Job{State: fsm.Failed, RetryAt: 1}, false},
		"a pass follows":    {&fsm.Job{State: fsm.Failed, NextAt: 1}, false},
		"a step is retried": {&fsm.Job{State: fsm.Succeeded, Attempt: &fsm.Attempt{}, Health: failingStep}, false},
	} {
		if got := hasEnded(c.job); got != c.want {
			t.Errorf("%s: hasEnded() = %v, want %v", name, got, c.want)
		}
	}
}

func TestIsNews(t *testing.T) {
	alert := func(kind string) *fsm.OpenAlert { return &fsm.OpenAlert{Kinds: []string{kind}, At: 2} }
	stalled, final := alert("job-stalled"), &fsm.Failure{Final: true}
	for name, c := range map[string]struct {
		condition fsm.Condition
		record    fsm.Health
		want      bool
	}{
		"still stalled":            {fsm.ConditionStalled, fsm.Health{Alert: stalled, Resumed: 1, Failure: final}, false},
		"stalled after a resume":   {fsm.ConditionStalled, fsm.Health{Alert: stalled, Resumed: 3}, true},
		"failed for good":          {fsm.ConditionFailing, fsm.Health{Alert: stalled, Failure: final}, true},
		"failed with retries left": {fsm.ConditionFailing, fsm.Health{Alert: stalled, Failure: &fsm.Failure{}}, false},
		"reported as failed":       {fsm.ConditionFailing, fsm.Health{Alert: alert("job-failed"), Failure: final}, false},
		"reported as a mismatch":   {fsm.ConditionFailing, fsm.Health{Alert: alert("mismatch"), Failure: final}, false},
	} {
		if got := isNews(c.condition, c.record); got != c.want {
			t.Errorf("%s: isNews() = %v, want %v", name, got, c.want)
		}
	}
}

func TestKindsOfAlerts(t *testing.T) {
	for name, c := range map[string]struct {
		job       *fsm.Job
		condition fsm.Condition
		kind      notify.Kind
	}{
		"paused":            {&fsm.Job{State: fsm.Paused}, fsm.ConditionBlocked, "job-paused"},
		"failed for good":   {&fsm.Job{}, fsm.ConditionFailing, "job-failed"},
		"with retries left": {&fsm.Job{RetryAt: 1}, fsm.ConditionFailing, "job-failed"},
		"overdue":           {&fsm.Job{}, fsm.ConditionOverdue, "job-overdue"},
		"blocked":           {&fsm.Job{}, fsm.ConditionBlocked, "job-stalled"},
	} {
		h := jobHealth{scheduler.Health{Condition: c.condition, Cause: fsm.Cause{Code: fsm.CauseUnknown}}, c.job}
		if got := kindOf(h); got != c.kind {
			t.Errorf("%s: kindOf() = %q, want %q", name, got, c.kind)
		}
	}
}

func TestJobThatFailedForGoodIsRemindedOf(t *testing.T) {
	watching(t, func(_ *testing.T, b *watcherBench) {
		b.must(fsm.RaiseLevel{Level: fsm.HealthLevel})
		b.running()
		b.must(fsm.AssignTasks{Grants: []fsm.Grant{{Task: 1, Node: "n"}}})
		b.must(fsm.AdvanceTask{Task: 1, Epoch: b.index, Done: true, Counts: fsm.Counts{Failed: 1}},
			fsm.FinishPass{Job: "j", Nonce: jobNonce, Pass: 1})
		b.wantsMail(remindEvery+time.Hour, "job-failed", "job-failed again")
	})
}
