package render

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// WatchText summarizes a watch in one line, such as "applying changes; 12 keys pending, lag 1.4s".
// The words "in sync" appear only if w.InSync is set.
func WatchText(w *client.Watch) string {
	text := watchStateText(w)
	if w.Backlog > 0 {
		text += "; " + BacklogText(w)
	}
	return text
}

func watchStateText(w *client.Watch) string {
	if w.InSync {
		return "in sync"
	}
	switch w.State {
	case client.WatchConnecting:
		return "subscribing to the source's events"
	case client.WatchCatchingUp:
		return "catching up with a full pass"
	case client.WatchApplying:
		if w.Backlog == 0 {
			return "following changes, but not proven to be equal"
		}
		return "applying changes"
	case client.WatchDown:
		return "the subscription is down and is being retried"
	case client.WatchPolling:
		if w.Incomplete {
			return "following incomplete events, and repeating full passes"
		}
		return "repeating full passes instead of following events"
	case client.WatchPaused:
		return "not applying changes until the job resumes"
	case client.WatchEnded:
		return "no longer following changes"
	}
	return display.Printable(w.State) // a state reported by a newer node
}

// BacklogText describes the pending changes, such as "12 keys pending (2 failing), lag 1.4s".
func BacklogText(w *client.Watch) string {
	var stuck []string
	if w.Failing > 0 {
		stuck = append(stuck, humanize.Comma(w.Failing)+" failing")
	}
	if w.Held > 0 {
		stuck = append(stuck, humanize.Comma(w.Held)+" held")
	}
	text := display.Plural(w.Backlog, "key", "keys") + " pending"
	if len(stuck) > 0 {
		text += " (" + strings.Join(stuck, ", ") + ")"
	}
	text += ", lag " + display.RoundDuration(w.Lag()).String()
	if w.SlowestKey != "" && len(stuck) == 0 { // Failing and held keys are described separately.
		text += fmt.Sprintf(", oldest %q", w.SlowestKey)
	}
	return text
}

// WatchRows returns the detailed status of a watch, or nil if w is nil. Each row is a label and a
// text, and an empty label continues the previous row. The argument id names the job in suggested
// ctl commands, and is "" for a local copy.
func (p *Printer) WatchRows(w *client.Watch, id string) (rows [][2]string) {
	if w == nil {
		return nil
	}
	add := func(label string, lines ...string) {
		for _, line := range lines {
			rows = append(rows, [2]string{label, line})
			label = ""
		}
	}
	if !p.Brief || !w.InSync { // A terminal shows that as the phase.
		add("watch", watchStateText(w))
	}
	if w.State != client.WatchEnded {
		add("events", append([]string{display.Printable(w.Source)}, FeedAdvice(w)...)...)
		if !p.Brief || w.Backlog > 0 {
			add("backlog", BacklogText(w))
		}
	}
	add("problem", WatchProblems(w, id)...)
	if w.Gap != nil && w.Stage() != client.CutoverComparing {
		add("gap", GapText(w))
	}
	if last := w.LastFullPass; last != nil {
		add("full pass", fmt.Sprintf("last succeeded at %s, took %v and copied %s", last.FinishedAt.Format(time.RFC3339),
			display.RoundDuration(last.FinishedAt.Sub(last.StartedAt)), display.Plural(last.Copied, "object", "objects")))
	}
	add("changes", p.Changes(w))
	if w.Cutover != nil {
		add("cutover", CutoverText(w.Cutover))
	}
	return rows
}

// FeedAdvice returns the lines of the subscription's error, or of its advice on what to configure.
func FeedAdvice(w *client.Watch) (lines []string) {
	for line := range strings.Lines(w.Detail) {
		lines = append(lines, display.EscapeControls(strings.TrimRight(line, "\r\n")))
	}
	return lines
}

// WatchProblems returns lines that say why changes are not being applied, and what to do about it.
// The argument id is as for WatchRows.
func WatchProblems(w *client.Watch, id string) (lines []string) {
	if w.Problem != "" {
		lines = append(lines, display.Printable(w.Problem))
	}
	if w.Failing > 0 {
		lines = append(lines, display.Plural(w.Failing, "key is", "keys are")+
			" failing and will be retried; fix the cause, or exclude such keys from the job")
	}
	if w.Held > 0 {
		remedy := "run the command again with a higher --max-delete"
		if id != "" {
			remedy = "raise delete.max or delete.max_share with: " + cmdline.New("ctl edit", id).String()
		}
		lines = append(lines, display.Plural(w.Held, "deletion is", "deletions are")+
			" held by a delete limit; if the source is correct, "+remedy)
	}
	return lines
}

// GapText describes the gap of a watch, which must have one.
func GapText(w *client.Watch) string {
	gap := w.Gap
	since := "changes since " + gap.Since.Format(time.RFC3339) + " may be missing"
	if w.LastFullPass == nil {
		since = "no full pass has succeeded yet"
	}
	switch {
	case gap.Failures > 0:
		return since + "; " + display.Plural(int64(gap.Failures), "attempt", "attempts") + " at a full pass failed"
	case w.LastFullPass == nil:
		return since
	case w.State == client.WatchPolling || w.State == client.WatchDown:
		return since + " until the next full pass"
	}
	return fmt.Sprintf("%s until pass %d succeeds: %s", since, gap.Pass, display.Printable(gap.Reason))
}

