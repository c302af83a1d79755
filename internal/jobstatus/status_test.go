package jobstatus

import (
	"cmp"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/job/migration"
)

// trait changes a job of a table test.
type trait func(*client.Job)

// jobWith returns a job that has succeeded with a positive verdict, changed by the traits.
func jobWith(traits ...trait) *client.Job {
	j := &client.Job{State: fsm.Succeeded, Verdict: &client.Verdict{Proven: true}}
	for _, apply := range traits {
		apply(j)
	}
	return j
}

func state(s fsm.JobState) trait { return func(j *client.Job) { j.State = s } }
func class(c string) trait       { return func(j *client.Job) { j.Class = c } }

func stale(j *client.Job) { j.Stale = true }

func doubts(codes ...fsm.Doubt) trait {
	return func(j *client.Job) {
		j.Verdict = &client.Verdict{}
		for _, code := range codes {
			j.Verdict.Reasons = append(j.Verdict.Reasons, client.Doubt{Code: code, Text: string(code)})
		}
	}
}

func watch(s string) trait {
	return func(j *client.Job) {
		j.State = fsm.Waiting
		j.Watch = &client.Watch{State: s, InSync: s == client.WatchInSync, LastFullPass: &client.FullPass{}}
	}
}

func cutover(stage string) trait {
	return func(j *client.Job) {
		inSync(j)
		j.Watch.Cutover = &client.Cutover{Stage: stage}
	}
}

func final(step migration.Step, stage string) trait {
	return func(j *client.Job) {
		j.Final = &client.Final{Step: string(step)}
		if stage != "" {
			j.Final.Cutover = &client.Cutover{Stage: stage}
		}
	}
}

func health(c fsm.Condition, code fsm.CauseCode) trait {
	return func(j *client.Job) {
		j.Health = &client.JobHealth{Condition: c, Cause: &client.Cause{Code: code, Text: "leader"}}
	}
}

var (
	running, failed, paused = state(fsm.Running), state(fsm.Failed), state(fsm.Paused)
	inSync, applying        = watch(client.WatchInSync), watch(client.WatchApplying)
	draining, ready         = cutover(client.CutoverDraining), cutover(client.CutoverReady)
	migrates, sick          = final("", ""), health(fsm.ConditionStalled, fsm.CauseUnknown)
)

func verifies(j *client.Job)  { j.Type = fsm.TypeVerify }
func retries(j *client.Job)   { j.NextRetryAt = new(time.Now().Add(time.Minute)) }
func scheduled(j *client.Job) { j.NextPassAt = new(time.Now().Add(time.Hour)) }
func outage(j *client.Job)    { j.Outages = []client.Outage{{}} }
func remedy(j *client.Job)    { j.Remedy = &client.Remedy{Text: "remedy"} }
func gap(j *client.Job)       { j.Watch.Gap = &client.Gap{} }
func firstPass(j *client.Job) { j.Watch.LastFullPass = nil }

