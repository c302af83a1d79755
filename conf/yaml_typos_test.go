package conf

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestSlips names what was typed, where YAML has words of its own or sees nothing.
func TestSlips(t *testing.T) {
	for file, want := range map[string]string{
		"source:\n\turl: a\ndestination:\n\turl: b\n":                                            "f:2:1: this line is indented with a tab",
		"source: {url: a}\ndestination: {url: b}\nverify：size\n":                                 "f:3:7: unexpected full-width colon",
		"source:\n  url:SRC\ndestination:\n  url: dst\n":                                         "f:2:6: missing space after the colon",
		"source:\n  url:\u00a0SRC\ndestination:\n  url: dst\n":                                   "f:2:7: unexpected non-breaking or full-width space",
		"source:\n\u3000\u3000url: SRC\ndestination:\n  url: dst\n":                              "f:2:1: unexpected non-breaking or full-width space",
		"source:\n  url:/data\ndestination:\n  url: dst\n":                                       "f:2:6: missing space after the colon",
		"source: {url: s3://b/photos/， access_key: AKTEST， secret_key: hush}\n":                  "f:1:29: a full-width comma is used instead",
		"source: {url: “/data”}\ndestination: {url: b}\n":                                        "typographic quotes",
		"source: {url: a}\ndestination: {url: b}\nfilter: {min_size: 2.000}\n":                   "not a whole number of bytes",
		"source: {url: a}\ndestination: {url: b}\nfilter:\n  exclude: [big.bin，readme.txt]\n":    "f:4:3: filter.exclude: a full-width comma is used as a separator in",
		"source: {url: a}\ndestination: {url: b}\nfilter:\n  exclude: [\"*.bin；*.txt\"]\n":       "a full-width semicolon is used as a separator in",
		"source: {url: a}\ndestination: {url: b}\nfilter:\n  exclude: \"*.bin、*.txt\"\n":         "an enumeration comma is used as a separator in",
		"source: {url: a}\ndestination: {url: b}\nfilter:\n  exclude: \"*.bin; *.txt\"\n":        "\";\" is used as a separator in",
		"source: {url: a}\ndestination: {url: b}\nfilter:\n  exclude: \"*.bin *.txt *.c\"\n":     "a space is used as a separator in",
		"source: {url: a}\ndestination: {url: b}\nfilter:\n  exclude: [\"'*.bin'\"]\n":           "the quotes would be matched literally in the pattern '*.bin'",
		"source: {url: a}\ndestination: {url: b}\nfilter:\n  exclude: [“*.txt”]\n":               "typographic quotes",
		"source: {url: a}\ndestination: {url: b}\nfilter: {exclude: \"\"}\n":                     "filter.exclude",
		"source: {url: a}\ndestination: {url: b}\nnonsense: 1\n":                                 "nonsense",
		"source: {url: a}\ndestination: {url: b}\nfilter: {exclude: [\"*.{bin，txt}\"]}\n":        "a full-width comma is used as a separator in",
		"source: {url: a}\ndestination: {url: b}\nfilter:\n  exclude:\n    – \"*.bin\"\n":        "a typographic dash",
		"source: {url: a}\ndestination: {url: b}\nfilter:\n  exclude:\n    -*.bin\n    -*.txt\n": "a space is used as a separator in",
		"source: {url: a}\ndestination: {url: b}\nfilter: {exclude: \"[tmp/]\"}\n":               "without enclosing brackets",
		"source: {url: a, secret_key: @hush}\ndestination: {url: b}\n":                           "f:1:30: a value that starts with @",
		"source: {url: a, secret_key: %hush}\ndestination: {url: b}\n":                           "f:1:30: a value that starts with %",
		"source: {url: a}\ndestination: {url: b}\nfilter: {exclude: [!x]}\n":                     "f:3:20: a value that starts with !",
		"source: ｛url: a｝\ndestination: {url: b}\n":                                              "f:1:9: unexpected full-width bracket; allowed: {",
		"source:\turl: a\ndestination: {url: b}\n":                                               "f:1:8: this line contains a tab",
		"source: {url: a}\ndestination: {url: b}\nverify: " + strings.Repeat("a", 5000) + "\n":   strings.Repeat("a", 90) + `..."; allowed: none`,
		"source: {url: a}\ndestination: {url: b}\n" + strings.Repeat("é", 5000) + ": 1\n":        "é...: unknown key",
		"# source：x\nsource: {url: a}\ndestination: {url: b}\nfilter: {min_size: 1，000}\n":       "is not a valid size",
	} {
		_, err := Parse("f", []byte(file))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") || len(err.Error()) > 600 {
			t.Errorf("%s\ngives %v, want %q", file, err, want)
		}
	}
}

func TestTabsInJSONDoNotHideTheError(t *testing.T) {
	const sides = "{\n\t\"source\": {\"url\": \"a\"},\n\t\"destination\": {\n\t\t\"url\": \"b\"\n\t},\n\t"
	for rest, want := range map[string]string{
		`"verify": "bogus"`:          `verify: unknown value "bogus"`,
		`"verfy": "size"`:            "verfy: unknown key",
		`"verify": "size" "id": "a"`: "invalid YAML",
	} {
		for _, start := range []string{"", "\ufeff", "\n"} {
			file := start + sides + rest + "\n}\n"
			if _, err := Parse("f", []byte(file)); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("Parse(%q) = %v, want an error with %q", file, err, want)
			}
		}
	}
	if _, err := Parse("f", []byte(sides+`"verify": "size"}`)); err != nil {
		t.Errorf("Parse() of a valid file = %v, want nil", err)
	}
}

