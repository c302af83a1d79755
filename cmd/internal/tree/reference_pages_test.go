package tree_test

import (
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
	"github.com/bucketbrigade/brigade/internal/node/metrics"
)

// documentedCommands returns every command that help shows, each followed by its subcommands.
func documentedCommands(t *testing.T) (all []*cobra.Command) {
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

// link returns a link to a command's section.
func link(cmd *cobra.Command) string {
	return fmt.Sprintf("[`%s`](#%s)", cmd.CommandPath(), anchor(cmd.CommandPath()))
}

// anchor returns the anchor of a heading.
func anchor(title string) string {
	return strings.NewReplacer(" ", "-", ",", "", "、", "").Replace(strings.ToLower(title))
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

// nodeOptions asks "node start" itself which keys it has and which of them it reloads.
func nodeOptions(t *testing.T) []node.ConfigValue {
	b := treetest.NewBench(t)
	var config struct{ Values []node.ConfigValue }
	if exit := tree.Run(t.Context(), b.App, []string{"node", "start", "--print-config", "--json"}); exit != exitcode.OK {
		t.Fatalf("node start --print-config exited with %d: %s", exit, b.Stderr.String())
	}
	if err := json.Unmarshal(b.Stdout.Bytes(), &config); err != nil {
		t.Fatal(err)
	}
	return config.Values
}

func writeNodeConfiguration(t *testing.T, p *page) {
	flags := nodecmd.NewStart(treetest.NewBench(t).App).Flags()
	var rows [][]string
	for _, v := range nodeOptions(t) {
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

// exitCodesPrefix starts the paragraph of a command's help that is about its exit codes.
const exitCodesPrefix = "Exit code"

// writeExitCodes lists the codes, and then what the help of each command says about them.
func writeExitCodes(t *testing.T, p *page) {
	var rows [][]string
	for _, h := range exitcode.Helps() {
		rows = append(rows, []string{strconv.Itoa(h.Code), p.text(h.Meaning), p.text(h.Remedy)})
	}
	p.table(rows, "Code", "Meaning", "What to do")
	for _, cmd := range documentedCommands(t)[1:] {
		for paragraph := range strings.SplitSeq(cmd.Long, "\n\n") {
			if strings.HasPrefix(paragraph, exitCodesPrefix) && original(cmd) == cmd {
				p.heading(cmd.CommandPath())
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