func TestStatusOf(t *testing.T) {
	for _, c := range []struct {
		name string
		job  *client.Job
		want string
	}{
		{"proven", jobWith(), "finished"},
		{"no verdict", jobWith(func(j *client.Job) { j.Verdict = nil }), "finished, not proven"},
		{"negative verdict", jobWith(doubts(fsm.DoubtDifferences)), "finished, not proven"},
		{"between passes", jobWith(state(fsm.Waiting)), "waiting"},
		{"queued", jobWith(state(fsm.Pending), doubts(fsm.DoubtUnfinished)), "waiting"},
		{"outside its window", jobWith(running, class(fsm.WindowClass)), "waiting"},
		{"running", jobWith(running), "running"},
		{"canceled", jobWith(state(fsm.Canceled), sick), "canceled"},
		{"paused by a user", jobWith(paused, class(fsm.OperatorClass), sick), "paused"},
		{"paused by an error", jobWith(paused), "paused, needs attention"},
		{"resumed by a user", jobWith(running, class(fsm.OperatorClass)), "running"},
		{"no retry left", jobWith(failed, sick), "finished, failed"},
		{"failed on a schedule", jobWith(failed, scheduled), "waiting, failed"},
		{"retry ahead", jobWith(failed, retries), "waiting, retrying"},
		{"keeps failing", jobWith(failed, retries, sick), "waiting, needs attention"},
		{"stalled", jobWith(running, sick), "running, needs attention"},
		{"outage", jobWith(running, outage), "running, delayed"},
		{"objects fail", jobWith(running, func(j *client.Job) { j.Failing = []client.Failing{{}} }), "running, delayed"},
		{"no node", jobWith(running, class(client.PlacementClass)), "waiting, delayed"},
		{"clean check", jobWith(verifies), "finished"},
		{"differences", jobWith(verifies, failed, doubts(fsm.DoubtDifferences)), "finished, differs"},
		{"unfinished check", jobWith(verifies, running, doubts(fsm.DoubtDifferences)), "running"},
		{"before the first full pass", jobWith(applying, firstPass, doubts(fsm.DoubtGap)), "waiting"},
		{"first full pass", jobWith(applying, firstPass, running), "running"},
		{"in sync", jobWith(inSync), "in sync"},
		{"in sync without a leader", jobWith(inSync, doubts(fsm.DoubtNoLeader)), "syncing"},
		{"in sync before an outage", jobWith(inSync, outage), "syncing, delayed"},
		{"applying changes", jobWith(applying), "syncing"},
		{"a watching job's pass failed", jobWith(applying, failed), "syncing, retrying"},
		{"held changes", jobWith(applying, doubts(fsm.DoubtStuck)), "syncing, needs attention"},
		{"conflicts", jobWith(applying, doubts(fsm.DoubtConflicts)), "syncing, not proven"},
		{"no events", jobWith(watch(client.WatchDown)), "syncing, delayed"},
		{"migration has copied", jobWith(migrates), "ready for the cutover"},
		{"migration is queued", jobWith(migrates, state(fsm.Pending)), "waiting"},
		{"migration is copying", jobWith(migrates, running), "running"},
		{"migration is not proven", jobWith(migrates, doubts(fsm.DoubtOutdated)), "waiting, not proven"},
		{"denied requests", jobWith(denied), "waiting, needs attention"},
		{"denied requests while in sync", jobWith(inSync, denied), "syncing, needs attention"},
		{"migration needs a remedy", jobWith(migrates, remedy), "waiting, needs attention"},
		{"migration applies changes", jobWith(migrates, applying), "ready for the cutover"},
		{"migration polls", jobWith(migrates, watch(client.WatchPolling), gap), "ready for the cutover"},
		{"migration connects", jobWith(migrates, watch(client.WatchConnecting)), "syncing"},
		{"migration has a gap", jobWith(migrates, applying, gap), "syncing"},
		{"migration was edited", jobWith(migrates, applying, doubts(fsm.DoubtOutdated)), "syncing"},
		{"draining", jobWith(migrates, draining, sick), "cutting over"},
		{"cutover has conflicts", jobWith(draining, doubts(fsm.DoubtConflicts)), "cutting over, needs attention"},
		{"a step fails", jobWith(draining, health(fsm.ConditionBlocked, fsm.CauseCutoverStep)), "cutting over, needs attention"},
		{"ready", jobWith(ready), "safe to switch"},
		{"ready before an outage", jobWith(ready, outage), "cutting over, delayed"},
		{"late change", jobWith(ready, doubts(fsm.DoubtPending)), "cutting over, do not switch"},
		{"withdrawn", jobWith(ready, func(j *client.Job) { j.Watch.Cutover.Withdrawn = true }), "cutting over, do not switch"},
		{"gate", jobWith(ready, func(j *client.Job) { j.Watch.Cutover.GateAttempt = "a" }), "cutting over"},
		{"switched", jobWith(cutover(client.CutoverDone), final(migration.Done, "")), "cut over"},
		{"switched with conflicts", jobWith(cutover(client.CutoverDone), doubts(fsm.DoubtConflicts)), "cut over, not proven"},
		{"last pass is blocked", jobWith(final(migration.Blocked, client.CutoverComparing)), "cutting over, needs attention"},
		{"settings remain", jobWith(final(migration.Settings, client.CutoverReady)), "cutting over"},
		{"last pass is done", jobWith(final(migration.Done, client.CutoverReady)), "safe to switch"},
		{"done without a cutover", jobWith(final(migration.Done, "")), "cutting over, not proven"},
		{"done without a leader", jobWith(final(migration.Done, client.CutoverReady), doubts(fsm.DoubtNoLeader)), "cutting over, not proven"},
		{"running on a stale node", jobWith(state(fsm.Running), stale), "waiting, halted"},
		{"in sync on a stale node", jobWith(inSync, stale), "syncing, halted"},
		{"safe to switch on a stale node", jobWith(final(migration.Done, client.CutoverReady), stale), "cutting over, halted"},
		{"withdrawn on a stale node", jobWith(ready, doubts(fsm.DoubtNoLeader), stale), "cutting over, do not switch"},
		{"finished on a stale node", jobWith(stale), "finished"},
		{"done and switched", jobWith(final(migration.Done, client.CutoverDone)), "cut over"},
		{"a pass after the switch", jobWith(final("", client.CutoverDone)), "finished"},
	} {
		got := StatusOf(c.job)
		if got.String() != c.want {
			t.Errorf("%s: StatusOf() = %q, want %q", c.name, got, c.want)
		}
		if want := c.want == "safe to switch" || c.want == "cut over"; got.AllowsSwitch() != want {
			t.Errorf("%s: AllowsSwitch() = %v, want %v", c.name, !want, want)
		}
	}
}

