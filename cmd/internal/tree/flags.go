package tree

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/compat"
	"github.com/bucketbrigade/brigade/cmd/internal/localcmd"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// leadingZeros matches a number that the flag parser would interpret as octal.
var leadingZeros = lazyre.New(`^0+([0-9]+)$`)

// shorthands matches an argument that may consist of one-letter flags.
var shorthands = lazyre.New(`^-[a-zA-Z]+$`)

// translateArgs turns a command line of another tool into Brigade's own. Hints that repeat the command
// show the result, to which they can safely add flags.
func translateArgs(t *commandTree, args []string) ([]string, error) {
	a, root := t.env, t.root
	if cmd, rest, err := root.Find(args); err == nil && len(rest) > 0 && cmd.HasSubCommands() && cmd.Args != nil && (cmd != root || !compat.IsCommand(rest[0])) &&
		!strings.HasPrefix(rest[0], "-") && !strings.HasPrefix(rest[0], "__") && rest[0] != "help" {
		if err := cmd.Args(cmd, rest[:1]); err != nil {
			return nil, err // An unknown command is reported before its flags.
		}
	}
	env := compatEnv(t)
	args, warnings, err := compat.Translate(root, env, args)
	if unknown, ok := errors.AsType[*compat.UnknownFlagError](err); ok {
		if near := nearestFlag(unknown.Command, strings.TrimLeft(unknown.Name, "-")); near != "" {
			err = fmt.Errorf("%w; did you mean --%s?", err, near)
		}
		return nil, flagError(unknown.Command, err)
	}
	if exit, ok := errors.AsType[*exitcode.Error](err); ok {
		return nil, exit
	}
	if err != nil {
		return nil, exitcode.UsageError(err)
	}
	for _, warning := range warnings {
		a.Warnf("%s", warning)
	}
	a.Args = compat.Repeatable(root, env, args)
	return args, nil
}

func compatEnv(t *commandTree) compat.Env {
	a := t.env
	isRemote := func(name string) bool {
		names, _ := a.UserRemotes().Names() // The command reports the error.
		return slices.Contains(names, name)
	}
	return compat.Env{
		Getenv: a.Getenv, IsRemote: isRemote, RcloneDisagrees: a.RcloneDisagrees, RcloneSettings: a.RcloneSettings,
		Define: a.DefineRemote, Aliases: a.AliasesOfMC, Exists: func(location string) (bool, error) { return localcmd.Exists(a, location) },
		Expanded: func(location string) { a.Wildcard = location }, Build: t.build,
	}
}

// normalizeArgs prepares a command line for the flag parser. It strips leading zeros from integers,
// and rejects a flag that is followed by another flag instead of a value. Otherwise, "--exclude
// $UNSET --dry-run" would consume --dry-run as the pattern and run for real.
func normalizeArgs(root *cobra.Command, args []string) ([]string, error) {
	cmd, _, err := root.Find(args)
	if err != nil {
		return args, nil // cobra reports the error when it runs the command
	}
	cmd.InitDefaultHelpFlag() // cobra otherwise adds --help only when the command runs
	args = slices.Clone(args)
	for i := 0; i < len(args) && args[i] != "--"; i++ {
		flag := lookupFlag(cmd, args[i])
		if flag != nil && flag.Name == "links" && i+1 < len(args) && !strings.Contains(args[i], "=") && slices.Contains(cli.LinkModes(), args[i+1]) {
			// The value is optional, so the parser would take it for SRC or DST.
			return nil, exitcode.UsageError(fmt.Errorf("flag --links takes its value after an equals sign: write --links=%s, or ./%[1]s for a directory", args[i+1]))
		}
		if flag == nil || flag.NoOptDefVal != "" {
			continue
		}
		_, value, joined := strings.Cut(args[i], "=")
		if !joined && i+1 < len(args) {
			i++
			value = args[i]
		}
		if next := lookupFlag(cmd, value); next != nil && !joined {
			return nil, exitcode.UsageError(fmt.Errorf("flag --%s needs a value, but is followed by --%s (is a shell "+
				"variable unset?); if that is the value, write --%[1]s=--%[2]s", flag.Name, next.Name))
		}
		if flag.Value.Type() == "int" {
			args[i] = strings.TrimSuffix(args[i], value) + leadingZeros.ReplaceAllString(value, "$1")
		}
	}
	return args, nil
}

// lookupFlag returns the flag that an argument of the form --NAME or --NAME=VALUE refers to, or
// nil. It also recognizes one or more shorthands, such as -n or -nv, and returns the first.
func lookupFlag(cmd *cobra.Command, arg string) *pflag.Flag {
	if shorthands.MatchString(arg) {
		for _, letter := range arg[1:] {
			if cmd.Flags().ShorthandLookup(string(letter)) == nil {
				return nil
			}
		}
		if first := cmd.Flags().ShorthandLookup(arg[1:2]); first.NoOptDefVal != "" {
			return first
		}
	}
	name, isFlag := strings.CutPrefix(arg, "--")
	if !isFlag {
		return nil
	}
	name, _, _ = strings.Cut(name, "=")
	return cmd.Flag(name)
}

// flagError rewords a flag parsing error to match Brigade's other errors, and adds a pointer to
// --help.
func flagError(cmd *cobra.Command, err error) error {
	err = plainFlagError(cmd, err)
	if strings.HasSuffix(err.Error(), "?") {
		return exitcode.UsageError(fmt.Errorf("%w (see %s --help)", err, cmd.CommandPath()))
	}
	return exitcode.UsageError(fmt.Errorf("%w; see %s --help", err, cmd.CommandPath()))
}

func plainFlagError(cmd *cobra.Command, err error) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		name := "--" + unknown.GetSpecifiedName()
		if unknown.GetSpecifiedShortnames() != "" {
			name = name[1:]
		}
		if advice := compat.Advice(name, func(own string) bool { return cmd.Flag(own) != nil }); advice != "" {
			return fmt.Errorf("%w; %s", err, advice)
		}
		if near := nearestFlag(cmd, unknown.GetSpecifiedName()); near != "" {
			return fmt.Errorf("%w; did you mean --%s?", err, near)
		}
		return err
	}
	invalid, ok := errors.AsType[*pflag.InvalidValueError](err)
	if !ok {
		return err
	}
	flag, value := invalid.GetFlag(), invalid.GetValue()
	number, isNumber := errors.AsType[*strconv.NumError](err)
	switch {
	case flag.Value.Type() == "duration":
		return fmt.Errorf("flag --%s: invalid duration %q; expected a value such as 90s, 15m or 1h30m", flag.Name, value)
	case isNumber && errors.Is(number, strconv.ErrRange):
		return fmt.Errorf("flag --%s: %s is out of range", flag.Name, value)
	case isNumber && flag.Value.Type() != "bool":
		return fmt.Errorf("flag --%s: %q is not an integer", flag.Name, value)
	}
	return err
}

// nearestFlag returns the flag of cmd that is within an edit distance of two from name, or ""
// unless there is exactly one. It ignores short names, which would match too easily.
func nearestFlag(cmd *cobra.Command, name string) (near string) {
	if len(name) < 4 {
		return ""
	}
	names := &cobra.Command{SuggestionsMinimumDistance: 2}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names.AddCommand(&cobra.Command{Use: f.Name, Run: func(*cobra.Command, []string) {}})
		}
	})
	if like := names.SuggestionsFor(name); len(like) == 1 {
		return like[0]
	}
	return ""
}
