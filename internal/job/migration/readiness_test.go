package migration

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
)

func TestReadiness(t *testing.T) {
	empty := func(server, path string, change func(*fsm.Job)) func(*fsm.Job) {
		return func(j *fsm.Job) {
			j.Counts.Listed, j.Ends.Source = 0, fsm.Location{Server: server, Path: []byte(path)}
			if change != nil {
				change(j)
			}
		}
	}
	for name, c := range map[string]struct {
		change   func(*fsm.Job)
		want     fsm.Doubt
		blocking int // leftovers
	}{
		"ready":              {change: func(*fsm.Job) {}},
		"an empty bucket":    {change: empty("s3", "b/", nil)},
		"an empty prefix":    {change: empty("s3", "b/p/", nil), want: fsm.DoubtNoObjects},
		"an empty directory": {change: empty("file", "/mnt/", nil), want: fsm.DoubtNoObjects},
		"still listing":      {change: empty("s3", "b/p/", func(j *fsm.Job) { j.State = fsm.Running })},
		"listed before":      {change: empty("s3", "b/p/", func(j *fsm.Job) { j.PrevListed = 1 })},
		"filled by changes":  {change: empty("s3", "b/p/", func(j *fsm.Job) { j.Totals = &fsm.Totals{ByChanges: fsm.Work{Copied: 1}} })},
		"accepted":           {change: empty("s3", "b/p/", func(j *fsm.Job) { j.Spec = []byte(`{"migration":{"allow_empty":true}}`) })},
		"a plain copy":       {change: empty("s3", "b/p/", func(j *fsm.Job) { j.Spec = []byte(`{}`) })},
		"switched":           {change: empty("s3", "b/p/", func(j *fsm.Job) { j.Watch = &fsm.Watch{Cutover: fsm.Cutover{Ready: 1}} })},
		"conflicts":          {change: func(j *fsm.Job) { j.Counts.Conflicts = 1 }, want: fsm.DoubtConflicts},
		"a trial":            {change: func(j *fsm.Job) { j.Proof.Trial = &fsm.Trial{} }, want: fsm.DoubtUndeleted},
		"denied": {want: Denied, change: func(j *fsm.Job) {
			j.Bucket = &fsm.Bucket{Outlook: &fsm.Outlook{Listing: 1, Denied: []string{"tags"}}}
		}},
		"users": {want: fsm.DoubtUsers, blocking: 1, change: func(j *fsm.Job) {
			j.Spec = []byte(`{"type":"copy","migration":{"users":true},"buckets":{"all":true}}`)
			j.Buckets, j.Users = &fsm.Buckets{}, &fsm.Users{Problem: "denied"}
		}},
		"a policy": {want: fsm.DoubtUndecided, blocking: 1, change: func(j *fsm.Job) {
			j.Spec = []byte(`{"migration":{"check":true},"buckets":{"existing":"ask"}}`)
			policy := fsm.BucketSetting{Name: fsm.SettingPolicy, Outcome: fsm.OutcomeNotCopied, Reason: leftbehind.ReasonMissing}
			j.Bucket = &fsm.Bucket{Settings: []fsm.BucketSetting{policy}}
		}},
	} {
		j := afterLastPass()
		j.Attempt, j.Ends, j.Counts.Listed = nil, &fsm.Ends{}, 1
		c.change(j)
		var got fsm.Doubt
		for _, o := range Readiness(j, nil) {
			got += o.Code
		}
		blocking, _ := leftbehind.Blocking(leftbehind.Of(j, nil))
		if got != c.want || len(blocking) != c.blocking {
			t.Errorf("%s: Readiness() = %q with %d blocking leftovers, want %q with %d", name, got, len(blocking), c.want, c.blocking)
		}
	}
}
