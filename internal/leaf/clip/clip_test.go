package clip

import "testing"

func TestShortenedTextStaysValid(t *testing.T) {
	for _, c := range []struct{ call, got, want string }{
		{"Bytes at the limit", Bytes("abcd", 4, "..."), "abcd"},
		{"Bytes over the limit", Bytes("abcde", 4, "..."), "abcd..."},
		{"Bytes inside a character", Bytes("日本語", 4, "…"), "日…"},
		{"Bytes of invalid text", Bytes("a\xffbcd", 4, ""), "abc"},
		{"Fit at the limit", Fit("abcdef", 6, "…"), "abcdef"},
		{"Fit over the limit", Fit("abcdefg", 6, "…"), "abc…"},
		{"Middle at the limit", Middle("abcdefghi", 9), "abcdefghi"},
		{"Middle over the limit", Middle("abcdefghij", 9), "ab…ghij"},
		{"Middle inside characters", Middle("日本語日本語", 15), "日…本語"},
		{"Runes at the limit", Runes("日本語", 3), "日本語"},
		{"Runes over the limit", Runes("日本語で", 3), "日本…"},
		{"OneLine", OneLine(" a\r\n\tb  c\n"), "a b c"},
	} {
		if c.got != c.want {
			t.Errorf("%s = %q, want %q", c.call, c.got, c.want)
		}
	}
}
