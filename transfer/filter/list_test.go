package filter

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/bucketbrigade/brigade/test/seeds"
)

// The long suite compares the dialects with the real tools. These cases pin their documented rules.
func TestDialects(t *testing.T) {
	compilers := map[string]func(flags []string) (*List, error){
		"rclone": func(flags []string) (*List, error) { return Rclone(flags, nil, false) },
		"folded": func(flags []string) (*List, error) { return Rclone(flags, nil, true) },
		"filter": func(rules []string) (*List, error) { return Rclone(nil, rules, false) },
		"aws":    func(flags []string) (*List, error) { return AWS(flags, "/src") },
		"mc":     MC,
	}
	for _, c := range []struct{ dialect, flags, selected, excluded string }{
		{"rclone", "exclude up/**", "up shop/setup/a", "up/a shop/up/a/b shop/up/"},
		{"rclone", "exclude /up/", "shop/up/a", "up/a"},
		{"rclone", "exclude up", "up/a", "up a/up"},
		{"rclone", "exclude *.jpg;include a.*", "a.jpg d/a.txt d/", "b.jpg b.txt"},
		{"rclone", "include a/*.jpg", "a/1.jpg a/a/1.jpg", "x/a/1.jpg"},
		{"rclone", `exclude *.{{jpe?g}};exclude *.\d\d;exclude a[[:digit:]]`, "a.dd ad", "a.jpeg a.01 a1"},
		{"rclone", "exclude {{a{2}}};exclude é{x,y{1,2}}", "a éy", "aa éx éy2"},
		{"folded", "exclude *.JPG", "a.png", "a.jpg"},
		{"filter", "- *.a;!;+ k.b;- *.b", "x.a k.b", "x.b"},
		{"aws", "exclude *;include *.txt;exclude old/*", "d/a.txt d/old/a.txt", "a.jpg old/d/a.txt"},
		{"aws", "include a;exclude tmp", "b tmp/a d/tmp", "tmp"},
		{"aws", `exclude [!a-c]?;exclude x[;exclude []]\y{z};exclude [z-a]`, "b1 z", `d/ x[ ]\y{z}`},
		{"aws", "exclude /src/cache/*;exclude /tmp/*", "tmp/a", "cache/a"},
		{"mc", "exclude [ab]*", "a", "[ab]/c"},
	} {
		l, err := compilers[c.dialect](strings.Split(c.flags, ";"))
		if err != nil {
			t.Fatalf("%s(%q): %v", c.dialect, c.flags, err)
		}
		for keys, want := range map[string]bool{c.selected: true, c.excluded: false} {
			for key := range strings.FieldsSeq(keys) {
				if got := l.Reason(key) == ""; got != want {
					t.Errorf("%s(%q) selects %q = %v, want %v", c.dialect, c.flags, key, got, want)
				}
			}
		}
	}
}

func TestMalformedRcloneRules(t *testing.T) {
	for _, rule := range []string{"*.a", "-a", "- ***", "- {a", "- a}", "- [a", "- a]", "- {{a", "- {{(}}", `- \q`} {
		if _, err := Rclone(nil, []string{rule}, false); err == nil {
			t.Errorf("Rclone(%q) succeeded, want an error", rule)
		}
	}
	if _, err := Rclone(nil, []string{"- " + strings.Repeat("{{a{1000}}}", 2000)}, false); err == nil {
		t.Error("Rclone accepted a pattern of two million instructions, want an error")
	}
}

func seeded(t *testing.T) *rand.Rand { return rand.New(rand.NewPCG(seeds.For(t), 0)) }

// draw joins between one and n of the space-separated words.
func draw(r *rand.Rand, n int, words, separator string) string {
	all := strings.Fields(words)
	drawn := make([]string, 1+r.IntN(n))
	for i := range drawn {
		drawn[i] = all[r.IntN(len(all))]
	}
	return strings.Join(drawn, separator)
}

// A directory that is skipped must not contain a selected key, whatever the patterns are.
func TestSkippedTreesHoldNoSelectedKey(t *testing.T) {
	r := seeded(t)
	for range 2000 {
		var flags []string
		for range 1 + r.IntN(3) {
			flags = append(flags, draw(r, 1, "include exclude", "")+" "+draw(r, 4, `a b / * ** ? [ ] { } , \ !`, ""))
		}
		rclone, _ := Rclone(flags, nil, false)
		aws, err := AWS(flags, "/a")
		if err != nil {
			t.Fatalf("AWS(%q): %v", flags, err)
		}
		dir := draw(r, 2, "a b ab", "/")
		key := dir + "/" + draw(r, 2, "a b ab", "/")
		for _, l := range []*List{rclone, aws} {
			if l.treeReason(dir) != "" && l.Reason(key) == "" {
				t.Fatalf("%q skips %q but selects %q (rclone: %v)", flags, dir, key, l.walks)
			}
		}
	}
}

func TestGlobExprMatchesLikeDoublestar(t *testing.T) {
	r := seeded(t)
	for range 3000 {
		pattern := draw(r, 3, `a b * ** ? a* *b [a-b] \a , {a,b} {a,ab}* a{,b} *.{a,b} {a/b,b} {a,{b,a*b}} {a*,b}a`, "/")
		if r.IntN(3) == 0 {
			pattern = "{" + strings.ReplaceAll(pattern, "/,", "/a") + ",b/**,**/ab}"
		}
		if strings.Contains(pattern, "**/**") || strings.Contains(pattern, "{,/") {
			continue // doublestar's own result depends on the length of the name
		}
		re := regexp.MustCompile(globExpr(pattern))
		for range 10 {
			name := draw(r, 4, "a b ab a.b aa ,", "/")
			if got, want := re.MatchString(name), doublestar.MatchUnvalidated(pattern, name); got != want {
				t.Fatalf("globExpr(%q) = %s matches %q = %v, want %v", pattern, re, name, got, want)
			}
		}
	}
}

// Trying the alternatives one by one would take 2^60 steps.
func TestManyBracesDoNotBacktrack(t *testing.T) {
	pattern, name := strings.Repeat("{a,?}", 60)+"b", strings.Repeat("a", 60)
	if Matches(pattern, name+"c") || !Matches(pattern, name+"b") {
		t.Errorf("Matches(%q) is wrong for %q followed by b or c", pattern, name)
	}
}
