package term

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/suggest"
)

// FilterPrefix returns the completions that start with word. It modifies words in place.
func FilterPrefix(word string, words []cobra.Completion) []cobra.Completion {
	return slices.DeleteFunc(words, func(w cobra.Completion) bool { return !strings.HasPrefix(w, word) })
}

// completing counts the running command lines that ask for completions.
var completing atomic.Int32

// BeginCompletion turns CompleteFlag on until end is called, if args ask for completions. Cobra keeps a flag's
// completion function, and through it the whole command tree, in a global map from which it deletes nothing.
// A process that runs many command lines, as the tests do, would otherwise run out of memory.
func BeginCompletion(args []string) (end func()) {
	if !slices.Contains(args, cobra.ShellCompRequestCmd) && !slices.Contains(args, cobra.ShellCompNoDescRequestCmd) {
		return func() {}
	}
	completing.Add(1)
	return func() { completing.Add(-1) }
}

// CompleteFlag registers a completion function for a flag; see BeginCompletion. It panics if the flag is not defined.
func CompleteFlag(cmd *cobra.Command, name string, complete cobra.CompletionFunc) {
	if completing.Load() == 0 && cmd.Flag(name) != nil {
		return
	}
	if err := cmd.RegisterFlagCompletionFunc(name, complete); err != nil {
		panic(err) // a programming error
	}
}

// OneOf returns a completion function that offers a fixed set of words.
func OneOf(words ...string) cobra.CompletionFunc {
	return func(_ *cobra.Command, _ []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return FilterPrefix(word, slices.Clone(words)), cobra.ShellCompDirectiveNoFileComp
	}
}

// KnownCommand is an argument validator for command groups. It rejects an unknown subcommand and
// suggests alternatives.
func KnownCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	if own, known := commandHints()[strings.ToLower(args[0])]; known {
		return exitcode.UsageError(fmt.Errorf("unknown command %q; %s", args[0], own))
	}
	meant := commandsNamed(cmd.Root(), args[0])
	if len(meant) == 0 {
		meant = similarCommands(cmd, args[0])
	}
	if len(meant) == 0 {
		return exitcode.UsageError(fmt.Errorf("unknown command %q; see %s --help", args[0], cmd.CommandPath()))
	}
	return exitcode.UsageError(fmt.Errorf("unknown command %q; did you mean %s?", args[0], strings.Join(meant, " or ")))
}

// NodeVerbArgs is an argument validator for start, stop and restart. It names the command for a job if
// there are arguments, because the other commands of ctl take jobs.
func NodeVerbArgs(cmd *cobra.Command, args []string) error {
	if err := ArgCount(0, 0)(cmd, args); err != nil {
		return exitcode.UsageError(fmt.Errorf("%w; %s", err, commandHints()[cmd.Name()]))
	}
	return nil
}

// similarCommands returns the subcommands of cmd for which word may be a typo or an abbreviation. Short
// words are all alike, so the number of edits that count as a typo depends on the length.
func similarCommands(cmd *cobra.Command, word string) (names []string) {
	word = strings.ToLower(word)
	for _, c := range cmd.Commands() {
		name := c.Name()
		maxEdits := min(2, (max(len(word), len(name))-1)/3)
		abbreviates := len(word) > 1 && strings.HasPrefix(name, word)
		if c.IsAvailableCommand() && (suggest.Distance(word, name) <= maxEdits || abbreviates || slices.Contains(c.SuggestFor, word)) {
			names = append(names, name)
		}
	}
	return names
}

// commandsNamed returns the full paths of the commands with the given name that are closest to the
// root.
func commandsNamed(root *cobra.Command, name string) (paths []string) {
	for level := root.Commands(); len(level) > 0 && len(paths) == 0; {
		var below []*cobra.Command
		for _, c := range level {
			if (c.Name() == name || c.Parent() == root && c.HasAlias(name)) && !c.Hidden {
				paths = append(paths, c.CommandPath())
			}
			below = append(below, c.Commands()...)
		}
		level = below
	}
	return paths
}

