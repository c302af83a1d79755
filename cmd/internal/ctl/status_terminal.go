package ctl

import (
	"cmp"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/render"
)

// healthWord returns the health of a job, or "-" if it is unknown or no longer of interest.
func healthWord(j *client.Job, s jobstatus.Status) string {
	if s.Phase == jobstatus.Canceled {
		return "-"
	}
	if j.Stale {
		return cmp.Or(string(s.Health), "-")
	}
	return cmp.Or(string(s.Health), "ok")
}

// terminalJobTable lists jobs with the totals of all their passes, followed by the causes of their
// problems and waits.
func terminalJobTable(list *client.JobList, paint painter) string {
	g := render.Table{
		Header: []string{"job", "phase", "health", "progress", "copied", "size", "started", "next run"},
		Right:  []int{5, 6}, Shrink: []int{1}, Width: machineWidth,
	}
	var notes []string
	for i := range list.Jobs {
		j := &list.Jobs[i]
		s := jobstatus.Summarize(j)
		all, copied, size, started, next := s.Total, "-", "-", "-", "-"
		if j.Type == "" && j.Pass > 0 {
			copied, size = humanize.Comma(all.Copied), display.Bytes(all.Bytes)
		}
		if all.StartedAt != nil {
			started = ageText(*all.StartedAt) + " ago"
		}
		if at := s.NextRun; at != nil {
			next = "in " + shortTime(max(0, time.Until(*at)))
		}
		g.Add(j.ID, string(s.Phase), paint.as(s.Tone, healthWord(j, s.Status)), progressCell(j), copied, size, started, next)
		switch {
		case j.Stale:
		case s.Cause != "":
			notes = append(notes, j.ID+": "+display.Printable(s.Cause))
		case len(j.Outages)+len(j.Failing) > 0, render.WaitText(j) != "", j.Settled, j.Watching() && j.Watch.Backlog > 0:
			notes = append(notes, waitReasons(list.Jobs[i:i+1])...)
		}
	}
	return strings.Join(append([]string{g.String()}, notes...), "\n")
}

// progressCell describes the latest pass, as in "12%, 1.4 MB/s, 6m left".
func progressCell(j *client.Job) string {
	text := settledText(j)
	moving := j.State == fsm.Running && !j.Stale
	if moving {
		text += ", " + rateNow(j)
	}
	if moving && j.ETASeconds != nil {
		text += ", " + remaining(j) + " left"
	}
	if j.Objects.Failed > 0 {
		text += ", " + humanize.Comma(j.Objects.Failed) + " failed"
	}
	return text
}
