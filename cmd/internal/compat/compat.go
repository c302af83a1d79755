// Package compat translates command lines that were written for rclone, aws-cli or mc into
// Brigade's own, before the flag parser sees them. The commands therefore know nothing about other
// tools' spellings, and their help does not list them.
//
// One rule overrides all others: a translated line never deletes more than the original did.
package compat

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/internal/remote/foreign"
)

// Env holds the facts that a translation depends on, apart from the local file system.
type Env struct {
	Getenv   func(name string) string
	IsRemote func(name string) bool
	// Build, unless it is nil, adds the command with this name to the root if it is not there yet.
	Build func(name string)
	// Aliases returns the aliases that have credentials in mc's configuration.
	Aliases func() []string
	// Define adds a remote for the duration of the command, and returns its name.
	Define func(foreign.Inline) (name string, warnings []string, err error)
	// Exists reports whether a location is an object or, with a final slash, a folder. It may send requests.
	Exists func(location string) (bool, error)
	// Expanded, unless it is nil, receives a source whose wildcard has become the line's only filter.
	Expanded func(location string)
	// RcloneDisagrees returns the path of the configuration file that rclone would read, if that file
	// and Brigade have remotes with this name that may be on different servers. Otherwise it returns "".
	RcloneDisagrees func(name string) (file string)
	// RcloneSettings returns the warnings that importing a remote from that file would cause now, and
	// the name of an option for writes that differs from the one in Brigade's remote, or "".
	RcloneSettings func(name string) (warnings []string, changed string)
}

// line is a command line that is being translated.
type line struct {
	Env
	root  *cobra.Command
	table map[string][]spelling

	verb      string         // the command as it was typed, without the word s3
	prefixed  bool           // whether the word s3 came before it
	reference *cobra.Command // the command whose flags count as Brigade's own
	// tool is the program that the line is known to be written for, from its command, an alias or
	// --patterns. It is 0 if that is unknown.
	tool    Tools
	dialect string // the value of --patterns or of its variable

	places  []string          // the arguments that are not flags
	flags   []string          // Brigade's flags, in order
	own     map[string]string // the last value of each flag in flags, by name
	foreign []use             // the flags from the table
	seen    map[string]bool   // the names of those flags

	compare    string // the mode that foreign flags have chosen, or ""
	classGiven bool
	warnings   []string
	changed    bool // whether the result differs from the input
	// respelled is set if the result differs in a way that says nothing about the line's tool.
	respelled  bool
	hasUnknown bool              // whether a flag is neither Brigade's nor in the table
	bases      map[string]string // the remote that each temporary remote modifies, or ""
	variables  []string          // the flags whose values have been read from rclone's variables
}

// use is one occurrence of a flag from the table.
type use struct {
	spelling
	value string
}

// Translate returns the command line of Brigade that has the same effect as args, and warnings about
// the differences that remain. It returns args itself if there is nothing to translate. An error is
// a usage error unless it comes from env.Exists, and never quotes the value of a flag.
func Translate(root *cobra.Command, env Env, args []string) (translated, warnings []string, err error) {
	return newLine(root, env).translate(args)
}

// Repeatable returns a form of a translated line that has the same effect if the user runs it again,
// also without the variable for --patterns. A second translation could reject the line, or escape its
// keys twice. Such a line gets the flag --translated, which prevents that.
func Repeatable(root *cobra.Command, env Env, translated []string) []string {
	l := newLine(root, env)
	again, _, err := l.translate(translated)
	if l.reference == nil || l.verb == submitVerb {
		return translated
	}
	var extra []string
	if l.takesDialectFromVariable() {
		extra = append(extra, "--patterns="+l.dialect)
	}
	if err != nil || !slices.Equal(again, translated) {
		extra = append(extra, "--translated")
	}
	end := slices.Index(translated, "--")
	if end < 0 {
		end = len(translated)
	}
	return slices.Concat(translated[:end], extra, translated[end:])
}

// takesDialectFromVariable reports whether BRIGADE_PATTERNS decides what the line's patterns mean. It
// does not apply to job files, or to patterns that are given as job keys.
func (l *line) takesDialectFromVariable() bool {
	setsFilter := slices.ContainsFunc(l.flags, func(arg string) bool {
		return strings.HasPrefix(strings.TrimPrefix(arg, "--set="), "filter.")
	})
	return l.dialect != "" && !l.has("patterns") && l.reference.Flag("patterns") != nil &&
		!setsFilter && !l.isJobFile() && l.verb != "import" && l.verb != "plan"
}

