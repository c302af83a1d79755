package filter

import (
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestLastMatchingRuleDecides(t *testing.T) {
	const seed = 1
	r := rand.New(rand.NewPCG(seed, 0))
	patterns := strings.Fields("* *.txt a* a/** a/b/** a/*.txt **/b/** c")
	keys := strings.Fields("c x.txt a/c a/x.txt a/b/c a/b/x.txt ab/c d/b/c")
	for range 1000 {
		var texts []string
		for range 1 + r.IntN(4) {
			texts = append(texts, []string{"include ", "exclude "}[r.IntN(2)]+patterns[r.IntN(len(patterns))])
		}
		f := &Filter{Rules: ParseRules(texts, slices.Clone)}
		for _, key := range keys {
			want := true
			for _, rule := range f.Rules {
				if Matches(rule.Name, key) {
					want = rule.Include
				}
			}
			if got := f.KeyReason(key); (got == "") != want {
				t.Fatalf("seed %d: %q: KeyReason(%q) = %q, want selected: %v", seed, texts, key, got, want)
			}
			if !want && f.ProtectReason(&store.Object{Key: key}) == "" {
				t.Fatalf("seed %d: %q exclude %q, but do not protect it from deletion", seed, texts, key)
			}
			if want && strings.Contains(key, "/") && f.SkipsDirectory(path.Dir(key)) {
				t.Fatalf("seed %d: %q select %q, but skip its directory", seed, texts, key)
			}
		}
	}
}

func TestLimitsIncludeTheirBounds(t *testing.T) {
	start, size := time.Unix(1e9, 0), int64(10)
	f := &Filter{MaxSize: &size, MinAge: Age{Duration: time.Hour}, MaxAge: Age{At: start.Add(-2 * time.Hour)}, PassStart: start}
	// A catch-up exempts objects from Since, but not from the limits.
	caughtUp := &Filter{MaxSize: &size, MinAge: f.MinAge, MaxAge: f.MaxAge, PassStart: start, Since: start, CatchUp: CatchUp{Moved: map[string]bool{"": true}}}
	for _, c := range []struct {
		age  time.Duration
		size int64
		want bool
	}{{time.Hour, 10, true}, {2 * time.Hour, 0, true}, {time.Hour, 11, false}, {time.Hour - 1, 0, false}, {2*time.Hour + 1, 0, false}} {
		o := &store.Object{Key: "a", Size: c.size, ModTime: start.Add(-c.age)}
		for name, reason := range map[string]string{"Reason": f.Reason(o), "ProtectReason": f.ProtectReason(o), "SourceReason": caughtUp.SourceReason(o)} {
			if (reason == "") != c.want {
				t.Errorf("%s of %d B and age %v = %q, want selected: %v", name, c.size, c.age, reason, c.want)
			}
		}
	}
}

func TestNoDirMarkersExcludesAndProtectsOnlyMarkers(t *testing.T) {
	f := &Filter{NoDirMarkers: true}
	for o, want := range map[*store.Object]bool{
		{Key: "a/", Kind: store.KindDir}:             true,
		{Key: "a/b", Kind: store.KindObject}:         false,
		{Key: "c/", Kind: store.KindObject, Size: 1}: false,
	} {
		for name, reason := range map[string]string{
			"SourceReason": f.SourceReason(o), "ProtectReason": f.ProtectReason(o), "Scope().ProtectReason": f.Scope().ProtectReason(o),
		} {
			if (reason != "") != want {
				t.Errorf("%s(%q) = %q, want excluded: %v", name, o.Key, reason, want)
			}
		}
	}
}
