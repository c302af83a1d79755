package jobstatus

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func TestStateOf(t *testing.T) {
	soon, yes, sick := new(time.Now()), &client.Verdict{Proven: true}, &client.JobHealth{Condition: fsm.ConditionFailing}
	final := func(step, stage string) client.Job {
		return client.Job{State: fsm.Succeeded, Verdict: yes, Final: &client.Final{Step: step, Cutover: &client.Cutover{Stage: stage}}}
	}
	stale := final("done", client.CutoverReady)
	stale.Verdict = &client.Verdict{Reasons: []client.Doubt{{Code: fsm.DoubtNoLeader}}}
	for want, j := range map[State]client.Job{
		Failed:       {State: fsm.Failed, NextPassAt: soon, Health: sick},
		Retrying:     {State: fsm.Failed, NextRetryAt: soon},
		Failing:      {State: fsm.Failed, NextRetryAt: soon, Health: sick},
		Paused:       {State: fsm.Paused, Health: sick},
		Succeeded:    {State: fsm.Waiting, Verdict: yes},
		Ready:        {State: fsm.Succeeded, Verdict: yes, Final: &client.Final{}},
		CuttingOver:  final("settings", client.CutoverReady),
		Blocked:      final("blocked", client.CutoverComparing),
		SafeToSwitch: final("done", client.CutoverReady),
		CutOver:      final("done", client.CutoverDone),
		NotProven:    stale,
	} {
		if got := StateOf(&j); got != want {
			t.Errorf("StateOf(%s job, final %+v) = %q, want %q", j.State, j.Final, got, want)
		}
	}
}
