package conf

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/filter"
)

func TestOnlyPlausibleReadingsVeto(t *testing.T) {
	for _, c := range []struct {
		flags, key string // The flags are separated by semicolons.
		vetoed     bool
	}{
		{"include 2024/", "2024/a", false},
		{"include 2024/", "x/2024/a", false},
		{"include */", "a/b", false},
		{"include ./2024/*", "2024/a", false},
		{"include 2024/;include *.txt", "2024/a", false},
		{"include *.jpg,*.txt", "d/a.txt", false},
		{"include **/*.jpg", "a.jpg", false},
		{"exclude /*.txt", "d/a.txt", false},
		{"exclude *;include 2024/", "2024/a", false},
		{"exclude *;include *.{jpg,png}", "a.png", false},
		{"exclude *;include /*.txt", "a.txt", false},
		{"exclude *;include [ab].txt", "a.txt", false},
		{"include logs/**;exclude logs/*.tmp", "logs/d/a.tmp", false},
		{"exclude a***b", "c", false},
		{"exclude /no/**", "a", false}, // In aws-cli, it matches the whole source.
		{"exclude /no/*;include a.txt", "d/a.txt", true},
		{"exclude /*/cache/*", "cache/a", true},
		{"include core", "src/core/main.c", true},
		{"exclude cache/**", "d/cache/a", true},
		{"exclude *.tmp,*.bak;exclude cache/**", "d/cache/a", true},
		{"exclude x*.log", "x/a.log", true},
		{"include *;exclude x*.log", "x/a.log", true},
		{"exclude [ab]*", "[ab]c", true},
		{"exclude *;include a.txt", "d/a.txt", true},
		{"include */;include *.jpg", "d/a.txt", true},
		{"include a/;include a/*.jpg", "a/b.txt", true},
	} {
		j, typed := New("test"), strings.Split(c.flags, ";")
		var flags []PatternFlag
		for _, flag := range typed {
			verb, pattern, _ := strings.Cut(flag, " ")
			flags = append(flags, PatternFlag{Include: verb == "include", Values: []string{pattern}})
		}
		if err := j.SetPatternLists(flags); err != nil {
			t.Fatal(err)
		}
		if _, err := j.OrderPatterns(flags); err != nil {
			t.Fatal(err)
		}
		j.Filter.TypedRules = typed
		f, err := CompilePatterns(&fsm.Spec{Source: fsm.Side{URL: "file:///no/such/source/"}, Filter: j.PatternSpec()})
		if err != nil {
			t.Fatal(err)
		}
		want := ""
		if c.vetoed {
			want = filter.Ambiguous
		}
		if got := f.KeepReason(c.key); got != want {
			t.Errorf("%s: KeepReason(%q) = %q, want %q", c.flags, c.key, got, want)
		}
	}
}