func newLine(root *cobra.Command, env Env) *line {
	return &line{Env: env, root: root, table: spellings(), own: map[string]string{}, seen: map[string]bool{}, bases: map[string]string{}}
}

func (l *line) translate(args []string) (translated, warnings []string, err error) {
	rest, err := l.findCommand(args)
	if err != nil {
		return args, nil, err
	}
	if l.reference == nil {
		return l.translateOther(args, rest)
	}
	if err := l.checkQuery(rest); err != nil {
		return nil, nil, err
	}
	l.findTool(rest)
	l.findStdin(rest)
	if style := l.chooseListing(rest); style != "" {
		l.add("--style=" + style)
	}
	if err := l.parse(rest); err != nil {
		return nil, nil, err
	}
	if l.has("help") && !slices.Contains(args, "--help") {
		return []string{l.reference.Name(), "-h"}, nil, nil
	}
	if l.has("help") {
		return []string{l.reference.Name(), "--help"}, nil, nil
	}
	if l.verb == "delete" {
		if l.tool != Rclone {
			return nil, nil, errDeleteCommand
		}
		l.verb = "rm"
		l.add("--recursive")
		l.setDefault("filter.dir_markers=false")
	}
	oneFile := l.verb == "deletefile"
	if oneFile {
		l.verb, l.changed = "rm", true
	}
	if l.has("translated") {
		return args, nil, nil
	}
	added, err := l.resolve()
	if err != nil {
		return nil, nil, err
	}
	if oneFile && (slices.ContainsFunc(l.flags, changesSelection.MatchString) ||
		slices.ContainsFunc(strings.Fields("recursive since min-age max-age min-size max-size"), l.has)) {
		return nil, nil, errors.New("filters do not apply to a single object; omit them")
	}
	name, err := l.chooseCommand()
	if err != nil {
		return nil, nil, err
	}
	l.spareUnchanged()
	l.matchTransfers(name)
	if name == "move" && l.seen["--create-empty-src-dirs"] && !l.seen["--delete-empty-src-dirs"] && !l.has("prune-dirs") {
		l.setDefault("move.empty_dirs=keep") // rclone copies them, and leaves them at the source.
	}
	if !l.changed && !l.respelled && name == l.verb {
		if args[0] != name { // The parser knows a command's flags only after its name.
			args = slices.Concat([]string{name}, rest)
		}
		return args, l.warnings, nil
	}
	if err := l.checkAdded(added, l.lookup(name)); err != nil {
		return nil, nil, err
	}
	if l.compare != "" && !l.has("compare") {
		l.add("--compare=" + l.compare)
	}
	return append([]string{name}, l.arguments()...), l.warnings, nil
}

// translateOther translates the commands that neither copy nor list on this machine.
func (l *line) translateOther(args, rest []string) (translated, warnings []string, err error) {
	if configures(l.verb) {
		translated, err = l.configure(rest)
		if translated == nil {
			translated = []string{l.verb} // The parser's error must not quote an argument.
		}
		return translated, l.warnings, err
	}
	if cmd, rest, err := l.root.Find(args); err == nil && cmd.Name() == submitVerb && cmd.Parent().Name() == "ctl" {
		cmd.InitDefaultHelpFlag()
		l.reference = cmd
		return l.translateSubmission(args, rest)
	}
	return args, nil, nil
}

// resolve turns the locations, variables and foreign flags into Brigade's. Its result is that of applyForeign.
func (l *line) resolve() (added map[string]string, err error) {
	l.listingPlace()
	for _, step := range []func() error{l.readVariables, l.prepareLookups, l.defineRemotes, l.translatePlaces, l.resolveSynonym} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	if added, err = l.applyForeign(); err != nil {
		return nil, err
	}
	if err := l.adaptMaxDelete(); err != nil {
		return nil, err
	}
	return added, l.expandWildcard()
}

// prepareLookups sets the flags that Define and Exists depend on, because they run before the parser.
func (l *line) prepareLookups() error {
	for _, u := range l.foreign {
		if flagName(u.Equivalent) != "trust-bundle" {
			continue
		}
		if err := l.reference.Flag("trust-bundle").Value.Set(u.value); err != nil {
			return fmt.Errorf("flag %s: %w", u.name, err)
		}
	}
	return l.reference.Flag("rclone-config").Value.Set(l.rcloneFile())
}

