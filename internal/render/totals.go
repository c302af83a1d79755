package render

import (
	"cmp"
	"fmt"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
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

// RateText describes a job's rate. It omits the byte rate of a job that neither sends nor reads data.
func RateText(j *client.Job) string {
	objects := humanize.CommafWithDigits(j.Rate.ObjectsPerSecond, 1) + " objects/s"
	if j.Type != "" && j.Rate.ReadBytesPerSecond < 1 {
		return objects
	}
	return SpeedText(j.Rate.BytesPerSecond, j.Rate.ReadBytesPerSecond) + ", " + objects
}

// OutcomeLines lists a job's object counts by outcome on two lines, in the terms of the job's type.
func OutcomeLines(j *client.Job) (first, second string) {
	o, n := j.Objects, humanize.Comma
	switch j.Type {
	case fsm.TypeVerify:
		missing, differ := j.FailedBy[audit.ClassMissing], j.FailedBy[audit.ClassDiffers]
		first = fmt.Sprintf("%s matching, %s missing, %s different, %s filtered", n(o.Skipped), n(missing), n(differ), n(o.Filtered))
		second = fmt.Sprintf("%s vanished, %s not verified; %s only at the destination", n(o.Vanished), n(max(o.Failed-missing-differ, 0)), n(o.Extra))
		return first, second
	case fsm.TypeList:
		return fmt.Sprintf("%s listed, %s filtered", n(o.Skipped), n(o.Filtered)), n(o.Failed) + " failed"
	}
	first = fmt.Sprintf("%s copied, %s skipped, %s filtered, %s vanished", n(o.Copied), n(o.Skipped), n(o.Filtered), n(o.Vanished))
	return first, fmt.Sprintf("%s changed, %s failed", n(o.Changed), n(o.Failed))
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
