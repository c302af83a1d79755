package ctl

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/render"
)

// staleNote is the warning on output from a node that has no leader. Scripts may search for it.
const staleNote = "no leader is available, so this may be out of date"

// remedyAfter returns a separator and the remedy for a missing leader, or "" if the node gave none.
func remedyAfter(separator string, f client.Freshness) string {
	if f.Halt == nil {
		return ""
	}
	return separator + display.EscapeControls(f.Halt.Remedy)
}

// warnIfNoLeader prints a warning if the output comes from a node that has no leader.
func (a *app) warnIfNoLeader(f client.Freshness) {
	if f.Stale {
		fmt.Fprintln(a.Err, "warning: "+staleNote+remedyAfter("; ", f))
	}
}

// markHalted adds the warning about a missing leader to a view. A terminal gets it first, because a
// watch cuts off the lines that do not fit on the screen.
func markHalted(v *statusView, f client.Freshness, terminal bool) {
	v.line += " (" + staleNote + ")" + remedyAfter("; ", f)
	alternative := ""
	if f.Halt != nil && f.Halt.NamesNodesToStart() {
		alternative = "; after a permanent loss, see brigade raft recover --help"
	}
	if terminal {
		v.text = "halted: " + staleNote + remedyAfter("\nto continue: ", f) + alternative + "\n\n" + v.text
	} else {
		v.text += "\n" + staleNote + remedyAfter("\n", f) + alternative
	}
}

// unavailableText is shown by a watch in place of a status that the node could not provide.
func unavailableText(err error) string {
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Halt != nil {
		return "halted: no leader is available" + remedyAfter("\nto continue: ", client.Freshness{Halt: p.Halt})
	}
	return "waiting for the node to respond: " + display.OneLine(err.Error())
}

// haltedJobText is the terminal's form of jobText without a leader. It shows what the job has done,
// but no rates or forecasts, and no advice, since every change needs a leader.
func haltedJobText(j *client.Job) string {
	var lines []string
	row := func(name, value string) {
		if value != "" {
			lines = append(lines, fmt.Sprintf("%-10s %s", name, value))
		}
	}
	summary := jobstatus.Summarize(j)
	row("job", j.ID)
	row("parent", j.Parent)
	row("phase", string(summary.Phase))
	row("health", healthWord(j, summary.Status))
	if j.Pass == 0 {
		row("pass", "not started")
	} else {
		row("pass", passText(j))
	}
	row("objects", render.NonZero(render.OutcomeCounts(j)...))
	if all := summary.Total; all.Copied > 0 {
		row("total", humanize.Comma(all.Copied)+" copied ("+display.Bytes(all.Bytes)+")")
	}
	if j.StartedAt != nil {
		row("started", j.StartedAt.Format(time.RFC3339))
	}
	if j.FinishedAt != nil {
		row("finished", j.FinishedAt.Format(time.RFC3339))
	}
	return strings.Join(lines, "\n")
}

// haltedMachineTable is the terminal's form of machineTable without a leader. It omits the load, which
// has ended, and the roles and the failure tolerance, which may come from an outdated configuration.
func haltedMachineTable(nodes []client.Machine, paint painter) string {
	g := render.Table{
		Header: []string{"node", "address", "state", "version", "cpu", "memory", "free disk", "seen"},
		Right:  []int{5, 6, 7}, Shrink: []int{2, 3, 4}, Wrap: []int{3}, Width: machineWidth,
	}
	for _, n := range sortedByName(nodes) {
		cpu, memory, disk := usageCells(n.Usage)
		g.Add(display.Printable(displayName(nodes, n)), display.Printable(n.Address),
			paint.as(colorState(n), machineState(n)), display.Printable(n.Version), cpu, memory, disk, seenCell(n))
	}
	return g.String()
}