// TestMistypedSecretKeys: a secret whose key lacks its ": " is not shown.
func TestMistypedSecretKeys(t *testing.T) {
	for _, side := range []string{"{url: a, secret_key=hush}", "{url: a, secret_key hush}", "{url: a, SecretKey=hush}"} {
		_, err := Parse("f", []byte("source: {url: b}\ndestination: "+side+"\n"))
		if err == nil || strings.Contains(err.Error(), "hush") {
			t.Errorf("%q: Parse() error = %v, want an error that omits the secret", side, err)
		}
	}
}

// TestListsInFlags: --exclude reads a list as --set does, and both refuse what would filter less than it seems to.
func TestListsInFlags(t *testing.T) {
	for text, want := range map[string][]string{
		`["*.bin", "tmp/"]`: {"*.bin", "tmp/"}, "[*?]": {"[*?]"}, "{a, b}.txt": {"{a, b}.txt"}, `*.{a,\ b}`: {`*.{a,\ b}`},
		"[*.bin, *.txt]": nil, "[*.bin]": nil, "*.{bin, txt}": {"*.{bin, txt}"},
	} {
		flag, set := New("x"), New("x")
		for job, err := range map[*Job]error{flag: flag.setFlagList("exclude", "filter.exclude", []string{text}), set: set.Assign("filter.exclude=" + text)} {
			if (err != nil) != (want == nil) || !cmp.Equal(want, job.Filter.Exclude) {
				t.Errorf("%s: %q, %v; want %q", text, job.Filter.Exclude, err, want)
			}
		}
	}
}

// TestPatternsReadAlike: a job file, --set and flags mean the same by the same text.
func TestPatternsReadAlike(t *testing.T) {
	for text, want := range map[string][]string{
		"*.bin, *.txt": {"*.bin", "*.txt"}, "big.bin,readme.txt": {"big.bin", "readme.txt"}, "*.bin,*.txt": {"*.bin", "*.txt"},
		"{a,b}/*.png": {"{a,b}/*.png"}, "./tmp/**": {"tmp/**"}, "tmp/": {"tmp/"},
		"*.bin, tmp": {"*.bin", "tmp"}, "tmp/,cache": {"tmp/", "cache"}, "node_modules, .git": {"node_modules", ".git"}, ".git,build": {".git", "build"},
		"*.bin, ": {"*.bin"}, "a b/*.txt": {"a b/*.txt"}, "a;b/*.txt": {"a;b/*.txt"}, "a|*.b": {"a|*.b"},
		"照片，2019/**": {"照片，2019/**"}, "[,]x": {"[,]x"}, "[ab]": {"[ab]"}, "–a": {"–a"}, "[a]/[b]": {"[a]/[b]"},
	} {
		file, err := Parse("f", []byte("source: {url: a}\ndestination: {url: b}\nfilter:\n  exclude: \""+text+"\"\n"))
		if err != nil {
			t.Errorf("exclude %s: Parse() error = %v, want nil", text, err)
			continue
		}
		flag := New("x")
		if err := flag.Assign("filter.exclude=" + text); err != nil {
			t.Errorf("--set of %s: %v", text, err)
		}
		for _, got := range [][]string{file.Filter.Exclude, flag.Filter.Exclude} {
			if d := cmp.Diff(want, got); d != "" {
				t.Errorf("%s (-want +got):\n%s", text, d)
			}
		}
	}
}

// TestCommasInPatterns: outside --set a comma may be part of a name.
func TestCommasInPatterns(t *testing.T) {
	for text, want := range map[string][]string{
		"Smith, John/**": {"Smith, John/**"}, "*.c,v": {"*.c,v"}, "a,b": {"a,b"}, ",*": {",*"}, `Invoice\, *.pdf`: {`Invoice\, *.pdf`}, "*, final": {"*, final"},
		"tmp, *.bin": {"tmp, *.bin"}, "*.bin,,*.txt": nil, "– tmp": nil, `-"*.bin"`: nil,
	} {
		j := New("x")
		if err := j.setFlagList("exclude", "filter.exclude", []string{text}); (err != nil) != (want == nil) || !cmp.Equal(want, j.Filter.Exclude) {
			t.Errorf("%s: %q, %v; want %q", text, j.Filter.Exclude, err, want)
		}
	}
}

// TestStraySecrets: a secret that lands where a key or the name of a variable or file belongs is not shown.
func TestStraySecrets(t *testing.T) {
	for _, side := range []string{"{url: a, access_key: k, hush}", "{url: a, secret_key: ab,hush}"} {
		if _, err := Parse("f", []byte("source: "+side+"\n")); err == nil || strings.Contains(err.Error(), "hush") {
			t.Errorf("%q: Parse() error = %v, want an error that omits the secret", side, err)
		}
	}
	for ref, shown := range map[string]bool{
		"env:hush123": false, "env:wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY": false, "file:wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY": false,
		"env:NO_SUCH_KEY": true, "env:no_such_key": true, "env:$NO_SUCH_KEY": true, "file:/run/secrets/NoSuchKey2024": true, "file:nokey": true,
	} {
		_, name, _ := strings.Cut(ref, ":")
		if _, err := (Secret{ref}).Reveal(); err == nil || strings.Contains(err.Error(), name) != shown {
			t.Errorf("%q: Reveal() error = %v, want an error; name shown should be %v", ref, err, shown)
		}
	}
}
