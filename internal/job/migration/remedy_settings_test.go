package migration

import (
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestRemedyRepeatsTheAdviceOfBuckets(t *testing.T) {
	advising := func(keys ...string) *fsm.Job { return &fsm.Job{Diagnosis: &fsm.Diagnosis{Advice: keys}} }
	a := &advisor{parts: []*fsm.Job{
		advising("versions=all", "preserve.tags=true"),
		advising("versions=current"),
		{Reason: `get "configure bucket: --set buckets.existing=configure": denied`}, // The key of an object is not advice.
	}}
	a.bucketSettings()
	if want := []string{"preserve.tags=true", "versions=current"}; !slices.Equal(a.Set, want) {
		t.Errorf("bucketSettings() advises %q, want %q", a.Set, want)
	}
}
