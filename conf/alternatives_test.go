package conf

import (
	"strings"
	"testing"
)

// TestAlternativesAreBounded: braces multiply, and each key is held against what comes out.
func TestAlternativesAreBounded(t *testing.T) {
	for name, test := range map[string]struct {
		pattern string
		count   int // 0: refused
	}{
		"none": {"*.jpg", 1}, "two": {"*.{jpg,png}", 2}, "product": {"{a,b}/{c,d,e}", 6}, "nested": {"{a,{b,c}{d,e}}", 5}, "escaped": {`\{a,b`, 1},
		"one": {"{a}", 1}, "days": {"{" + strings.Repeat("2020,", 9) + "x}/{" + strings.Repeat("1,", 11) + "1}/{" + strings.Repeat("1,", 30) + "1}", 3720},
		"28 twice": {strings.Repeat("{a,a}", 28), 0}, "deep": {strings.Repeat("{a,b{c,d}", 12) + strings.Repeat("}", 12) + strings.Repeat("{a,b}", 13), 0},
		"thousands": {strings.Repeat("{a,a}", 3000), 0},
	} {
		t.Run(name, func(t *testing.T) {
			j := New("test")
			err := j.setFlagList("include", "filter.include", []string{test.pattern})
			if test.count == 0 && (err == nil || !strings.Contains(err.Error(), "expand to too many alternatives")) || test.count > 0 && err != nil {
				t.Errorf("setFlagList() = %v, want a \"too many alternatives\" error: %v", err, test.count == 0)
			}
			if n := alternativesOf(test.pattern); test.count > 0 && n != test.count {
				t.Errorf("counted %d, want %d", n, test.count)
			}
		})
	}
	if err := New("test").setFlagList("include", "filter.include", []string{strings.Repeat("{a,b}", 12), strings.Repeat("{a,b}", 12)}); err == nil {
		t.Error("two that are too many together are taken")
	}
}

// TestEndlessPatterns: a stored job keeps patterns that are refused now, as long as it can get through with them.
func TestEndlessPatterns(t *testing.T) {
	hours := "{" + strings.Repeat("2020,", 9) + "x}/{" + strings.Repeat("1,", 30) + "1}/{" + strings.Repeat("1,", 23) + "1}"
	endless := strings.Repeat("{a,a}", 28)
	if got := EndlessPattern([]string{hours, "*.jpg", hours}); got != "" {
		t.Errorf("%s is endless", got)
	}
	if got := EndlessPattern([]string{hours, endless}); !strings.HasPrefix(got, "{a,a}{a,a}") {
		t.Errorf("%q is endless", got)
	}
}
