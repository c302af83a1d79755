package fsm

import "testing"

func TestEachFilterHasItsOwnSelection(t *testing.T) {
	x := []string{"x"}
	seen := map[string]bool{}
	for i, f := range []FilterSpec{
		{}, {Include: x}, {Exclude: x}, {ExcludePaths: x}, {Rules: x}, {RcloneRules: x}, {Patterns: "mc"},
		{ExcludeIfPresent: x}, {KeysFrom: "l"}, {NoDirMarkers: true}, {MinSize: 1}, {MaxSize: new(int64(1))},
		{MinAge: Age{Nanos: 1}}, {MaxAge: Age{Nanos: 1}}, {MinSize: 1, NoDirMarkers: true}, {MinSize: 1, ExcludePaths: x},
	} {
		got := (&Spec{Filter: f}).Selection()
		if seen[got] || (got == "") != (i == 0) {
			t.Errorf("Selection(%+v) = %q, want a distinct value that is empty only without a filter", f, got)
		}
		seen[got] = true
	}
}

func TestCoverageSettles(t *testing.T) {
	// Each row compares a spec with the default one.
	for spec, want := range map[string]struct{ ownEntries, defaultEntries, settledByDefault bool }{
		`{"verify":"reread"}`:                         {true, true, true},
		`{"source":{"url":"file:///a?links=follow"}}`: {true, true, false},
		`{"filter":{"exclude":["x"]}}`:                {true, false, true},
		`{"filter":{"keys_from":"l"},"list":"eA=="}`:  {true, false, true},
		`{"compare":"missing"}`:                       {true, false, true},
		`{"update":true}`:                             {true, false, true},
		`{"archived":"skip"}`:                         {true, false, true},
		`{"verify":"none"}`:                           {true, false, true},
		`{"verify":"size"}`:                           {true, false, true},
		`{"filter":{"since":1}}`:                      {false, false, true},
		`{"filter":{"keys_from":"l"}}`:                {false, false, true},
		`{"filter":{"min_age":{"nanos":1}}}`:          {false, false, true},
		`{"filter":{"max_age":{"nanos":1}}}`:          {false, false, true},
		`{"filter":{"exclude_if_present":["x"]}}`:     {false, false, true},
		`unreadable`:                                  {false, false, true},
	} {
		c, got := coverageOf([]byte(spec)), want
		own := BacklogEntry{Selection: c.selection()}
		got.ownEntries, got.defaultEntries = c.settles(own), c.settles(BacklogEntry{})
		got.settledByDefault = coverageOf([]byte(`{}`)).settles(own)
		if got != want {
			t.Errorf("%s: settles() = %+v, want %+v", spec, got, want)
		}
	}
}

func TestSameCoverage(t *testing.T) {
	call := func(s *scene) bool { return s.sameCoverage(s.other.Spec, s.job.Spec) }
	checkRule(t, nil, call, []ruleCase[bool]{
		{"the same", nil, true},
		{"an exemption", func(s *scene) { s.spec(`{"update":true}`) }, false},
		{"an exemption at level 1", func(s *scene) { s.spec(`{"update":true}`); s.level = 1 }, true},
		{"a filter at level 1", func(s *scene) { s.spec(`{"filter":{"since":1}}`); s.level = 1 }, false},
	})
}
