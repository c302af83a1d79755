package migration

import (
	"cmp"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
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

func TestRemedyAsksTheComingQuestionToo(t *testing.T) {
	given := func(s *scene) {
		s.spec(`{"versions":"all","migration":{"check":true},"buckets":{"retained":"ask"}}`)
		policy := fsm.BucketSetting{Name: fsm.SettingPolicy, Codes: reasoncode.Join(reasoncode.WouldPublish)}
		s.job.Bucket, s.job.Ends = &fsm.Bucket{Settings: []fsm.BucketSetting{policy}}, &fsm.Ends{}
		s.job.Survey, s.job.Counts.Extra = &fsm.Survey{Mode: fsm.ModeHistories}, 1
		s.job.Limits.Delete.Apply, s.job.Check = true, &fsm.Check{Attempt: began, Pass: s.job.Pass, Extra: 1}
	}
	call := func(s *scene) (n int) {
		for _, assignment := range cmp.Or(RemedyFor(nil, s.job), &Remedy{}).Set {
			if assignment == "buckets.retained=publish" {
				n++
			}
		}
		return n
	}
	checkRule(t, given, call, []ruleCase[int]{
		{"versions will remain", nil, 1},
		{"the next pass deletes the object", func(s *scene) { s.job.Survey.Mode = fsm.ModeCurrent }, 0},
		{"the remedy accepts it", func(s *scene) { s.job.Survey.Mode, s.job.Check.Repeated = fsm.ModeCurrent, true }, 1},
		{"nothing is retained", func(s *scene) { s.job.Counts.Extra = 0 }, 0},
		{"private policy", func(s *scene) { s.job.Bucket.Settings[0].Codes = "" }, 0},
		{"already decided", func(s *scene) { s.spec(`{"versions":"all","migration":{"check":true}}`) }, 0},
		{"no other problem", func(s *scene) { s.job.Attempt, s.job.Check = nil, nil }, 0},
	})
}
