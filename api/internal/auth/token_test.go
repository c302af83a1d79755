package auth

import (
	"strings"
	"testing"
)

func TestTokenLines(t *testing.T) {
	token := New("0123456789abcdef", [32]byte{7})
	for _, tk := range []Token{token, token.For([32]byte{9})} {
		got, ok := Parse(Line(tk))
		if !ok || got != tk {
			t.Errorf("%s is read as another", Line(tk))
		}
	}
	if old, ok := Parse(strings.Repeat("a", 43)); !ok || old.id != LocalID {
		t.Error("a secret alone is no local token")
	}
	for _, foreign := range []string{strings.Repeat("\x00", 43), strings.Repeat("a", 43) + "\n" + strings.Repeat("a", 43), Line(token) + "é"} {
		if _, ok := Parse(foreign); ok {
			t.Errorf("%q is a token", foreign)
		}
	}
	if token.For([32]byte{9}).For([32]byte{}) != token {
		t.Error("the authority cannot be taken away")
	}
}

func TestParse(t *testing.T) {
	const secret = "azAZ09_-azAZ09_-"
	authority := "." + strings.Repeat("A", 43)
	for name, c := range map[string]struct {
		text            string
		valid, complete bool
	}{
		"bearer":            {"brigade1.id." + secret, true, true},
		"with an authority": {"brigade1.id." + secret + authority, true, true},
		"bare secret":       {secret, true, false},
		"short bare secret": {secret[1:], false, false},
		"two parts":         {"brigade1." + secret, false, false},
		"five parts":        {"brigade1.id." + secret + authority + ".x", false, false},
		"other version":     {"brigade2.id." + secret, false, false},
		"no ID":             {"brigade1.." + secret, false, false},
		"short secret":      {"brigade1.id." + secret[1:], false, false},
		"short authority":   {"brigade1.id." + secret + ".AAAA", false, false},
	} {
		_, valid := Parse(c.text)
		if complete := IsToken([]byte(c.text + "\n")); valid != c.valid || complete != c.complete {
			t.Errorf("%s: Parse() = %t, IsToken() = %t, want %t, %t", name, valid, complete, c.valid, c.complete)
		}
	}
}

func TestMatches(t *testing.T) {
	for _, c := range []struct {
		secret, given string
		want          bool
	}{{"abc", "abc", true}, {"abc", "ab", false}, {"abc", "", false}, {"", "", false}} {
		if got := Matches(Token{secret: c.secret}, c.given); got != c.want {
			t.Errorf("Matches(%q, %q) = %t, want %t", c.secret, c.given, got, c.want)
		}
	}
}
