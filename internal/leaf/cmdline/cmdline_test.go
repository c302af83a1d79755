//go:build unix

package cmdline

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
	"unicode"

	"pgregory.net/rapid"
)

func TestCommands(t *testing.T) {
	for got, want := range map[string]string{
		New("ctl edit", "nightly").With("-f", "nightly (1).yaml").String():    "brigade ctl edit nightly -f 'nightly (1).yaml'",
		New("ctl report", "-old").With("--local").String():                    "brigade ctl report --local -- -old",
		AddFlags(New("ctl report", "-old").String(), "--lost"):                "brigade ctl report --lost -- -old",
		AddFlags(New("ctl report", "a").With("-o", "b -- -c").String(), "-q"): "brigade ctl report a -o 'b -- -c' -q",
	} {
		if got != want {
			t.Errorf("command = %s, want %s", got, want)
		}
	}
}

func TestShellSplitsWhatJoinJoins(t *testing.T) {
	bash, err := exec.LookPath("bash")
	if err != nil {
		bash = "sh"
	}
	pieces := rapid.SampledFrom(strings.Split(`a|-|=|~|*|'|"|\|$x|!|#|;| |(|{a,b}|中|`+"`|\n|\t|\x1b|\xff|\u202e|7", "|"))
	word := rapid.Map(rapid.SliceOfN(pieces, 0, 5), func(p []string) string { return strings.Join(p, "") })
	var words []string
	for seed := range 500 {
		words = append(words, word.Example(seed))
	}
	line := Join(words...)
	if strings.ContainsFunc(line, func(r rune) bool { return !unicode.IsPrint(r) }) {
		t.Errorf("Join() = %q, want only printable characters", line)
	}
	out, err := exec.Command(bash, "-c", `printf '%s\0' `+line).Output()
	if got := strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00"); err != nil || !slices.Equal(got, words) {
		t.Errorf("the shell read %q, %v, want %q", got, err, words)
	}
}
