package migration_test

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/migration"
)

func TestOutlookPrefersAMeasuredPass(t *testing.T) {
	child := &fsm.Job{Bucket: &fsm.Bucket{Outlook: &fsm.Outlook{Listing: int64(10 * time.Second), Details: int64(100 * time.Second)}}}
	for _, c := range []struct {
		name       string
		copied     int64
		took, want time.Duration
	}{
		{"first pass", 1000, time.Hour, 241 * time.Second},
		{"pass that only listed", 1, 50 * time.Second, 231 * time.Second},
		{"pass that read all details", 1, 500 * time.Second, 801 * time.Second},
	} {
		j := &fsm.Job{
			Type: fsm.TypeCopy, Spec: []byte(`{"migration":{"check":true}}`), State: fsm.Succeeded, Pass: 1,
			Started: 1, Finished: 1 + int64(c.took), Counts: fsm.Counts{Listed: 1000, Copied: c.copied},
		}
		if got := migration.Outlook(j, []*fsm.Job{child, child}); got == nil || got.PauseSeconds != int64(c.want.Seconds()) {
			t.Errorf("Outlook after a %s = %+v, want a pause of %v", c.name, got, c.want)
		}
		j.Attempt = &fsm.Attempt{Began: 2}
		if got := migration.Outlook(j, []*fsm.Job{child}); got != nil {
			t.Errorf("Outlook after writes have stopped = %+v, want nil", got)
		}
	}
}