// ArgCount returns a validator that reports a usage error unless there are between minArgs and
// maxArgs arguments.
func ArgCount(minArgs, maxArgs int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if n := len(args); n < minArgs || n > maxArgs {
			for _, arg := range args {
				if strings.IndexAny(arg, "–—－") == 0 {
					return exitcode.UsageError(errors.New("an argument starts with a typographic dash; flags start with two plain hyphens (--)"))
				}
			}
			if n > maxArgs && (cmd.Flags().Changed("include") || cmd.Flags().Changed("exclude")) {
				return exitcode.UsageError(fmt.Errorf("%s takes %s, got %d; quote patterns so that the shell does not expand them",
					cmd.Name(), describeArgCount(minArgs, maxArgs), n))
			}
			return exitcode.UsageError(fmt.Errorf("%s takes %s, got %d; see %s --help", cmd.Name(), describeArgCount(minArgs, maxArgs), n, cmd.CommandPath()))
		}
		return nil
	}
}

func describeArgCount(minArgs, maxArgs int) string {
	switch {
	case maxArgs == 0:
		return "no arguments"
	case minArgs == maxArgs && maxArgs == 1:
		return "one argument"
	case minArgs == maxArgs:
		return fmt.Sprintf("%d arguments", minArgs)
	case minArgs == 0 && maxArgs == 1:
		return "at most one argument"
	}
	return fmt.Sprintf("%d to %d arguments", minArgs, maxArgs)
}

// WantsJSON reports whether --json was given.
func WantsJSON(cmd *cobra.Command) bool {
	v, err := cmd.Flags().GetBool("json")
	return err == nil && v
}

// NonEmpty returns a flag value that rejects the empty string, so that an unset variable in a
// script is not silently ignored.
func NonEmpty(to *string) pflag.Value { return &nonEmpty{to} }

type nonEmpty struct{ to *string }

// String implements pflag.Value.
func (v *nonEmpty) String() string {
	if v.to == nil {
		return ""
	}
	return *v.to
}

// Set implements pflag.Value.
func (v *nonEmpty) Set(text string) error {
	if strings.TrimSpace(text) == "" {
		return errors.New("the value is empty (is a shell variable unset?)")
	}
	*v.to = text
	return nil
}

// Type implements pflag.Value.
func (v *nonEmpty) Type() string { return "string" }

// commandHints maps command names that users know from other tools to a hint about the Brigade
// equivalent.
func commandHints() map[string]string {
	return map[string]string{
		"deploy": "use brigade deploy to install nodes on other machines",
		"start":  "use brigade node start to start a node, or brigade ctl continue JOB to resume a job",
		"stop":   "use brigade node stop to stop a node, or brigade ctl pause JOB to pause a job",

		"restart": "use brigade ctl restart to restart a node, or brigade ctl redo JOB to restart a job from scratch",
		"resume":  "use brigade ctl continue JOB to resume a cluster job, or repeat the command to resume a job on this machine",
		"cancel":  "use brigade ctl pause JOB to stop a job, then brigade ctl rm JOB to remove it",
		"remove":  "use brigade rm LOCATION to delete objects, brigade ctl rm JOB to remove a job, or brigade node rm NODE to remove a node",
		"list":    "use brigade ctl status to list jobs, or brigade ls LOCATION to list objects",
		"mirror":  "use brigade sync SRC DST to make the destination match the source",
		"jobs":    "use brigade ctl status to list jobs",
		"nodes":   "use brigade ctl status --machine to list nodes",
		"show":    "use brigade ctl look JOB to see a job's configuration, or brigade ctl status JOB to see its progress",
		"verify":  "use brigade check SRC DST to compare the source and destination",
		"log":     "use brigade ctl errors JOB to list failed objects, or brigade ctl history to see changes made by operators",
		"logs":    "use brigade ctl errors JOB to list failed objects, or brigade ctl history to see changes made by operators",

		"diff":   "use brigade check SRC DST to compare the source and destination",
		"config": "use brigade remote add or brigade remote import to define a remote",
		"alias":  "use brigade remote add or brigade remote import to define a remote",
		"bisync": "Brigade copies in one direction only; see brigade sync --help",
		"mount":  "Brigade cannot mount a store; use brigade copy --watch to keep a local copy",

		"anonymous": "Brigade does not edit bucket policies; keep mc for that",
		"share":     "Brigade does not presign URLs; keep mc for that",

		// These exist as subcommands of ctl, but were typed without "ctl".
		"submit": "use brigade ctl add JOBFILE to submit a job to a cluster, or brigade import JOBFILE to run it on this machine",
		"clean":  "use brigade ctl rm JOB to remove a job",
		"stat":   "use brigade ctl status to list jobs",
		"status": "use brigade ctl status to list jobs, or brigade ctl status --machine to list nodes",
		"retry":  "use brigade ctl retry JOB to retry failed objects",
	}
}
