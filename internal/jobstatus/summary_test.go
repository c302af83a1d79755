package jobstatus

import (
	"fmt"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/scheduler"
)

func TestTone(t *testing.T) {
	for _, c := range []struct {
		name string
		job  *client.Job
		want string
	}{
		{"finished", jobWith(), ToneDone},
		{"between passes", jobWith(state(fsm.Waiting)), ToneDone},
		{"queued", jobWith(state(fsm.Pending)), ToneIdle},
		{"ready for the cutover", jobWith(migrates), ToneIdle},
		{"running", jobWith(running), ToneRunning},
		{"paused", jobWith(paused, class(fsm.OperatorClass)), TonePaused},
		{"denied requests", jobWith(denied), ToneHeld},
		{"retrying", jobWith(failed, retries), ToneHeld},
		{"keeps failing", jobWith(failed, retries, sick), ToneFailed},
		{"failed", jobWith(failed), ToneFailed},
		{"differs", jobWith(verifies, doubts(fsm.DoubtDifferences)), ToneFailed},
	} {
		if got := Summarize(c.job).Tone; got != c.want {
			t.Errorf("%s: Summarize().Tone = %v, want %v", c.name, got, c.want)
		}
	}
}

func TestCause(t *testing.T) {
	reason := func(j *client.Job) { j.Reason = "reason" }
	waits := health(fsm.ConditionOK, fsm.CauseBusy)
	for _, c := range []struct {
		name string
		job  *client.Job
		want string
	}{
		{"healthy", jobWith(), ""},
		{"an ordinary wait", jobWith(running, waits), ""},
		{"sick", jobWith(sick, reason), "leader"},
		{"sick without a cause", jobWith(sick, reason, func(j *client.Job) { j.Health.Cause = nil }), "reason"},
		{"failed", jobWith(failed, waits), "leader"},
		{"delayed", jobWith(outage, waits), "leader"},
		{"paused", jobWith(paused, sick, reason), "reason"},
		{"canceled", jobWith(state(fsm.Canceled), sick, reason), "reason"},
		{"a doubt", jobWith(doubts(fsm.DoubtConflicts)), string(fsm.DoubtConflicts)},
		{"a doubt that has the reason's message", jobWith(reason, doubts(fsm.DoubtFailed)), string(fsm.DoubtFailed)},
		{"a reason comes first", jobWith(reason, remedy, doubts(fsm.DoubtConflicts)), "reason"},
		{"an obstacle", jobWith(denied, remedy), "the last pass may lack a permission: DeleteObject"},
		{"only a remedy", jobWith(remedy), "remedy"},
	} {
		if got := Summarize(c.job).Cause; got != c.want {
			t.Errorf("%s: Summarize().Cause = %v, want %v", c.name, got, c.want)
		}
	}
}

func TestObstructed(t *testing.T) {
	for _, c := range []struct {
		name string
		job  *client.Job
		want bool
	}{
		{"not a migration", jobWith(remedy), false},
		{"ready", jobWith(migrates), false},
		{"denied requests during a later pass", jobWith(denied, running), true},
		{"a remedy", jobWith(migrates, remedy), true},
		{"a blocked step", jobWith(final(migration.Blocked, "")), true},
	} {
		if got := Summarize(c.job).Obstructed; got != c.want {
			t.Errorf("%s: Summarize().Obstructed = %v, want %v", c.name, got, c.want)
		}
	}
}

func TestNextRun(t *testing.T) {
	j := jobWith(retries, scheduled)
	j.WaitsUntil = j.NextPassAt
	if got := Summarize(j).NextRun; got != j.NextRetryAt {
		t.Errorf("NextRun = %v, want the earliest time, %v", got, j.NextRetryAt)
	}
	if got := Summarize(jobWith(paused, scheduled)).NextRun; got != nil {
		t.Errorf("NextRun of a paused job = %v, want nil", got)
	}
}

func TestOutcomes(t *testing.T) {
	j := jobWith()
	j.Objects = client.Objects{Copied: 1, Skipped: 2, Filtered: 3, Vanished: 4, Changed: 5, Failed: 21}
	j.FailedBy = map[string]int64{"missing": 6, "differs": 7}
	for kind, want := range map[string]string{
		"":             "[{copied 1} {skipped 2} {filtered 3} {vanished 4} {changed 5} {failed 21}]",
		fsm.TypeList:   "[{copied 1} {listed 2} {filtered 3} {vanished 4} {changed 5} {failed 21}]",
		fsm.TypeVerify: "[{copied 1} {matching 2} {filtered 3} {vanished 4} {changed 5} {missing 6} {different 7} {failed 8}]",
	} {
		j.Type = kind
		if got := fmt.Sprint(Summarize(j).Outcomes.NonZero()); got != want {
			t.Errorf("outcomes of a job of type %q = %s, want %s", kind, got, want)
		}
	}
}

func TestTotalIncludesRunningTasks(t *testing.T) {
	st := scheduler.Status{Job: &fsm.Job{Counts: fsm.Counts{Copied: 2}}, Counts: fsm.Counts{Copied: 3}}
	if got := Summarize(new(NewLiveJob(st))).Total.Copied; got != 3 {
		t.Errorf("Total.Copied without stored totals = %d, want the 3 of the pass", got)
	}
	st.Job.Totals = &fsm.Totals{}
	st.Job.Totals.ByPasses.Copied = 10
	if got := Summarize(new(NewLiveJob(st))).Total.Copied; got != 11 {
		t.Errorf("Total.Copied = %d, want the 10 stored and 1 of a running task", got)
	}
}
