package fsm

import (
	"strings"
	"testing"
)

var defaultDeleteLimits = DeleteLimits{Apply: true, Max: DefaultDeleteMax, Percent: DefaultDeletePercent}

func TestOnlyDefaultLimitsExemptOwnCopies(t *testing.T) {
	for limits, want := range map[DeleteLimits]bool{
		defaultDeleteLimits:                                true,
		{Max: 1000, Percent: 1}:                            false,
		{Apply: true, Max: 999, Percent: 1}:                false,
		{Apply: true, Max: 1000, Percent: 2}:               false,
		{Apply: true, Max: 1000, Percent: 1, Allowance: 1}: false,
		{Apply: true, Max: 1000, Percent: 1, Strict: true}: false,
	} {
		if got := limits.exemptsOwnCopies(); got != want {
			t.Errorf("exemptsOwnCopies() of %+v = %v, want %v", limits, got, want)
		}
	}
}

func TestOwnCopiesCountOnlyTowardTheWideLimits(t *testing.T) {
	const wide = "both 1000 objects and 50%"
	for name, c := range map[string]struct {
		own, others, kept int64
		recent            deletionCount
		want              string // a part of the reason; "" if the deletions are allowed
	}{
		"a lock file":       {own: 1, kept: 60},
		"another's object":  {others: 1, kept: 60, want: "delete.max_share"},
		"one of each":       {own: 1, others: 1, kept: 60, want: "own copies, 1 of 62"},
		"few others":        {own: 50, others: 1, kept: 60},
		"too many others":   {own: 1, others: 1001, kept: 1e6, want: "delete.max limit"},
		"the allowance":     {own: 1000, kept: 1},
		"half":              {own: 5000, kept: 5000},
		"more than both":    {own: 1001, kept: 1000, want: wide},
		"more with others":  {own: 1000, others: 1, kept: 1000, want: wide},
		"an emptied source": {own: 1, want: "no objects at the source"},
		"more in a day":     {own: 1, kept: 60, recent: deletionCount{1000, 1000}, want: wide},
		"after own copies":  {others: 1, kept: 100, recent: deletionCount{50, 50}},
		"after an approval": {own: 1, kept: 60, recent: deletionCount{50, 0}},
		"others in a day":   {others: 1, kept: 100, recent: deletionCount{50, 49}, want: "deleting 2 of 151"},
	} {
		j := Job{
			Counts: Counts{Listed: c.kept, Skipped: c.kept, Held: c.kept, ToDelete: c.own + c.others, OwnToDelete: c.own},
			Limits: JobLimits{Delete: defaultDeleteLimits}, RecentDeletions: c.recent.all, RecentOwnDeletions: c.recent.own,
		}
		if got := j.SparesAll(); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: SparesAll() = %q, want %q", name, got, c.want)
		}
	}
}

func TestWindowRemembersOwnCopies(t *testing.T) {
	b, limits := newBench(t), watchLimits
	limits.Delete = defaultDeleteLimits
	b.must(RaiseLevel{Level: 5}, SubmitJob{ID: "p", Nonce: testNonce, Kind: TypeCopy, Spec: []byte("{}"), Limits: limits, At: 1})
	b.watchedPass(Counts{Extra: 50, ToDelete: 50, OwnToDelete: 50})
	b.endTask(b.m.state.LastTask(), Counts{Deleted: 50})
	b.finishParent()
	for more, want := range map[deletionCount]bool{{1, 0}: true, {2, 0}: false, {950, 950}: true, {951, 951}: false} {
		if got := b.m.state.DeleteBudget(b.job("p"), b.now()).allows(more); got != want {
			t.Errorf("allows(%+v) = %v, want %v", more, got, want)
		}
	}
}

func TestBudgetAllowsOwnCopies(t *testing.T) {
	given := func(s *scene) {
		s.watch()
		s.job.Limits.Delete, s.job.Counts.Held = DeleteLimits{Apply: true, Max: DefaultDeleteMax, Percent: DefaultDeletePercent}, 100
	}
	call := func(s *scene) bool {
		return s.DeleteBudget(s.job, 300).allows((&Changes{OnlyOwn: true}).deletions(10))
	}
	checkRule(t, given, call, []ruleCase[bool]{
		{"the default limits", nil, true},
		{"strict", func(s *scene) { s.job.Limits.Delete.Strict = true }, false},
		{"a chosen limit", func(s *scene) { s.job.Limits.Delete.Max = 500 }, false},
	})
}
