package ctl

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"
	"github.com/mattn/go-runewidth"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

const (
	machineWidth    = 120 // columns of the node table, and of the lines below it
	maxNamesShown   = 3   // nodes or jobs that a cell or a line names
	maxProblemLines = 10  // unreachable stores, and warnings, that the list of all nodes shows
	warningsPerNode = 3   // warnings of one node in that list
)

// usageCells returns a node's CPU usage, memory and free disk space.
func usageCells(u *client.MachineUsage) (cpu, memory, disk string) {
	if u == nil {
		return "-", "-", "-"
	}
	disk = "-"
	if u.DiskTotalBytes > 0 {
		disk = display.Bytes(u.DiskFreeBytes)
	}
	return fmt.Sprintf("%.0f%%", u.CPUPercent), display.Bytes(u.MemoryBytes), disk
}

func seenCell(n client.Machine) string {
	switch {
	case n.State == client.Alive || n.State == client.Draining:
		return "now"
	case n.LastSeen.IsZero():
		return "-"
	}
	return ageText(n.LastSeen) + " ago"
}

// ageText formats the age of a time with one unit, as in "5m".
func ageText(at time.Time) string {
	switch age := max(0, time.Since(at)); {
	case age < time.Minute:
		return fmt.Sprintf("%ds", age/time.Second)
	case age < time.Hour:
		return fmt.Sprintf("%dm", age/time.Minute)
	case age < 48*time.Hour:
		return fmt.Sprintf("%dh", age/time.Hour)
	default:
		return fmt.Sprintf("%dd", age/(24*time.Hour))
	}
}

func activityOf(n client.Machine) client.MachineActivity {
	if n.Activity == nil {
		return client.MachineActivity{}
	}
	return *n.Activity
}

func jobsCell(n client.Machine) string { return cmp.Or(firstNames(activityOf(n).Jobs), "-") }

// firstNames lists the first few names, and counts the others.
func firstNames(names []string) string {
	list := display.EscapeControls(strings.Join(names[:min(len(names), maxNamesShown)], ", "))
	if len(names) > maxNamesShown {
		list += fmt.Sprintf(" +%d", len(names)-maxNamesShown)
	}
	return list
}

func sortedByName(nodes []client.Machine) []client.Machine {
	return slices.SortedStableFunc(slices.Values(nodes), func(a, b client.Machine) int { return cmp.Compare(a.Name, b.Name) })
}

// faultLines returns a section with the nodes that block jobs or cannot be reached, or "" if there are
// none.
func faultLines(nodes []client.Machine) string {
	var lines []string
	for _, n := range sortedByName(nodes) {
		name := display.EscapeControls(displayName(nodes, n))
		if jobs := n.BlockedJobs(); len(jobs) > 0 {
			lines = append(lines, wrapEntry(name+" blocks "+display.Plural(int64(len(jobs)), "job", "jobs")+": "+firstNames(jobs)))
		}
		if n.BlockedPorts != "" {
			lines = append(lines, wrapEntry(name+" cannot be reached at "+display.EscapeControls(n.BlockedPorts)+
				"; check its firewall and its advertised address"))
		}
	}
	return problemSection("needs attention", lines[:min(len(lines), maxProblemLines)], len(lines))
}

// unreachableLines returns a section with the stores that nodes cannot use, or "" if there are
// none. Nodes with the same problem share an entry.
func unreachableLines(nodes []client.Machine) string {
	var problems []string
	names, since := map[string][]string{}, map[string]time.Time{}
	for _, n := range sortedByName(nodes) {
		for _, u := range activityOf(n).Unreachable {
			problem := unreachableText(u)
			if names[problem] == nil {
				problems = append(problems, problem)
			}
			names[problem] = append(names[problem], displayName(nodes, n))
			if first := since[problem]; first.IsZero() || !u.Since.IsZero() && u.Since.Before(first) {
				since[problem] = u.Since
			}
		}
	}
	var lines []string
	for _, problem := range problems[:min(len(problems), maxProblemLines)] {
		who := firstNames(names[problem])
		if at := since[problem]; !at.IsZero() {
			who += ", for " + ageText(at)
		}
		lines = append(lines, wrapEntry(who+": "+problem))
	}
	return problemSection("unreachable stores", lines, len(problems))
}

func unreachableText(u client.UnreachableStore) string {
	what := cmp.Or(u.Side, "a store") + " of " + firstNames(u.Jobs)
	if u.Endpoint != "" {
		what += " at " + u.Endpoint
	}
	effect := "tasks are waiting"
	if u.LeftOut {
		effect = "gets no tasks"
	}
	return display.EscapeControls(fmt.Sprintf("%s (%s): %s", what, effect, u.Reason))
}

// noise matches counts of zero and internal identifiers in the details of a warning.
var noise = lazyre.New(`\b(\w+=0|(epoch|segments?)=\S+) `)

// warningLines returns a section with the newest warnings, one line each, or "" if there are none.
// For a terminal, it omits the details that noise matches.
func warningLines(nodes []client.Machine, terminal bool) string {
	type entry struct {
		node    client.Machine
		warning client.MachineWarning
	}
	var entries []entry
	total := 0
	for _, n := range nodes {
		warnings := activityOf(n).Warnings
		total += len(warnings)
		for _, w := range warnings[:min(len(warnings), warningsPerNode)] {
			if terminal {
				w.Details = strings.TrimSpace(noise.ReplaceAllString(w.Details+" ", ""))
			}
			entries = append(entries, entry{n, w})
		}
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return b.warning.At.Compare(a.warning.At) })
	var lines []string
	for _, e := range entries[:min(len(entries), maxProblemLines)] {
		line := "  " + display.EscapeControls(displayName(nodes, e.node)) + ", " + warningText(e.warning)
		lines = append(lines, snip(line))
	}
	return problemSection("recent warnings", lines, total)
}

// snip shortens a line to machineWidth columns. A character may take two.
func snip(line string) string {
	if text.StringWidthWithoutEscSequences(line) <= machineWidth {
		return line
	}
	return runewidth.Truncate(line, machineWidth, "…")
}

// allWarningLines returns a section with one node's warnings in full, or "" if there are none.
func allWarningLines(n client.Machine) string {
	var lines []string
	for _, w := range activityOf(n).Warnings {
		lines = append(lines, wrapEntry(warningText(w)))
	}
	return problemSection("recent warnings", lines, len(lines))
}

func warningText(w client.MachineWarning) string {
	line := ageText(w.At) + " ago"
	if w.Count > 1 {
		line += ", " + display.Plural(w.Count, "time", "times")
	}
	if w.Job != "" {
		line += ", job " + w.Job
	}
	line += ": " + w.Message
	if w.Details != "" {
		line += " (" + w.Details + ")"
	}
	return display.EscapeControls(line)
}

// wrapEntry indents an entry of a section, and wraps it with a deeper indentation.
func wrapEntry(entry string) string {
	lines := strings.Split(text.WrapSoft(entry, machineWidth-4), "\n")
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], " ")
	}
	return "  " + strings.Join(lines, "\n    ")
}

// problemSection returns a blank line, a title and the first entries out of total, or "" if there
// are none.
func problemSection(title string, entries []string, total int) string {
	if len(entries) == 0 {
		return ""
	}
	section := "\n\n" + title + ":\n" + strings.Join(entries, "\n")
	if total > len(entries) {
		section += fmt.Sprintf("\n  and %d more; brigade ctl status --ip NODE shows those of one node", total-len(entries))
	}
	return section
}
