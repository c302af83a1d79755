package ctl

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

func TestStatusGivesTheRemedyForDeniedAccessAtOnce(t *testing.T) {
	cause := jobstatus.NewCause(fsm.Cause{Code: fsm.CauseCannotOpen, Side: "source", Class: "auth"})
	for proven, health := range map[bool]string{true: "delayed", false: "not proven"} {
		j := &client.Job{
			State: fsm.Succeeded, Verdict: &client.Verdict{Proven: proven},
			Health: &client.JobHealth{Condition: fsm.ConditionOK, Cause: cause},
		}
		text := jobText(j, true)
		for _, want := range []string{health, "the source has denied access", "correct the credentials"} {
			if strings.Count(text, want) != 1 {
				t.Errorf("jobText() =\n%s\nwant %q once", text, want)
			}
		}
	}
}
