package ctl

import (
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/render"
)

// stateWord returns the state of a job for a terminal.
func stateWord(j *client.Job) string {
	if j.Verdict == nil { // The node has release 0.6.0 or older.
		return string(j.State)
	}
	return string(jobstatus.StateOf(j))
}

// terminalJobTable lists jobs with the totals of all their passes, followed by the causes of their
// problems and waits.
func terminalJobTable(list *client.JobList, paint painter) string {
	g := render.Table{
		Header: []string{"job", "state", "progress", "copied", "size", "started", "next run"},
		Right:  []int{4, 5}, Shrink: []int{1}, Width: machineWidth,
	}
	var notes []string
	for i := range list.Jobs {
		j := &list.Jobs[i]
		all, copied, size, started, next := jobstatus.LifetimeOf(j), "-", "-", "-", "-"
		if j.Type == "" && j.Pass > 0 {
			copied, size = humanize.Comma(all.Copied), display.Bytes(all.Bytes)
		}
		if all.StartedAt != nil {
			started = ageText(*all.StartedAt) + " ago"
		}
		if at := jobstatus.NextRun(j); at != nil {
			next = "in " + shortTime(max(0, time.Until(*at)))
		}
		g.Add(j.ID, paint(stateWord(j)), progressCell(j), copied, size, started, next)
		switch cause := jobstatus.CauseOf(j); {
		case cause != "":
			notes = append(notes, j.ID+": "+display.Printable(cause))
		case len(j.Outages)+len(j.Failing) > 0, render.WaitText(j) != "", j.Settled, j.Watching() && j.Watch.Backlog > 0:
			notes = append(notes, waitReasons(list.Jobs[i:i+1])...)
		}
	}
	return strings.Join(append([]string{g.String()}, notes...), "\n")
}

// progressCell describes the latest pass, as in "12%, 1.4 MB/s, 6m left".
func progressCell(j *client.Job) string {
	text := settledText(j)
	if j.State == fsm.Running {
		text += ", " + rateNow(j)
	}
	if j.ETASeconds != nil && j.State == fsm.Running {
		text += ", " + remaining(j) + " left"
	}
	if j.Objects.Failed > 0 {
		text += ", " + humanize.Comma(j.Objects.Failed) + " failed"
	}
	return text
}

// withoutZeros removes the counts of zero from a list such as "3 copied, 0 failed".
func withoutZeros(list string) string {
	counts := strings.Split(strings.ReplaceAll(list, "; ", ", "), ", ")
	return strings.Join(slices.DeleteFunc(counts, func(c string) bool { return strings.HasPrefix(c, "0 ") }), ", ")
}