// DeletedText formats the deletions of a job, which are either at its destination or at its source.
func DeletedText(atDestination, atSource int64) string {
	if atSource > 0 {
		return humanize.Comma(atSource) + " deleted from the source"
	}
	return humanize.Comma(atDestination) + " deleted"
}

// ChangesText formats the counts of the changes that a watch has received and applied.
func ChangesText(w *client.Watch) string { return new(Printer).Changes(w) }

// Changes is like ChangesText, but omits counts of zero if Brief is set.
func (p *Printer) Changes(w *client.Watch) string {
	n, o := humanize.Comma, w.Objects
	figures := []figure{
		{w.Received > 0, n(w.Received) + " received"},
		{o.Copied > 0, n(o.Copied) + " copied (" + display.Bytes(w.Bytes.Copied) + ")"},
		{o.Deleted+o.Moved > 0, DeletedText(o.Deleted, o.Moved)},
	}
	if o.Failed > 0 {
		figures = append(figures, figure{true, display.Plural(o.Failed, "failed attempt", "failed attempts")})
	}
	text := cmp.Or(p.join(figures...), "none received")
	if w.Dropped > 0 {
		text += "; " + display.Plural(w.Dropped, "unusable event", "unusable events") + " dropped"
	}
	return text
}

// CutoverText describes the stage of a cutover.
func CutoverText(c *client.Cutover) string {
	switch c.Stage {
	case client.CutoverPreparing:
		return "preparing to switch through a gate; applications still use the source"
	case client.CutoverDraining:
		return "draining the last changes; do not switch yet"
	case client.CutoverReady:
		if c.GateAttempt != "" {
			return "the gate is being switched; if that command has ended, run it again"
		}
		if c.Withdrawn {
			return "no longer proven; do not switch unless applications use the destination already"
		}
		return "ready; it is safe to switch to the destination"
	case client.CutoverComparing:
		if c.SwitchedAt == nil {
			return "comparing both sides; do not switch yet"
		}
		if c.Strict {
			return "switched; checking for late changes"
		}
		return "switched; the final comparison has not finished"
	}
	return display.Printable(c.Stage)
}

// JobStateText is like StateText, but says what a watching job does between passes.
func JobStateText(j *client.Job) string {
	text := StateText(j.State, j.Reason)
	switch {
	case j.Repair != nil && j.Repair.Complete:
		return text + " (repaired since by job " + j.Repair.Job + ")"
	case j.Repair != nil:
		return text + " (partly repaired since by job " + j.Repair.Job + ")"
	case !j.Watching():
	case j.State == fsm.Failed:
		return text + " (only the last pass; the job will try again)"
	case j.State != fsm.Waiting || j.Reason != "":
	case j.Watch.Stage() == client.CutoverReady:
		return text + " for the switch"
	case j.Watch.Gap != nil:
		return text + " for the next pass"
	default:
		return text + " for changes"
	}
	return text
}

// VerdictLines explains the reasons for a job's negative verdict that its state and its watch do not show,
// each with its remedy.
func VerdictLines(j *client.Job) (lines []string) {
	if j.Repair != nil && j.Repair.Complete {
		return nil
	}
	for _, d := range doubt.Unshown(j) {
		lines = append(lines, DoubtText(&d))
	}
	return lines
}

// DoubtText returns a reason for a negative verdict, followed by its remedy.
func DoubtText(d *client.Doubt) string { return display.Printable(d.Text + "; " + d.Remedy) }

// PauseText returns the expected length of a migration's pause.
func PauseText(f *client.Final) string {
	if f.PauseSeconds < 10 { // Fixed waits dominate, and depend on whether anything changes.
		return "expect writes to be stopped for a few seconds"
	}
	return "expect writes to be stopped for about " + (time.Duration(f.PauseSeconds) * time.Second).String()
}

// DeniedText returns the warning about an element of client.Final.Denied.
func DeniedText(denied string) string {
	return "allow this before you stop writes, or the migration may not finish: " + display.Printable(denied)
}

// RemedyText returns a remedy with each command on a line of its own. It adds flags to the commands.
func RemedyText(r *client.Remedy, flags ...string) string {
	text, lead := display.Printable(r.Text), ", run this command:\n  "
	for _, command := range r.Commands {
		if len(flags) > 0 {
			command = cmdline.AddFlags(command, flags...)
		}
		text, lead = text+lead+display.Printable(command), "\nthen run this command:\n  "
	}
	return text
}

// OtherWritersText names the other jobs that write to a job's destination. It is "" if there are none.
func OtherWritersText(j *client.Job) string {
	if len(j.OtherWriters) == 0 {
		return ""
	}
	return "other jobs write to this destination: " + display.Printable(strings.Join(j.OtherWriters, ", "))
}
