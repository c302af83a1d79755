package scheduler

import (
	"context"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestDiagnosisOfANodeIsStoredFromItsLevel(t *testing.T) {
	for _, level := range []int{fsm.DiagnosisLevel - 1, fsm.DiagnosisLevel} {
		bubble(t, func(t *testing.T, r *rig) {
			r.submitBucketJob(fsm.JobLimits{})
			r.log.apply(t, fsm.RaiseLevel{Level: level})
			defer r.bucketNode("n", func(context.Context, *fsm.Job) error {
				return &PreflightError{Reason: "refused", Diagnosis: &fsm.Diagnosis{Advice: []string{"preserve.tags=true"}}}
			}).end(t)
			r.eventually("paused", func() bool { return r.job("a").State == fsm.Paused })
			if got, want := r.job("a").Diagnosis, level == fsm.DiagnosisLevel; (got != nil) != want {
				t.Errorf("at level %d, Diagnosis = %+v; want one: %t", level, got, want)
			}
		})
	}
}
