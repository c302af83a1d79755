package filter

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestProtectedKeys(t *testing.T) {
	exclude := func(pattern string) *Filter { return &Filter{Exclude: []string{pattern}} }
	rule := func(pattern string) *Filter {
		return &Filter{Rules: []Rule{{Name: pattern, Patterns: []string{pattern}}}}
	}
	vetoed := &Filter{Vetoes: []Veto{{Keeps: func(key string) bool { return key == "a" }, Reason: Ambiguous}}}
	for name, c := range map[string]struct {
		filter *Filter
		key    string
		kept   bool
	}{
		"no filter":                    {nil, "d/a", false},
		"selected":                     {exclude("b"), "d/a ", false},
		"excluded":                     {exclude("a"), "d/a", true},
		"in an excluded directory":     {exclude("backup-*"), "old/backup-1/db", true},
		"in a directory with a slash":  {exclude("d/*"), "d/e/a", true},
		"only the name's start":        {exclude("a"), "d/ab", false},
		"a name in braces":             {exclude("{core}"), "core/a", false},
		"names in braces":              {exclude("{core,tmp}"), "core/a", true},
		"a slash in braces":            {exclude("{d/,e/}"), "d/a", true},
		"below a rule":                 {rule("d"), "d/a", true},
		"protected":                    {&Filter{Protect: []string{"a"}}, "a", true},
		"below a protected name":       {&Filter{Protect: []string{"d"}}, "d/a", true},
		"beside a protected name":      {&Filter{Protect: []string{"d"}}, "a", false},
		"excluded but for a space":     {exclude("a"), "d/a ", true},
		"a directory but for a space":  {exclude("d"), " d/a", true},
		"a rule but for a space":       {rule("a"), "a ", true},
		"below a rule but for a space": {rule("d"), " d/a", true},
		"vetoed":                       {vetoed, "a", true},
		"not vetoed":                   {vetoed, "b", false},
	} {
		byKey, byObject := c.filter.KeepReason(c.key), c.filter.ProtectReason(&store.Object{Key: c.key})
		if (byKey != "") != c.kept || byObject != byKey {
			t.Errorf("%s: KeepReason() = %q and ProtectReason() = %q, want the key kept: %t", name, byKey, byObject, c.kept)
		}
	}
}

func TestProtectedTimesAndSizes(t *testing.T) {
	at := time.Unix(1000, 0)
	earlier, later := at.Add(-time.Second), at.Add(time.Second)
	for name, c := range map[string]struct {
		filter           *Filter
		limitsTime, kept bool
	}{
		"no filter":   {nil, false, false},
		"too small":   {&Filter{MinSize: 2}, false, true},
		"after since": {&Filter{Since: earlier}, true, false},
		"at since":    {&Filter{Since: at}, true, true},
		"after until": {&Filter{Until: earlier}, true, true},
		"too young":   {&Filter{MinAge: Age{At: earlier}}, true, true},
		"too old":     {&Filter{MaxAge: Age{At: later}}, true, true},
	} {
		why := c.filter.ProtectReason(&store.Object{Key: "a", Size: 1, ModTime: at})
		if limits := c.filter.LimitsTime(); (why != "") != c.kept || limits != c.limitsTime {
			t.Errorf("%s: ProtectReason() = %q and LimitsTime() = %t, want kept: %t, and %t", name, why, limits, c.kept, c.limitsTime)
		}
	}
}

func TestIsGuess(t *testing.T) {
	for reason, want := range map[string]bool{Ambiguous: true, Misplaced: true, ReservedKey: false} {
		if got := IsGuess(reason); got != want {
			t.Errorf("IsGuess(%q) = %t, want %t", reason, got, want)
		}
	}
}
