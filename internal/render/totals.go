package render

import (
	"cmp"
	"fmt"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/tally"
)

// BytesText describes the bytes that a pass has processed, in the terms of the job's type.
func BytesText(j *client.Job) string {
	switch j.Type {
	case fsm.TypeVerify:
		return display.Bytes(j.Bytes.Skipped) + " matching"
	case fsm.TypeList:
		return display.Bytes(j.Bytes.Skipped) + " listed"
	}
	return display.Bytes(j.Bytes.Arrived()) + " transferred" + wastedText(j)
}

// wastedText returns a suffix with the bytes that were sent in vain, or "" if there are none.
func wastedText(j *client.Job) string {
	// Until the pass has ended, Moved may include parts of objects that will still arrive.
	ended := j.State == fsm.Succeeded || j.State == fsm.Failed || j.State == fsm.Waiting
	if more := j.Bytes.Moved - j.Bytes.Arrived(); more > 0 && ended {
		return ", and " + display.Bytes(more) + " more in failed or repeated attempts"
	}
	return ""
}

// Sizes describes the total size of a pass, and the bytes that it has processed. guessed marks the
// total as an estimate.
func (p *Printer) Sizes(j *client.Job, total int64, guessed bool) string {
	processed := max(j.Bytes.Arrived(), j.Bytes.Moved)
	if j.Type != "" {
		processed = j.Bytes.Skipped
	}
	return p.join(figure{total > 0, TotalText(total, guessed) + " found"}, figure{processed > 0, BytesText(j)})
}

// Rate describes a job's rate. It omits the byte rate of a job that neither sends nor reads data.
func (p *Printer) Rate(j *client.Job) string {
	r := j.Rate
	objects := figure{r.ObjectsPerSecond >= 0.1, humanize.CommafWithDigits(r.ObjectsPerSecond, 1) + " objects/s"}
	if j.Type != "" && r.ReadBytesPerSecond < 1 {
		return p.join(objects)
	}
	speed := figure{max(r.BytesPerSecond, r.ReadBytesPerSecond) >= 1, SpeedText(r.BytesPerSecond, r.ReadBytesPerSecond)}
	return p.join(speed, objects)
}

// Tasks describes the tasks of a pass.
func (p *Printer) Tasks(t client.Tasks) string {
	count := func(n int64, what string) figure { return figure{n > 0, fmt.Sprintf("%d %s", n, what)} }
	return p.join(count(t.Running, "running"), count(t.Pending, "pending"), count(t.Done, "finished"), count(t.Failed, "abandoned"))
}

// OutcomeCounts returns the outcomes of a pass that have objects, and the objects that a verify job has
// found only at the destination.
func OutcomeCounts(j *client.Job) (counts []Count) {
	for _, o := range jobstatus.Summarize(j).Outcomes.NonZero() {
		counts = append(counts, Count{o.Objects, string(o.Kind)})
	}
	if j.Type == fsm.TypeVerify && j.Objects.Extra > 0 {
		counts = append(counts, Count{j.Objects.Extra, "only at the destination"})
	}
	return counts
}

// OutcomeLines lists a job's outcomes on two lines. Scripts rely on their order, and on the zeros.
func OutcomeLines(j *client.Job) (first, second string) {
	all := jobstatus.Summarize(j).Outcomes
	list := func(kinds ...tally.Outcome) string {
		var counts []Count
		for _, kind := range kinds {
			counts = append(counts, Count{all.Objects(kind), string(kind)})
		}
		return new(Printer).Counts(counts...)
	}
	switch j.Type {
	case fsm.TypeVerify:
		second = fmt.Sprintf("%s, %s not verified; %s only at the destination",
			list(tally.Vanished), humanize.Comma(all.Objects(tally.Failed)), humanize.Comma(j.Objects.Extra))
		return list(tally.Matching, tally.Missing, tally.Different, tally.Filtered), second
	case fsm.TypeList:
		return list(tally.Listed, tally.Filtered), list(tally.Failed)
	}
	return list(tally.Copied, tally.Skipped, tally.Filtered, tally.Vanished), list(tally.Changed, tally.Failed)
}

// BriefOutcomes is like OutcomeLines, but has only the most important counts.
func BriefOutcomes(j *client.Job) string {
	o, n := j.Objects, humanize.Comma
	switch j.Type {
	case fsm.TypeVerify:
		return fmt.Sprintf("%s matching, %s not matching", n(o.Skipped), n(o.Failed+o.Extra))
	case fsm.TypeList:
		return fmt.Sprintf("%s listed, %s failed", n(o.Skipped), n(o.Failed))
	}
	return fmt.Sprintf("%s copied, %s failed", n(o.Copied), n(o.Failed))
}

// rateLine describes the bytes of the pass, and the duration and rate of the run.
func (r *Report) rateLine() string {
	span, took := cmp.Or(r.Span, "this run"), "took"
	if r.Job.State == fsm.Running || r.Span != "" && r.Job.State == fsm.Paused {
		took = "has taken"
	}
	duration := fmt.Sprintf("%s %s %s: ", span, took, display.RoundDuration(r.Run.Elapsed))
	objects := humanize.CommafWithDigits(r.Run.ObjectsPerSecond(), 1) + " objects/s"
	if r.Type != fsm.TypeCopy {
		return duration + objects
	}
	text := display.Bytes(r.Job.Bytes.Arrived()) + " transferred"
	if earlier := r.Job.Bytes.Arrived() - r.Run.Bytes; earlier > 0 {
		text += " (" + display.Bytes(earlier) + " in earlier runs)"
	}
	text += wastedText(&r.Job) + "; " + duration + display.Bytes(int64(r.Run.BytesPerSecond())) + "/s, " + objects
	if n := r.Job.Objects.Recovered; n > 0 {
		text += "; " + display.Plural(n, "of the copied objects was", "of the copied objects were") + " written by an interrupted run"
	}
	return text
}
