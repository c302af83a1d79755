package tree_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/cmd/internal/tree"
)

// minSharers is the number of commands from which a flag is described among the shared flags.
const minSharers = 3

func writeCommands(t *testing.T, p *page) {
	all := documentedCommands(t)
	var index [][]string
	for _, cmd := range all[1:] {
		index = append(index, []string{link(cmd), p.text(cmd.Short)})
	}
	p.table(index, "Command", "Purpose")
	groups := sharedFlags(slices.DeleteFunc(slices.Clone(all), func(c *cobra.Command) bool { return original(c) != c }))
	for _, cmd := range all {
		p.heading(cmd.CommandPath())
		if original(cmd) != cmd {
			p.paragraph(p.text("Same as:") + " " + link(original(cmd)))
		} else {
			writeCommand(t, p, cmd, groups)
		}
	}
	p.heading(p.text("Shared flags"))
	for _, g := range groups {
		fmt.Fprintf(p, "### %s\n\n", p.text(g.title))
		writeFlags(p, g.flags)
	}
}

// original returns the top-level command that cmd repeats, or cmd itself.
func original(cmd *cobra.Command) *cobra.Command {
	for _, top := range cmd.Root().Commands() {
		if top.Use == cmd.Use && top.Long == cmd.Long {
			return top
		}
	}
	return cmd
}

func writeCommand(t *testing.T, p *page, cmd *cobra.Command, groups []flagGroup) {
	p.codeBlock(cmd.UseLine())
	for paragraph := range strings.SplitSeq(cmp.Or(cmd.Long, cmd.Short), "\n\n") {
		if !strings.HasPrefix(paragraph, exitCodesPrefix) {
			p.helpText(paragraph)
		} else if cmd.HasParent() {
			p.paragraph(fmt.Sprintf("[%s](exit-codes.md#%s)", p.text("Exit codes"), anchor(cmd.CommandPath())))
		}
	}
	p.codeBlock(strings.ReplaceAll(strings.TrimPrefix(cmd.Example, "  "), "\n  ", "\n"))

	own := flagsOf(cmd)
	var shared []string
	if cmd.CommandPath() == "brigade node start" {
		for _, option := range nodeOptions(t) {
			delete(own, option.Name)
		}
		shared = append(shared, fmt.Sprintf("[%s](node-configuration.md)", p.text("Node configuration")))
	}
	for _, g := range groups {
		if reference := g.take(p, own); reference != "" {
			shared = append(shared, reference)
		}
	}
	writeFlags(p, slices.SortedFunc(maps.Values(own), func(a, b *pflag.Flag) int { return cmp.Compare(a.Name, b.Name) }))
	if len(shared) > 0 {
		fmt.Fprintf(p, "%s %s\n\n", p.text("Shared flags:"), strings.Join(shared, ";\n"))
	}
}

// flagsOf returns the visible flags that a command defines, by name.
func flagsOf(cmd *cobra.Command) map[string]*pflag.Flag {
	flags := map[string]*pflag.Flag{}
	cmd.NonInheritedFlags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			flags[f.Name] = f
		}
	})
	return flags
}

// meaning returns a text that is equal for flags that the page describes in the same way.
func meaning(f *pflag.Flag) string {
	return strings.Join([]string{f.Name, f.Shorthand, f.Value.Type(), f.DefValue, f.Usage}, "\x00")
}

// flagGroup is a section of the shared flags.
type flagGroup struct {
	title string
	flags []*pflag.Flag
}

// sharedFlags groups the flags that several commands share under the headings of the help. If a name has
// several meanings, only the most frequent one is shared.
func sharedFlags(all []*cobra.Command) (groups []flagGroup) {
	counts, shared := map[string]int{}, map[string]*pflag.Flag{}
	for _, cmd := range all {
		for name, f := range flagsOf(cmd) {
			counts[meaning(f)]++
			if n := counts[meaning(f)]; n >= minSharers && (shared[name] == nil || n > counts[meaning(shared[name])]) {
				shared[name] = f
			}
		}
	}
	add := func(title string, names []string) {
		g := flagGroup{title: title}
		for _, name := range names {
			if f := shared[name]; f != nil {
				g.flags = append(g.flags, f)
				delete(shared, name)
			}
		}
		if len(g.flags) > 0 {
			groups = append(groups, g)
		}
	}
	for _, topic := range tree.Topics() {
		add(topic.Title, strings.Fields(topic.Flags))
	}
	add("Other flags", slices.Sorted(maps.Keys(shared)))
	return groups
}

// take removes the group's flags from those of a command. It returns a link to the group that says which
// of them the command has, or "" if it has none.
func (g flagGroup) take(p *page, own map[string]*pflag.Flag) string {
	var has, lacks []string
	for _, f := range g.flags {
		switch mine := own[f.Name]; {
		case mine == nil:
			lacks = append(lacks, "--"+f.Name)
		case meaning(mine) == meaning(f):
			has = append(has, "--"+f.Name)
			delete(own, f.Name)
		}
	}
	reference := fmt.Sprintf("[%s](#%s)", p.text(g.title), anchor(p.text(g.title)))
	switch {
	case len(has) == 0:
		return ""
	case len(lacks) == 0:
		return reference
	case len(lacks) < len(has):
		return fmt.Sprintf("%s (%s %s)", reference, p.text("except"), code(lacks...))
	}
	return fmt.Sprintf("%s (%s %s)", reference, p.text("only"), code(has...))
}

func writeFlags(p *page, flags []*pflag.Flag) {
	for _, f := range flags {
		argument, usage := pflag.UnquoteUsage(f)
		name, text := strings.TrimSpace("--"+f.Name+" "+argument), p.text(usage)
		if f.Shorthand != "" {
			name = "-" + f.Shorthand + ", " + name
		}
		if value := flagDefault(f); value != "" {
			text += fmt.Sprintf(" (%s %s)", p.text("default:"), value)
		}
		fmt.Fprintf(p, "* %s: %s\n", code(name), text)
	}
	if len(flags) > 0 {
		p.WriteString("\n")
	}
}
