package tree

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

const (
	helpWidth = 80
	// flagColumn is the column at which the descriptions of flags start.
	flagColumn = 28
	// minGrouped is the number of flags from which a command's flags are grouped by topic.
	minGrouped = 14
)

// Topic is a heading in the help, with the names of its flags in the order in which they are shown.
type Topic struct{ Title, Flags string }

// Topics returns the headings. Flags that none of them names are listed first, with the common ones,
// because they are what sets a command apart.
func Topics() []Topic {
	return []Topic{
		{"Common flags", "dry-run verbose quiet progress yes set"},
		{"Selecting objects", "include exclude include-from exclude-from filter filter-from patterns ignore-case exclude-if-present " +
			"files-from since min-age max-age min-size max-size links copy-links empty-dirs one-file-system"},
		{"Comparing and verifying", "compare checksum update verify error-on-no-transfer"},
		{"Deleting and overwriting", "delete max-delete delete-excluded prune-dirs trash backup-dir move overwrite accept-loss move-min-age handoff"},
		{"Headers, tags and locks", "cache-control content-type content-disposition content-encoding content-language expires header " +
			"set-metadata set-tag lock-mode lock-until legal-hold"},
		{"Buckets and versions", "all-buckets create-bucket versions at"},
		{"Repeating and pausing", "watch follow every settle window stop-after"},
		{"Speed and limits", "bandwidth bwlimit concurrency transfers memory retries retry-failed patience"},
		{"Job state", "id type state-dir restart"},
		{"Credentials and keys", "access-key secret-key session-token profile role-arn role-external-id role-session-name " +
			"src-sse-c-key dst-sse-c-key identity ask-password password-file known-hosts accept-new"},
		{"Network", "bind advertise http http-tls peer-port gossip-port token-hosts metrics-open " +
			"proxy ca-file fingerprint client-cert client-key"},
		{"Logging", "log-level log-file log-format log-max-size log-max-files dump core-dumps"},
	}
}

// printHelp prints the help of a command, in at most helpWidth columns. Only --help and the command
// "help" print all of it.
func printHelp(cmd *cobra.Command, args []string) {
	if cmd.CalledAs() != "" && !slices.Contains(args, "--help") {
		fmt.Fprint(cmd.OutOrStdout(), shortHelp(cmd))
		return
	}
	var b strings.Builder
	for paragraph := range strings.SplitSeq(strings.TrimSpace(cmp.Or(cmd.Long, cmd.Short)), "\n\n") {
		b.WriteString(fitParagraph(paragraph) + "\n")
	}
	b.WriteString("Usage:\n")
	if cmd.Runnable() {
		b.WriteString(wrap("  ", "      ", strings.Fields(cmd.UseLine()), ""))
	}
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(&b, "  %s [command]\n", cmd.CommandPath())
	}
	if len(cmd.Aliases) > 0 {
		fmt.Fprintf(&b, "\nAliases:\n  %s\n", cmd.NameAndAliases())
	}
	writeExamples(&b, cmd.Example)
	writeCommands(&b, cmd)
	writeFlagGroups(&b, cmd)
	if cmd.HasAvailableSubCommands() {
		b.WriteString("\n" + fitParagraph(fmt.Sprintf("Use \"%s [command] --help\" for more information about a command.", cmd.CommandPath())))
	}
	fmt.Fprint(cmd.OutOrStdout(), b.String())
}

func writeExamples(b *strings.Builder, examples string) {
	if examples == "" {
		return
	}
	b.WriteString("\nExamples:\n")
	for line := range strings.SplitSeq(examples, "\n") {
		b.WriteString(fitExample(line))
	}
}

func writeCommands(b *strings.Builder, cmd *cobra.Command) {
	ungrouped := &cobra.Group{Title: "Available Commands:"}
	for _, group := range append(slices.Clone(cmd.Groups()), ungrouped) {
		title := "\n" + group.Title + "\n"
		for _, sub := range cmd.Commands() {
			if sub.GroupID == group.ID && (sub.IsAvailableCommand() || sub.Name() == "help") {
				name := fmt.Sprintf("  %-*s ", sub.NamePadding(), sub.Name())
				b.WriteString(title + wrap(name, strings.Repeat(" ", len(name)), strings.Fields(sub.Short), ""))
				title = ""
			}
		}
	}
}