// applyForeign adds the equivalents of the foreign flags, and returns the name of the one that added each.
func (l *line) applyForeign() (added map[string]string, err error) {
	added = map[string]string{}
	for _, u := range l.foreign {
		n := len(l.flags)
		if err := l.apply(u); err != nil {
			return nil, fmt.Errorf("flag %s: %w", u.name, err)
		}
		for _, arg := range l.flags[n:] {
			if strings.HasPrefix(arg, "--") {
				added[flagName(arg)] = u.name
			}
		}
	}
	return added, nil
}

// checkAdded rejects a foreign flag whose equivalent the command lacks.
func (l *line) checkAdded(added map[string]string, cmd *cobra.Command) error {
	for _, arg := range l.flags {
		if from := added[flagName(arg)]; from != "" && cmd.Flag(flagName(arg)) == nil {
			return fmt.Errorf("flag %s does not apply to %s; omit it", from, cmd.CommandPath())
		}
	}
	return nil
}

// arguments returns the words that follow the command.
func (l *line) arguments() []string {
	if slices.ContainsFunc(l.places, isFlag) {
		return slices.Concat(l.flags, []string{"--"}, l.places)
	}
	return slices.Concat(l.places, l.flags)
}

func isFlag(arg string) bool { return len(arg) > 1 && arg[0] == '-' }

// lookup returns the top-level command with the given name, or nil.
func (l *line) lookup(name string) *cobra.Command {
	if l.Build != nil && name != "" {
		l.Build(name)
	}
	for _, cmd := range l.root.Commands() {
		if cmd.Name() == name || cmd.HasAlias(name) {
			cmd.InitDefaultHelpFlag()
			return cmd
		}
	}
	return nil
}

// references maps the commands that are translated to the command whose flags they start from.
func references() map[string]string {
	all := map[string]string{"cp": "copy", "mv": "move", "mirror": "sync", "delete": "rm", "deletefile": "rm"}
	for _, name := range []string{"copy", "copyto", "sync", "move", "moveto", "check", "cat", "rm", "ls", "size", "import", "plan", "migrate"} {
		all[name] = name
	}
	all["rcat"], all["pipe"] = "rcat", "rcat"
	for _, name := range []string{listVerb, "lsd", "lsl", "lsjson", "du", "find", "stat"} {
		all[name] = listVerb
	}
	all["purge"], all["mkdir"], all["mb"] = "rm", "mkdir", "mkdir"
	return all
}

// IsCommand reports whether Translate knows a word as a command.
func IsCommand(word string) bool { return word == "s3" || configures(word) || references()[word] != "" }

// findCommand sets l.verb and l.reference, unless the command is not one to translate. It returns the
// other arguments. All three tools accept flags before the command.
func (l *line) findCommand(args []string) (rest []string, err error) {
	for i := 0; i < len(args) && args[i] != "--"; i++ {
		switch word := args[i]; {
		case isFlag(word):
			l.reference = l.lookup("sync")
			n := 1
			// A flag such as --metadata has a value in one tool only.
			mayStandAlone := l.ownFlag(word) == nil && slices.ContainsFunc(l.table[word], func(s spelling) bool { return !s.valued })
			lacksValue := i+1 < len(args) && (IsCommand(args[i+1]) || isFlag(args[i+1]))
			standsAlone := mayStandAlone && lacksValue
			if l.takesValue(word) && !standsAlone {
				n = min(2, len(args)-i)
			}
			rest, i = append(rest, args[i:i+n]...), i+n-1
		case word == "s3" && l.tool == 0:
			l.tool, l.prefixed, l.changed = AWS, true, true
		case l.tool == AWS && !slices.Contains([]string{"cp", "sync", "mv", "rm", "ls", "mb"}, word):
			return nil, errS3Command
		default:
			if slices.Contains([]string{"mirror", "pipe", "mb"}, word) && !l.prefixed {
				l.tool = MC
			}
			l.verb, l.reference = word, l.lookup(references()[word])
			return append(rest, args[i+1:]...), nil
		}
	}
	if l.reference = nil; l.tool == AWS {
		return nil, errS3Command
	}
	return nil, nil
}

