package conf

import (
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/filter"
)

func TestKeepOwnDialect(t *testing.T) {
	other := []string{"other"}
	for name, change := range map[string]func(*Job, *fsm.FilterSpec){
		"":                       func(*Job, *fsm.FilterSpec) {},
		"set by the user":        func(j *Job, _ *fsm.FilterSpec) { clear(j.written) },
		"rules of rclone":        func(j *Job, _ *fsm.FilterSpec) { j.Filter.RcloneRules = other },
		"stored with a dialect":  func(_ *Job, s *fsm.FilterSpec) { s.Patterns = "aws" },
		"stored with the vetoes": func(_ *Job, s *fsm.FilterSpec) { s.TypedRules = other },
		"other includes":         func(_ *Job, s *fsm.FilterSpec) { s.Include = other },
		"other excludes":         func(_ *Job, s *fsm.FilterSpec) { s.Exclude = other },
		"other rules":            func(_ *Job, s *fsm.FilterSpec) { s.Rules = other },
	} {
		j, stored := New("test"), fsm.FilterSpec{Exclude: []string{"a"}}
		j.written = map[string]position{"filter.typed_rules": {origin: "flag --exclude"}}
		j.Filter.Exclude, j.Filter.TypedRules = []string{"a"}, []string{"exclude a"}
		change(j, &stored)
		if got, want := j.KeepOwnDialect(stored), name == ""; got != want || (j.Filter.TypedRules == nil) != want {
			t.Errorf("%q: KeepOwnDialect() = %t and left %q, want %t", name, got, j.Filter.TypedRules, want)
		}
	}
}

func TestCopyOfAnExcludedKeyStaysIfRcloneSelectsIt(t *testing.T) {
	for _, c := range []struct {
		pattern, key string
		want         bool
	}{
		{"cache", "cache/a", true}, {"cache", "cache", false},
		{"*.a,*.b", "x.a", false}, {"**/x", "x", false}, {"a***b", "c", false},
	} {
		var f filter.Filter
		consultDialects(&f, fsm.FilterSpec{TypedRules: []string{"exclude " + c.pattern}}, "")
		if got := f.KeepsCopy != nil && f.KeepsCopy(c.key); got != c.want {
			t.Errorf("with the exclude %s, KeepsCopy(%s) = %t, want %t", c.pattern, c.key, got, c.want)
		}
	}
}

func TestOnlyToolsWithTheFlagsAreConsulted(t *testing.T) {
	for name, c := range map[string]struct {
		spec  fsm.FilterSpec
		tools int
	}{
		"an exclude":             {fsm.FilterSpec{TypedRules: []string{"exclude a"}}, 2},
		"a class":                {fsm.FilterSpec{TypedRules: []string{"exclude [a]"}}, 3},
		"a class and an include": {fsm.FilterSpec{TypedRules: []string{"exclude [a]", "include b"}}, 2},
		"a filter rule":          {fsm.FilterSpec{RcloneRules: []string{"- a"}}, 1},
	} {
		var f filter.Filter
		consultDialects(&f, c.spec, "")
		if len(f.Vetoes) != c.tools {
			t.Errorf("%s: consultDialects() added %d vetoes, want %d", name, len(f.Vetoes), c.tools)
		}
	}
	if isRejected(filter.ErrTooComplex) {
		t.Error("isRejected(ErrTooComplex) = true, want false, so that the tool keeps its veto")
	}
}

func TestFormsThatOtherToolsReadDifferently(t *testing.T) {
	for pattern, want := range map[string]bool{"**/a": true, "a": false, "**/": false, "**/*": false} {
		if got := atTop(pattern); (got != nil) != want {
			t.Errorf("atTop(%s) = %q, want a pattern: %t", pattern, got, want)
		}
	}
	for flag, want := range map[string]bool{"exclude /src/*": false, "exclude /src": true, "exclude /other/*": true} {
		if got := withoutAnchors([]string{flag}, "/src"); (got != nil) != want {
			t.Errorf("withoutAnchors(%s) = %q, want it kept: %t", flag, got, want)
		}
	}
	flags := []string{"include a", "include *", "exclude {b}", "include c", "include /d", "include {e}"}
	if got, want := idleInAWS(flags), []string{"a", "/d", "{e}"}; !slices.Equal(got, want) {
		t.Errorf("idleInAWS(%q) = %q, want %q", flags, got, want)
	}
}
