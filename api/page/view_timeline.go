package page

import (
	"net/http"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/notify"
)

// recentEvents is the number of events that a timeline shows until the user expands it.
const recentEvents = 8

// timeline is the data for the timeline on a job's page. Its lists have the newest event first.
type timeline struct {
	Recent, Earlier []timelineRow
	Omitted         int // recorded events that the API has left out
}

// timelineRow is an event in words.
type timelineRow struct {
	client.TimelineEvent
	Title  phrase
	Tone   string
	Causes []phrase // of an alert
}

// Lasted returns the duration of the pass that the event ends.
func (r timelineRow) Lasted() time.Duration { return time.Duration(r.Seconds * float64(time.Second)) }

// QuotesUser reports whether a user has typed the event's reason, which must then stay as it is.
func (r timelineRow) QuotesUser() bool {
	return r.Kind == client.TimelinePaused || r.Kind == client.TimelineCanceled
}

// HasRestart reports whether the job is known to have been restarted from scratch. t may be nil.
func (t *timeline) HasRestart() bool {
	isRestart := func(r timelineRow) bool { return r.Kind == client.TimelineRestarted }
	return t != nil && slices.ContainsFunc(slices.Concat(t.Recent, t.Earlier), isRestart)
}

// readTimeline returns nil if a job has no timeline of its own, or if the leader runs a release that
// serves none.
func readTimeline(p *Page, r *http.Request, who *visitor, j *client.Job) *timeline {
	var d client.Timeline
	if j.Parent != "" || p.get(r, who, jobPath(j.ID)+"/timeline", &d) != nil {
		return nil
	}
	return newTimeline(&d)
}

func newTimeline(d *client.Timeline) *timeline {
	var rows []timelineRow
	for _, e := range slices.Backward(d.Events) {
		row := timelineRow{TimelineEvent: e}
		row.Title, row.Tone = describeEvent(e)
		for _, kind := range e.Alerts {
			row.Causes = append(row.Causes, describeAlert(kind))
		}
		rows = append(rows, row)
	}
	shown := min(len(rows), recentEvents)
	return &timeline{Recent: rows[:shown], Earlier: rows[shown:], Omitted: d.Omitted}
}

// describeEvent returns the title of an event, and the tone of its symbol.
func describeEvent(e client.TimelineEvent) (title phrase, tone string) {
	if e.Node != "" {
		return describeNodeEvent(e.Kind, abbreviate(e.Node))
	}
	switch e.Kind {
	case client.TimelineSubmitted:
		return say("Job submitted"), jobstatus.ToneIdle
	case client.TimelineEdited:
		return say("Job edited"), jobstatus.ToneIdle
	case client.TimelinePaused:
		return say("Job paused"), jobstatus.TonePaused
	case client.TimelinePausedItself:
		return say("Job paused itself"), jobstatus.TonePaused
	case client.TimelineWindowClosed:
		return say("Time window closed"), jobstatus.TonePaused
	case client.TimelineResumed:
		return say("Job resumed"), jobstatus.ToneRunning
	case client.TimelineRetried:
		return say("Retry requested"), jobstatus.ToneRunning
	case client.TimelineRestarted:
		return say("Job restarted from scratch"), jobstatus.ToneRunning
	case client.TimelineCanceled:
		return say("Job canceled"), jobstatus.ToneIdle
	case client.TimelinePassRequested:
		return say("Pass requested"), jobstatus.ToneIdle
	case client.TimelineDeletionsApproved:
		return say("Deletions approved"), jobstatus.ToneIdle
	case client.TimelineWritesStopped:
		return say("Writes stopped for the cutover"), jobstatus.ToneIdle
	case client.TimelineSwitched:
		return say("Applications switched"), jobstatus.ToneIdle
	case client.TimelineCutoverAborted:
		return say("Cutover aborted"), jobstatus.ToneIdle
	case client.TimelineCutOver:
		return say("Cutover ended"), jobstatus.ToneIdle
	case client.TimelinePassStarted:
		return say("Pass %d started", e.Pass), jobstatus.ToneRunning
	case client.TimelinePassSucceeded: // A check mark is reserved for a positive verdict.
		return say("Pass %d succeeded", e.Pass), jobstatus.ToneIdle
	case client.TimelinePassFailed:
		return say("Pass %d failed", e.Pass), jobstatus.ToneFailed
	case client.TimelinePassRepeated:
		return say("Pass %d is repeated", e.Pass), jobstatus.ToneIdle
	case client.TimelinePassEnded:
		if e.Pass == 0 {
			return say("A pass ended"), jobstatus.ToneIdle
		}
		return say("Pass %d ended", e.Pass), jobstatus.ToneIdle
	case client.TimelineAlert:
		return say("Alert raised"), jobstatus.ToneHeld
	case client.TimelineRecovered:
		return say("Alert cleared"), jobstatus.ToneIdle
	}
	return phrase{text: e.Kind}, jobstatus.ToneIdle // A newer leader may have other kinds.
}

func describeNodeEvent(kind, node string) (title phrase, tone string) {
	switch kind {
	case client.TimelineNodeJoined:
		return say("Node %s joined", node), jobstatus.ToneIdle
	case client.TimelineNodeStopped:
		return say("Node %s stopped", node), jobstatus.ToneIdle
	case client.TimelineNodeDown:
		return say("Node %s was reported as down", node), jobstatus.ToneHeld
	case client.TimelineNodeBack:
		return say("Node %s came back", node), jobstatus.ToneIdle
	case client.TimelineNodeLeaving:
		return say("Node %s was asked to leave", node), jobstatus.ToneIdle
	case client.TimelineNodeLeft:
		return say("Node %s left", node), jobstatus.ToneIdle
	case client.TimelineNodeDrained:
		return say("Node %s began to drain", node), jobstatus.ToneIdle
	case client.TimelineNodeUndrained:
		return say("Node %s accepted tasks again", node), jobstatus.ToneIdle
	}
	return phrase{text: node + ": " + kind}, jobstatus.ToneIdle
}

// describeAlert returns the cause that a kind of notification stands for.
func describeAlert(kind string) phrase {
	switch notify.Kind(kind) {
	case notify.JobFailed:
		return say("the job failed")
	case notify.JobPaused:
		return say("the job paused itself")
	case notify.JobStalled:
		return say("the job made no progress")
	case notify.JobLagging:
		return say("changes exceeded the maximum lag")
	case notify.JobOverdue:
		return say("a pass was overdue")
	case notify.Mismatch:
		return say("the source and the destination differed")
	case notify.ErrorShare:
		return say("many objects failed")
	case notify.CredentialRefused:
		return say("a store rejected the credentials")
	}
	return phrase{text: kind}
}