var errS3Command = errors.New("only cp, sync, mv, rm, ls and mb can follow s3; keep aws-cli for presign, rb and website")

var errDeleteCommand = errors.New("delete is rclone's command, and needs --patterns rclone, which lifts the default deletion limits; " +
	"otherwise use brigade rm -r LOCATION to delete objects, or brigade ctl rm JOB to remove a job")

// takesValue reports whether a flag consumes the next argument.
func (l *line) takesValue(arg string) bool {
	if f := l.ownFlag(arg); f != nil {
		return f.NoOptDefVal == ""
	}
	return slices.ContainsFunc(l.table[arg], func(s spelling) bool { return s.valued })
}

// ownFlag returns Brigade's flag for a name with dashes, or nil.
func (l *line) ownFlag(name string) *pflag.Flag {
	switch {
	case strings.HasPrefix(name, "--"):
		return l.reference.Flag(name[2:])
	case len(name) == 2:
		return l.reference.Flags().ShorthandLookup(name[1:])
	}
	return nil
}

// findTool reads --patterns, which also tells which program the line was written for.
func (l *line) findTool(args []string) {
	if l.tool == 0 {
		l.dialect = l.Getenv("BRIGADE_PATTERNS")
	}
	for i := 0; i < len(args) && args[i] != "--"; i++ {
		if value, ok := strings.CutPrefix(args[i], "--patterns="); ok {
			l.dialect = value
		} else if args[i] == "--patterns" && i+1 < len(args) {
			l.dialect = args[i+1]
		}
	}
	l.dialect = strings.ToLower(strings.TrimSpace(l.dialect))
	if l.tool == 0 {
		l.tool = map[string]Tools{"rclone": Rclone, "aws": AWS, "mc": MC}[l.dialect]
	}
	if l.tool == 0 && l.dialect == "" && l.namesAlias(args) {
		l.tool = MC
	}
}

// row returns the row for a flag, or nil if the flag is Brigade's own or unknown.
func (l *line) row(name string) (*spelling, error) {
	own, rows := l.ownFlag(name) != nil, l.table[name]
	if own && l.verb == submitVerb {
		return nil, nil
	}
	for _, row := range rows {
		if row.Tools&l.tool != 0 && (row.shadows || !own) {
			return &row, nil
		}
	}
	rows = slices.DeleteFunc(slices.Clone(rows), func(s spelling) bool { return own || s.shadows || len(rows) > 1 && s.Tools == MC })
	switch len(rows) {
	case 0:
		return nil, nil
	case 1:
		return &rows[0], nil
	}
	return nil, fmt.Errorf("flag %s has different meanings in rclone and aws-cli; add --patterns rclone or --patterns aws, "+
		"which also lift the default deletion limits", name)
}

// parse sorts the arguments into places, Brigade's flags and foreign flags.
func (l *line) parse(args []string) error {
	for len(args) > 0 {
		arg := args[0]
		args = args[1:]
		if arg == "--" {
			l.places = append(l.places, args...)
			break
		}
		if !isFlag(arg) {
			l.places = append(l.places, arg)
			continue
		}
		if split := l.splitShorthands(arg); split != nil {
			args = slices.Concat(split, args)
			continue
		}
		name, value, joined := strings.Cut(arg, "=")
		row, err := l.row(name)
		if err != nil {
			return err
		}
		own := l.ownFlag(name)
		needsValue := row != nil && row.valued || row == nil && own != nil && own.NoOptDefVal == ""
		words := []string{arg}
		if !joined && len(args) > 0 && (needsValue || row != nil && slices.Contains(row.optional, args[0])) {
			// Otherwise, "--exclude $UNSET --dryrun" would run for real. Package tree checks the case
			// in which both flags are Brigade's.
			if next, _, _ := strings.Cut(args[0], "="); isFlag(next) && (l.table[next] != nil && l.ownFlag(next) == nil || row != nil && l.ownFlag(next) != nil) {
				return fmt.Errorf("flag %s needs a value, but is followed by %s (is a shell variable unset?)", name, next)
			}
			value, words, args = args[0], append(words, args[0]), args[1:]
		}
		if l.isIdle(name) {
			l.respelled = true
			continue
		}
		if row != nil {
			if err := l.addForeign(use{*row, value}, joined); err != nil {
				return fmt.Errorf("flag %s: %w", name, err)
			}
			continue
		}
		if needsValue && len(words) == 1 && !joined {
			return fmt.Errorf("flag needs an argument: %s; see %s --help", name, l.reference.CommandPath())
		}
		l.flags = append(l.flags, words...)
		if own != nil {
			l.own[own.Name] = value
		} else if err := l.checkUnknown(name); err != nil {
			return err
		}
	}
	return nil
}

