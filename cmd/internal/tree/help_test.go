package tree_test

import (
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
		for line := range strings.SplitSeq(help, "\n") {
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

	help, _ := b.Run(exitcode.OK, "copy", "--help")
	_, common, _ := strings.Cut(help, "Common flags:\n")
	if !strings.HasPrefix(common, "  -n, --dry-run") || strings.Contains(help, "--size-only") {
		t.Errorf("the help of copy does not start its flags with --dry-run, or lists another tool's flag:\n%s", help)
	}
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
		"purge a --fast-list":  "brigade rm -r",
	} {
		_, stderr := b.Run(exitcode.Usage, strings.Fields(line)...)
		output.Contains(t, line, stderr, want)
	}
}