func writeFlagGroups(b *strings.Builder, cmd *cobra.Command) {
	own := visibleFlags(cmd.LocalFlags())
	if len(own) < minGrouped {
		writeFlags(b, "Flags", own)
	} else {
		all := Topics()
		groups := make([][]*pflag.Flag, len(all))
		for i, t := range all {
			for name := range strings.FieldsSeq(t.Flags) {
				if at := slices.IndexFunc(own, func(f *pflag.Flag) bool { return f.Name == name }); at >= 0 {
					groups[i], own = append(groups[i], own[at]), slices.Delete(own, at, at+1)
				}
			}
		}
		groups[0] = append(own, groups[0]...)
		for i, t := range all {
			writeFlags(b, t.Title, groups[i])
		}
	}
	writeFlags(b, "Global Flags", visibleFlags(cmd.InheritedFlags()))
}

func visibleFlags(set *pflag.FlagSet) (flags []*pflag.Flag) {
	set.VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && f.Name != "help" {
			flags = append(flags, f)
		}
	})
	return flags
}

// flagLine matches the line that pflag prints for a flag, and captures its name and its description.
var flagLine = lazyre.New(`(?s)^( +\S.*?) {3,}(.*)$`)

func writeFlags(b *strings.Builder, title string, flags []*pflag.Flag) {
	if len(flags) > 0 {
		fmt.Fprintf(b, "\n%s:\n", title)
	}
	indent := strings.Repeat(" ", flagColumn)
	for _, f := range flags {
		one := pflag.NewFlagSet("", pflag.ContinueOnError)
		one.AddFlag(f)
		m := flagLine.FindStringSubmatch(one.FlagUsages())
		name := fmt.Sprintf("%-*s", flagColumn, m[1]+"  ")
		if len(name) > flagColumn {
			b.WriteString(m[1] + "\n")
			name = indent
		}
		b.WriteString(wrap(name, indent, strings.Fields(m[2]), ""))
	}
}

// fitParagraph rewraps a paragraph that is too wide. One with indented lines keeps its layout.
func fitParagraph(text string) (fitted string) {
	lines := strings.Split(text, "\n")
	switch {
	case !slices.ContainsFunc(lines, func(line string) bool { return len(line) > helpWidth }):
		return text + "\n"
	case !strings.Contains("\n"+text, "\n "):
		return wrap("", "", strings.Fields(text), "")
	}
	for _, line := range lines {
		rest := strings.TrimLeft(line, " ")
		indent := line[:len(line)-len(rest)]
		fitted += wrap(indent, indent+"    ", strings.Split(rest, " "), "")
	}
	return fitted
}

// exampleWord matches a word of a shell command.
var exampleWord = lazyre.New(`(?:'[^']*'|"[^"]*"|[^\s'"])+`)

// fitExample breaks a shell command that is too wide, so that it can still be pasted. Its comment moves
// to the line above.
func fitExample(line string) (fitted string) {
	if len(line) <= helpWidth {
		return line + "\n"
	}
	command, comment, hasComment := strings.Cut(line, " # ")
	if hasComment {
		fitted = wrap("  # ", "  # ", strings.Fields(comment), "")
	}
	if words := exampleWord.FindAllString(command, -1); words != nil {
		fitted += wrap("  ", "      ", words, ` \`)
	}
	return fitted
}

// wrap fills lines with words. The first line starts with first, and the others with indent. Every
// line but the last ends with continuation.
func wrap(first, indent string, words []string, continuation string) (text string) {
	line, empty := first, true
	for _, word := range words {
		switch {
		case empty:
		case len(line)+1+len(word)+len(continuation) > helpWidth:
			text, line = text+strings.TrimRight(line, " ")+continuation+"\n", indent
		default:
			line += " "
		}
		line, empty = line+word, false
	}
	return text + strings.TrimRight(line, " ") + "\n"
}
