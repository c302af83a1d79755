// Package cmdline builds the commands that Brigade prints, so that they can be pasted into a shell.
//
// A message may spell out a command that consists only of constant text. A command that contains a
// value, such as a job ID or a file name, must be built with New. A test in cmd/internal/tree
// enforces that, and checks every command and flag in the source against the command tree.
package cmdline

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// Command is a command line of Brigade. It is immutable.
type Command struct {
	path  string   // the names of the command and its parents, such as "ctl report"
	args  []string // the positional arguments
	flags []string // the flags and their values
}

// New returns a command with positional arguments. path is constant text such as "ctl report".
func New(path string, args ...string) Command { return Command{path: path, args: args} }

// With returns the command with more flags and their values, one in each word.
func (c Command) With(flags ...string) Command {
	c.flags = slices.Concat(c.flags, flags)
	return c
}

// String returns the command line, quoted for a POSIX shell. If an argument would be taken for a
// flag, the arguments come last, after "--". Text must therefore not be appended to the result.
func (c Command) String() string {
	words := slices.Concat(c.args, c.flags)
	if slices.ContainsFunc(c.args, func(arg string) bool { return len(arg) > 1 && arg[0] == '-' }) {
		words = slices.Concat(c.flags, []string{"--"}, c.args)
	}
	return Join(slices.Concat([]string{"brigade"}, strings.Fields(c.path), words)...)
}

// trailingJob matches the end of a command line whose job ID comes after "--".
var trailingJob = lazyre.New(` -- -[\w.-]+$`)

// AddFlags is like With, for the text of a command whose only argument is a job ID.
func AddFlags(line string, flags ...string) string {
	end := trailingJob.FindString(line)
	return strings.TrimSuffix(line, end) + " " + Join(flags...) + end
}

// Join joins words with spaces, and quotes those that a shell would interpret. The result is safe to
// print on a terminal.
func Join(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = quote(word)
	}
	return strings.Join(quoted, " ")
}

// plainWord matches the words that no common shell interprets.
var plainWord = lazyre.New(`^[\w./:@,+-][\w./:@,+=%-]*$`)

func quote(word string) string {
	switch {
	case plainWord.MatchString(word):
		return word
	case utf8.ValidString(word) && !strings.ContainsFunc(word, func(r rune) bool { return !unicode.IsPrint(r) }):
		return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	// Only $'…' has escapes. It is part of POSIX since 2024, and of bash, ksh and zsh for much longer.
	var b strings.Builder
	for _, c := range []byte(word) {
		if c < ' ' || c > '~' || strings.IndexByte(`'\!`, c) >= 0 {
			fmt.Fprintf(&b, `\%03o`, c)
		} else {
			b.WriteByte(c)
		}
	}
	return "$'" + b.String() + "'"
}
