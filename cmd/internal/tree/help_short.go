package tree

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const (
	// maxExamples is the number of example lines in the short help.
	maxExamples = 5
	// manyCommands is the number of subcommands from which their list fills most of the short help.
	manyCommands = 20
)

// commonFlags returns the names of the flags in a command's short help, or "" if it shows all its flags.
func commonFlags(cmd *cobra.Command) string {
	const (
		transfer = "dry-run verbose include exclude bandwidth concurrency "
		filters  = "include exclude min-age max-age min-size max-size"
		ssh      = "hosts ip user identity ask-password accept-new "
		server   = "endpoint access-key secret-key provider region profile option ca-file "
	)
	switch strings.TrimPrefix(cmd.CommandPath(), "brigade ") {
	case "copy":
		return transfer + "checksum create-bucket all-buckets watch"
	case "sync":
		return transfer + "checksum max-delete trash watch yes"
	case "move":
		return transfer + "min-age prune-dirs watch yes"
	case "import":
		return transfer + "type set every restart"
	case "migrate":
		return "dry-run final watch users output verbose exclude bandwidth set yes"
	case "check":
		return "repair one-way checksum verify verbose include exclude all-buckets bandwidth"
	case "copyto", "moveto":
		return "dry-run verbose checksum update backup-dir content-type create-bucket bandwidth"
	case "rcat":
		return "expected-size allow-empty progress content-type create-bucket bandwidth memory"
	case "plan":
		return "prices rate verbose include exclude delete all-buckets set"
	case "ctl add":
		return "dry-run plan id every watch include exclude max-delete bandwidth set yes"
	case "ls":
		return "long dirs all-buckets " + filters
	case "lsf":
		return "recursive files-only dirs-only format " + filters
	case "size":
		return "all-buckets " + filters
	case "rm":
		return "recursive dry-run verbose yes " + filters
	case "remote add", "ctl remote add":
		return server + "replace"
	case "remote edit", "ctl remote edit":
		return server + "unset"
	case "node start":
		return "bind join data name label http config memory log-level"
	case "deploy", "ctl deploy":
		return ssh + "config upgrade stop remove"
	case "ctl start", "ctl stop", "ctl restart":
		return ssh + "data"
	}
	return ""
}

// shortHelp returns the help for -h, which fits in 50 lines.
func shortHelp(cmd *cobra.Command) string {
	purpose, _, _ := strings.Cut(cmp.Or(cmd.Long, cmd.Short), "\n\n")
	if strings.HasSuffix(purpose, ":") { // It introduces a list that the short help omits.
		purpose = cmd.Short + "."
	}
	examples, limit := strings.Split(cmd.Example, "\n"), maxExamples
	flags := visibleFlags(cmd.LocalFlags())
	title, usage := "Flags", cmd.UseLine()
	if names := commonFlags(cmd); names != "" {
		title, flags = "Common flags", namedFlags(cmd, names)
	}
	if cmd.HasAvailableSubCommands() {
		usage = cmd.CommandPath() + " [command] [flags]"
	}
	if len(cmd.Commands()) >= manyCommands {
		purpose, limit, flags = cmd.Short+".", 2, nil
	}

	var b strings.Builder
	b.WriteString(fitParagraph(purpose) + "\n" + wrap("Usage: ", "      ", strings.Fields(usage), ""))
	writeExamples(&b, strings.Join(examples[:min(len(examples), limit)], "\n"))
	writeCommands(&b, cmd)
	writeFlags(&b, title, flags)
	fmt.Fprintf(&b, "\nUse \"%s --help\" for all flags and details.\n", cmd.CommandPath())
	return b.String()
}

func namedFlags(cmd *cobra.Command, names string) (flags []*pflag.Flag) {
	for name := range strings.FieldsSeq(names) {
		flags = append(flags, cmd.Flag(name))
	}
	return flags
}
