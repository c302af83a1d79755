package tree_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

func TestHelpFitsAndListsEveryFlag(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	var check func(*cobra.Command)
	check = func(cmd *cobra.Command) {
		help, _ := b.Run(exitcode.OK, append(strings.Fields(cmd.CommandPath())[1:], "--help")...)
		short, _ := b.Run(exitcode.OK, append(strings.Fields(cmd.CommandPath())[1:], "-h")...)
		checkShortHelp(t, cmd, short)
		for line := range strings.SplitSeq(help+short, "\n") {
			if len([]rune(line)) > 80 {
				t.Errorf("the help of %s has a line of more than 80 columns:\n%s", cmd.CommandPath(), line)
			}
		}
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				output.Contains(t, cmd.CommandPath(), help, " --"+f.Name)
			}
		})
		for _, sub := range cmd.Commands() {
			check(sub)
		}
	}
	check(tree.New(b.App))

	help, _ := b.Run(exitcode.OK, "help", "copy")
	output.Contains(t, "help copy", help, "--lock-mode")
	_, common, _ := strings.Cut(help, "Common flags:\n")
	if !strings.HasPrefix(common, "  -n, --dry-run") || strings.Contains(help, "--size-only") {
		t.Errorf("the help of copy does not start its flags with --dry-run, or lists another tool's flag:\n%s", help)
	}
}

var (
	listedFlag   = regexp.MustCompile(`(?m)^  (?:-\w,|   ) --([\w-]+)`)
	internalTerm = regexp.MustCompile(`(?i)\b(epoch|segment|evidence|spool|ledger|lease|preflight|fsm)s?\b`)
)

func checkShortHelp(t *testing.T, cmd *cobra.Command, help string) {
	t.Helper()
	path := cmd.CommandPath()
	_, flags, _ := strings.Cut(help, "lags:\n")
	if lines, n := strings.Count(help, "\n"), len(listedFlag.FindAllString(flags, -1)); lines > 50 || n > 12 {
		t.Errorf("%s -h has %d lines and %d flags, want at most 50 and 12; see commonFlags:\n%s", path, lines, n, help)
	}
	if term := internalTerm.FindString(help); term != "" {
		t.Errorf("%s -h uses the internal term %q", path, term)
	}
	output.Contains(t, path+" -h", help, "Usage: "+path, "Examples:", path+" --help")
}

func TestOnlyCloseCommandsAreSuggested(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	for line, want := range map[string]string{
		"snyc a b --size-only": `unknown command "snyc"; did you mean sync?`,
		"ctl token ad":         "did you mean add?",
		"coyp":                 "did you mean copy?",
		"ctl stauts":           "did you mean status?",
		"touch":                `unknown command "touch"; see`,
		"tree":                 `unknown command "tree"; see`,
		"rb":                   `unknown command "rb"; see`,
		"diff a --fast-list":   "brigade check",
	} {
		_, stderr := b.Run(exitcode.Usage, strings.Fields(line)...)
		output.Contains(t, line, stderr, want)
	}
}
