package page

import (
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

func TestPassThatCannotBeginIsNotGreen(t *testing.T) {
	denied := fsm.Cause{Code: fsm.CauseCannotOpen, Side: "destination", Class: "auth", Detail: "SignatureDoesNotMatch"}
	deniedTexts := []string{"No node can open", "the destination has denied access", "correct the credentials"}
	for name, test := range map[string]struct {
		condition fsm.Condition
		cause     fsm.Cause
		tone      string
		texts     []string
	}{
		"not due":        {fsm.ConditionOK, fsm.Cause{}, jobstatus.ToneDone, []string{"is at the destination"}},
		"closed window":  {fsm.ConditionOK, fsm.Cause{Code: fsm.CauseWindow}, jobstatus.ToneDone, nil},
		"opening":        {fsm.ConditionOK, fsm.Cause{Code: fsm.CausePreflight}, jobstatus.ToneIdle, []string{"waiting to start"}},
		"denied":         {fsm.ConditionOK, denied, jobstatus.ToneHeld, deniedTexts},
		"denied a while": {fsm.ConditionOverdue, denied, jobstatus.ToneHeld, deniedTexts},
		"no nodes":       {fsm.ConditionOverdue, fsm.Cause{Code: fsm.CauseNoNodes}, jobstatus.ToneHeld, []string{"cannot begin"}},
	} {
		t.Run(name, func(t *testing.T) {
			j := &client.Job{
				ID: "j", Type: fsm.TypeCopy, State: fsm.Succeeded, Pass: 1, NextPassAt: new(time.Unix(1e9, 0)),
				Verdict: &client.Verdict{Proven: true},
				Health:  &client.JobHealth{Condition: test.condition, Cause: jobstatus.NewCause(test.cause)},
			}
			page := rendered(t, "job.html", newDetail(jobHead{jobRow: newRow(j), Operates: true}))
			wantVisible(t, page, test.texts...)
			if got := statusOf(j).Tone; got != test.tone {
				t.Errorf("tone = %s, want %s", got, test.tone)
			}
			if n := strings.Count(page, "SignatureDoesNotMatch"); n > 1 {
				t.Errorf("the page shows the error %d times, want once", n)
			}
		})
	}
}