// checkUnknown rejects a flag that no tool has in a line that is about to be rearranged, because
// its value would be taken for a location. In other lines, the flag parser reports it.
func (l *line) checkUnknown(name string) error {
	l.hasUnknown = true
	if strings.HasPrefix(name, "--") && (name != "--dry-run" || l.verb != "cat") && (l.changed || l.verb == "mirror" || l.verb == "mv") {
		return &UnknownFlagError{Command: l.reference, Name: name}
	}
	return nil
}

// UnknownFlagError is the error for a flag that is neither Brigade's nor in the table.
type UnknownFlagError struct {
	Command *cobra.Command
	Name    string // with its dashes
}

func (e *UnknownFlagError) Error() string { return "unknown flag: " + e.Name }

// splitShorthands splits an argument such as -vu into single flags. It returns nil unless all of
// them are known, and none but the last takes a value.
func (l *line) splitShorthands(arg string) (flags []string) {
	if len(arg) < 3 || arg[1] == '-' {
		return nil
	}
	for i, letter := range arg[1:] {
		flag := "-" + string(letter)
		if l.ownFlag(flag) == nil && l.table[flag] == nil || l.takesValue(flag) && i < len(arg)-2 {
			return nil
		}
		flags = append(flags, flag)
	}
	return flags
}

// addForeign records a flag from the table. joined reports whether it had the form --NAME=VALUE.
func (l *line) addForeign(u use, joined bool) error {
	l.changed = true
	switch {
	case u.Kind == Harmless:
	case u.ofRemote && !u.valued:
		u.value = cmp.Or(u.value, "true")
	case u.name == "--s3-region" && u.value == "": // Most servers have none.
		return nil
	case u.optional != nil && u.value == "":
		u.value = u.optional[0]
	case u.optional != nil && !slices.Contains(u.optional, u.value):
		return fmt.Errorf("unknown value; allowed: %s", strings.Join(u.optional, ", "))
	case u.valued && u.value == "" && u.name != "--config": // rclone reads no file if that is empty
		return errors.New("the value is empty (is a shell variable unset?)")
	case !u.valued && u.optional == nil && joined:
		on, err := strconv.ParseBool(u.value)
		if err != nil {
			return errors.New("it takes no value")
		}
		if !on {
			return nil
		}
	}
	if u.Kind == Rejected {
		return fmt.Errorf("not supported: %s", usableAdvice(u.Text, l.accepts))
	}
	l.foreign, l.seen[u.name] = append(l.foreign, u), true
	return nil
}

// apply adds the equivalent of a foreign flag.
func (l *line) apply(u use) error {
	if u.Kind != Works {
		return nil
	}
	if u.Text != "" {
		l.remark(u.name + ": " + u.Text)
	}
	if u.apply != nil {
		return u.apply(l, u.value)
	}
	for word := range strings.FieldsSeq(u.Equivalent) {
		l.add(strings.ReplaceAll(word, "VALUE", u.value))
	}
	return nil
}

// remark adds a warning that describes a difference rather than a mistake, unless the line is quiet.
func (l *line) remark(text string) {
	if !l.has("quiet") && !l.seen["--only-show-errors"] {
		l.warnings = append(l.warnings, text)
	}
}

// add appends flags of Brigade.
func (l *line) add(args ...string) {
	l.flags, l.changed = append(l.flags, args...), true
	for _, arg := range args {
		if strings.HasPrefix(arg, "--") {
			_, l.own[flagName(arg)], _ = strings.Cut(arg, "=")
		}
	}
}

// has reports whether the line has one of Brigade's flags, and does not turn it off.
func (l *line) has(name string) bool {
	value, given := l.own[name]
	on, err := strconv.ParseBool(value)
	return given && (on || err != nil || l.takesValue("--"+name))
}

func (l *line) errInapplicable() error {
	return fmt.Errorf("it does not apply to %s; omit it", l.reference.CommandPath())
}
