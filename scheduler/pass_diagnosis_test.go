package scheduler

import (
	"context"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestDiagnosisOfANodeIsStored(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.submitBucketJob(fsm.JobLimits{})
		defer r.bucketNode("n", func(context.Context, *fsm.Job) error {
			return &PreflightError{Reason: "refused", Diagnosis: &fsm.Diagnosis{Advice: []string{"preserve.tags=true"}}}
		}).end(t)
		r.eventually("paused", func() bool { return r.job("a").State == fsm.Paused })
		if r.job("a").Diagnosis == nil {
			t.Error("Diagnosis = nil, want the node's")
		}
	})
}
