package reference_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/cmd/internal/compat"
	"github.com/bucketbrigade/brigade/cmd/internal/nodecmd"
	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/node"
	"github.com/bucketbrigade/brigade/metrics"
)

// commands returns every command that help shows, each followed by its subcommands.
func commands(t *testing.T) (all []*cobra.Command) {
	var walk func(*cobra.Command)
	walk = func(cmd *cobra.Command) {
		all = append(all, cmd)
		for _, sub := range cmd.Commands() {
			if sub.IsAvailableCommand() {
				walk(sub)
			}
		}
	}
	walk(tree.New(treetest.NewBench(t).App))
	return all
}

// link returns a link to a command's section in the given file.
func link(file string, cmd *cobra.Command) string {
	return fmt.Sprintf("[`%s`](%s#%s)", cmd.CommandPath(), file, strings.ReplaceAll(cmd.CommandPath(), " ", "-"))
}

func writeCommands(t *testing.T, p *page) {
	all := commands(t)
	var index [][]string
	for _, cmd := range all[1:] {
		index = append(index, []string{link("", cmd), p.text(cmd.Short)})
	}
	p.table(index, "Command", "Purpose")
	for _, cmd := range all {
		p.heading(cmd.CommandPath())
		p.codeBlock(cmd.UseLine())
		p.helpText(cmp.Or(cmd.Long, cmd.Short))
		var rows [][]string
		cmd.NonInheritedFlags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				rows = append(rows, flagRow(p, f))
			}
		})
		p.table(rows, "Flag", "Default", "Description")
		if cmd.Example != "" {
			p.paragraph(p.text("Examples:"))
			p.codeBlock(strings.ReplaceAll(strings.TrimPrefix(cmd.Example, "  "), "\n  ", "\n"))
		}
	}
}

func flagRow(p *page, f *pflag.Flag) []string {
	argument, usage := pflag.UnquoteUsage(f)
	name := strings.TrimSpace("--" + f.Name + " " + argument)
	if f.Shorthand != "" {
		name = "-" + f.Shorthand + ", " + name
	}
	return []string{code(name), flagDefault(f), p.text(usage)}
}

// flagDefault omits zero values, as help does.
func flagDefault(f *pflag.Flag) string {
	if slices.Contains([]string{"false", "0", "0s", "[]"}, f.DefValue) {
		return ""
	}
	return code(f.DefValue)
}

// writeOtherTools lists the flags of rclone, aws-cli and mc by the way in which Brigade treats them.
func writeOtherTools(_ *testing.T, p *page) {
	rows := map[compat.Kind][][]string{}
	for _, f := range compat.Flags() {
		row := []string{code(strings.Fields(strings.ReplaceAll(f.Names, "=", ""))...), f.Tools.String()}
		if f.Kind == compat.Works {
			row = append(row, code(f.Equivalent))
		}
		rows[f.Kind] = append(rows[f.Kind], append(row, p.text(f.Text)))
	}
	p.heading(p.text("Flags that work"))
	p.table(rows[compat.Works], "Flag", "Tool", "Equivalent", "Warning")
	p.heading(p.text("Flags without effect"))
	p.table(rows[compat.Harmless], "Flag", "Tool", "Reason")
	p.heading(p.text("Rejected flags"))
	p.table(rows[compat.Rejected], "Flag", "Tool", "Reason and remedy")
}

func yesIf(p *page, yes bool) string {
	if yes {
		return p.text("yes")
	}
	return ""
}

func writeJobKeys(_ *testing.T, p *page) {
	var rows [][]string
	for _, h := range conf.KeyHelps() {
		rows = append(rows, []string{
			code(h.Key), p.text(h.Type) + code(conf.Words(h.Key)...), code(h.Default) + p.text(h.Unset),
			code(h.Example), yesIf(p, conf.IsLive(h.Key)), p.text(h.Help),
		})
	}
	p.table(rows, "Key", "Type", "Default", "Example", "Live", "Description")
}

// writeNodeConfiguration asks the command itself which keys it has and which of them it reloads.
func writeNodeConfiguration(t *testing.T, p *page) {
	b := treetest.NewBench(t)
	var config struct{ Values []node.ConfigValue }
	if exit := tree.Run(t.Context(), b.App, []string{"node", "start", "--print-config", "--json"}); exit != exitcode.OK {
		t.Fatalf("node start --print-config exited with %d: %s", exit, b.Stderr.String())
	}
	if err := json.Unmarshal(b.Stdout.Bytes(), &config); err != nil {
		t.Fatal(err)
	}
	flags := nodecmd.NewStart(b.App).Flags()
	var rows [][]string
	for _, v := range config.Values {
		f := flags.Lookup(v.Name)
		_, usage := pflag.UnquoteUsage(f)
		rows = append(rows, []string{code(v.Name), code(v.Variable), flagDefault(f), yesIf(p, v.Live), p.text(usage)})
	}
	p.table(rows, "Key and flag", "Environment variable", "Default", "Live", "Description")
}

func writeClusterSettings(_ *testing.T, p *page) {
	var rows [][]string
	for _, h := range settings.Helps() {
		fallback := code(h.Default)
		if strings.Contains(h.Default, " ") { // A description, not a value.
			fallback = p.text(h.Default)
		}
		rows = append(rows, []string{code(h.Name), fallback, p.text(h.Meaning), p.text(h.Allowed)})
	}
	p.table(rows, "Setting", "Default", "Description", "Allowed values")
}

// writeExitCodes lists the codes, and then repeats what the help of each command says about them.
func writeExitCodes(t *testing.T, p *page) {
	var rows [][]string
	for _, h := range exitcode.Helps() {
		rows = append(rows, []string{strconv.Itoa(h.Code), p.text(h.Meaning), p.text(h.Remedy)})
	}
	p.table(rows, "Code", "Meaning", "What to do")
	for _, cmd := range commands(t)[1:] {
		for paragraph := range strings.SplitSeq(cmd.Long, "\n\n") {
			if strings.HasPrefix(paragraph, "Exit code") {
				p.heading(link("commands.md", cmd))
				p.helpText(paragraph)
			}
		}
	}
}

func writeMetrics(_ *testing.T, p *page) {
	var rows [][]string
	for _, f := range metrics.Families() {
		rows = append(rows, []string{code(f.Name), code(f.Labels...), string(f.Type), p.text(f.Help)})
	}
	p.table(rows, "Metric", "Labels", "Type", "Description")
}
