package audit

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
)

func TestCollectFailuresMarksAbandonedRanges(t *testing.T) {
	job := &fsm.Job{LostRanges: []fsm.LostRange{{Class: "transient", Reason: "flush failed"}}}
	got, _, err := CollectFailures(t.Context(), emptySpool{}, job, t.TempDir())
	if err != nil || len(got.Errors) != 1 || !got.Errors[0].GivenUp {
		t.Errorf("CollectFailures = %+v, %v, want one error with GivenUp set", got.Errors, err)
	}
}

// emptySpool is the spool of a job that has no segments. Using it panics.
type emptySpool struct{ transfer.Spool }
