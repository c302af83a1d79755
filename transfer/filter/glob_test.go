package filter

import "testing"

func TestGlob(t *testing.T) {
	for _, c := range []struct {
		pattern, name string
		want          bool
	}{
		{"app.log*{,/**/*}", "app.log", true},
		{"key*{,.bak}", "key", true},
		{"key{*,.bak}{,~}", "key", true},
		{"key***", "key", true},
		{"a/**{,.bak}", "a/b/c", true},
		{"a[!x]b", "a/b", false},
		{"a[^-x]b", "a0b", true},
		{"a[!x-]b", "a.b", true},
		{"a[/]b", "a/b", true},
		{"{[,]a,b}", ",a", true},
		{`{a\,b,c}`, "a,b", true},
		{`\*\*\*{,a}`, "***", true},
		{`\***`, "*", true},
		{"{a", "a", false},
		// Unlike in a shell, a trailing /** also matches its directory, which lets a scan skip that.
		{"a/**", "a", true},
		{"a*/**", "ab", true},
	} {
		if got := matchGlob(c.pattern, c.name); got != c.want {
			t.Errorf("matchGlob(%q, %q) = %v, want %v", c.pattern, c.name, got, c.want)
		}
	}
}
