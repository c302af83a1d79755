package fsm

import "testing"

func TestBaselineAfterFilterEdits(t *testing.T) {
	const logs, images = `{"filter":{"include":["logs/**"]}}`, `{"filter":{"include":["images/**"]}}`
	j := &Job{Spec: []byte(logs), Limits: JobLimits{Delete: DeleteLimits{Apply: true, Brought: 300}}}
	for i, step := range []struct {
		spec string
		want int64 // Brought at the start of the pass, which then succeeds
	}{{images, 300}, {images, 0}, {logs, 300}, {images, 0}, {logs, 0}} {
		next := &Job{Spec: []byte(step.spec)}
		next.Limits.Delete = j.refiltered(j.Limits.Delete, next.filterKey(), MaxLevel)
		if got := next.Limits.Delete.Brought; got != step.want {
			t.Errorf("pass %d: Brought = %d, want %d", i+1, got, step.want)
		}
		next.resetBaseline()
		j = next
	}
}

func TestShelvedAfterResetBaseline(t *testing.T) {
	given := func(s *scene) {
		s.spec(`{"filter":{"exclude":["x"]}}`)
		s.job.Limits.Delete, s.job.Counts.Copied = DeleteLimits{Brought: 5, PendingFilter: "f"}, 2
	}
	call := func(s *scene) int64 {
		s.job.resetBaseline()
		return s.job.Limits.Delete.Shelved
	}
	checkRule(t, given, call, []ruleCase[int64]{
		{"another filter", nil, 7},
		{"the original filter", func(s *scene) { s.job.Limits.Delete.PendingFilter = s.job.filterKey() }, 0},
		{"no filter", func(s *scene) { s.spec(`{}`) }, 0},
		{"since is a filter", func(s *scene) { s.spec(`{"filter":{"since":1}}`) }, 7},
		{"the filter was never edited", func(s *scene) { s.job.Limits.Delete.PendingFilter = "" }, 0},
	})
}

func TestRefiltered(t *testing.T) {
	call := func(s *scene) DeleteLimits { return s.job.HeldFor(&Spec{Filter: FilterSpec{Since: 2}}) }
	checkRule(t, nil, call, []ruleCase[DeleteLimits]{
		{"nothing is pending", nil, DeleteLimits{}},
		{"pending", func(s *scene) { s.job.Limits.Delete.Brought = 5 }, DeleteLimits{Brought: 5, PendingFilter: "all"}},
		{"a second edit", func(s *scene) {
			s.job.Limits.Delete = DeleteLimits{Brought: 5, Shelved: 2, PendingFilter: "f"}
		}, DeleteLimits{Brought: 7, PendingFilter: "f"}},
		{"only the time differs", func(s *scene) {
			s.spec(`{"filter":{"since":1}}`)
			s.job.Limits.Delete.Shelved = 2
		}, DeleteLimits{Shelved: 2}},
	})
}