func TestLastingDoubt(t *testing.T) {
	for _, c := range []struct {
		name string
		job  *client.Job
		want bool
	}{
		{"no pass resolves conflicts", jobWith(running, doubts(fsm.DoubtConflicts)), true},
		{"differences remain", jobWith(doubts(fsm.DoubtDifferences)), true},
		{"a pass is running", jobWith(running, doubts(fsm.DoubtDifferences)), false},
		{"a pass is queued", jobWith(state(fsm.Pending), doubts(fsm.DoubtDifferences)), false},
		{"edited", jobWith(doubts(fsm.DoubtOutdated)), true},
		{"an edit starts a pass", jobWith(applying, doubts(fsm.DoubtOutdated)), false},
	} {
		if got := doubt.Lasting(c.job); (got != nil) != c.want {
			t.Errorf("%s: doubt.Lasting() = %v, want one: %v", c.name, got, c.want)
		}
	}
}

func TestFinalCutover(t *testing.T) {
	yes, no, edited := jobWith().Verdict, &client.Verdict{}, jobWith(doubts(fsm.DoubtOutdated)).Verdict
	proven, switched := fsm.Cutover{Stage: fsm.CutoverDone, Ready: 1}, fsm.Cutover{Stage: fsm.CutoverDone, Ready: 1, Switched: 2}
	for _, c := range []struct {
		name      string
		got       *client.Cutover
		stage     string
		withdrawn bool
	}{
		{"never ready", finalCutover(fsm.Cutover{}, nil, migration.None, yes), "", false},
		{"next wave", finalCutover(switched, nil, migration.None, edited), "", false},
		{"another attempt", finalCutover(switched, &fsm.Attempt{}, migration.Pass, no), client.CutoverComparing, false},
		{"not switched yet", finalCutover(proven, nil, migration.Done, no), client.CutoverReady, false},
		{"settings remain", finalCutover(switched, nil, migration.Settings, yes), client.CutoverReady, false},
		{"no longer proven", finalCutover(proven, nil, migration.Blocked, no), client.CutoverReady, true},
		{"switched", finalCutover(switched, nil, migration.Done, yes), client.CutoverDone, false},
	} {
		if got := cmp.Or(c.got, &client.Cutover{}); got.Stage != c.stage || got.Withdrawn != c.withdrawn {
			t.Errorf("%s: finalCutover() = %+v, want the stage %q, withdrawn: %v", c.name, got, c.stage, c.withdrawn)
		}
	}
}

func denied(j *client.Job) {
	obstacle := client.Obstacle{Code: client.DoubtDenied, Text: "the last pass may lack a permission: DeleteObject"}
	j.Final = &client.Final{Denied: []string{"DeleteObject"}, Obstacles: []client.Obstacle{obstacle}}
}
