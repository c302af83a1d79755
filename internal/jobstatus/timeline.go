package jobstatus

import (
	"cmp"
	"encoding/hex"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// Limits on the length of a timeline. The limit for nodes keeps a restart of a large cluster from
// displacing the job's own events.
const (
	maxTimelineEvents = 50
	maxNodeEvents     = 20
)

// ErrorShareAlert is the kind of the notification that too many of a pass's objects have failed.
const ErrorShareAlert = "error-share"

// ErrorShareKey returns the key of the fsm.LastNotified that records a job's latest ErrorShareAlert.
func ErrorShareKey(job *fsm.Job) string {
	return "errors/" + job.ID + "/" + hex.EncodeToString(job.Nonce)
}

// NewTimeline returns the events of a job that a user submitted. It uses only the replicated state, so
// every node and every leader returns the same events.
func NewTimeline(s *fsm.State, job *fsm.Job) *client.Timeline {
	submitted, history := submissionOf(s.History(), job)
	nodes := nodeEvents(s, job, history)
	d := &client.Timeline{Job: job.ID, Omitted: max(0, len(nodes)-maxNodeEvents)}
	events := slices.Concat(actionEvents(job, history), passEvents(job), healthEvents(s, job), nodes[d.Omitted:])
	if done := job.Cutover().Done; done != 0 {
		events = append(events, eventAt(done, client.TimelineCutOver))
	}
	sortByTime(events)
	excess := max(0, len(events)-(maxTimelineEvents-1)) // The submission is always shown.
	d.Events, d.Omitted = slices.Concat([]client.TimelineEvent{submitted}, events[excess:]), d.Omitted+excess
	keepOrder(d.Events)
	return d
}

func eventAt(unixNano int64, kind string) client.TimelineEvent {
	return client.TimelineEvent{At: time.Unix(0, unixNano).UTC(), Kind: kind}
}

func sortByTime(events []client.TimelineEvent) {
	slices.SortStableFunc(events, func(a, b client.TimelineEvent) int { return a.At.Compare(b.At) })
}

// keepOrder advances the time of each event that would precede the one before it. The order of the
// events is certain, whereas the clock of a new leader may be behind that of its predecessor.
func keepOrder(events []client.TimelineEvent) {
	for i := 1; i < len(events); i++ {
		if events[i].At.Before(events[i-1].At) {
			events[i].At = events[i-1].At
		}
	}
}

// submissionOf returns the event of a job's submission, and the part of the history that follows it.
// The rest may concern an earlier job with the same ID.
func submissionOf(history []fsm.Event, job *fsm.Job) (client.TimelineEvent, []fsm.Event) {
	submitted := eventAt(job.Submitted, client.TimelineSubmitted)
	for i, e := range history {
		if e.Target == job.ID && e.Verb == "add" && e.At == job.Submitted {
			submitted.Actor = e.Actor
			return submitted, history[i+1:]
		}
	}
	// The history has dropped the submission, or the leader itself has submitted the job.
	first := slices.IndexFunc(history, func(e fsm.Event) bool { return e.At >= job.Submitted })
	if first < 0 {
		return submitted, nil
	}
	return submitted, history[first:]
}

// jobActions maps the commands in the history that act on a job to the kinds of their events.
var jobActions = map[string]string{
	"edit":              client.TimelineEdited,
	"pause":             client.TimelinePaused,
	"continue":          client.TimelineResumed,
	"retry":             client.TimelineRetried,
	"redo":              client.TimelineRestarted,
	"cancel":            client.TimelineCanceled,
	"run":               client.TimelinePassRequested,
	"approve-deletions": client.TimelineDeletionsApproved,
	"cutover-stopped":   client.TimelineWritesStopped,
	"cutover-switched":  client.TimelineSwitched,
	"cutover-abort":     client.TimelineCutoverAborted,
	"gate-held":         client.TimelineWritesStopped,
	"gate-switched":     client.TimelineSwitched,
	"gate-abort":        client.TimelineCutoverAborted,
}

// actionEvents returns the actions that users have taken on a job.
func actionEvents(job *fsm.Job, history []fsm.Event) (events []client.TimelineEvent) {
	for _, e := range history {
		if kind, ok := jobActions[e.Verb]; ok && e.Target == job.ID {
			event := eventAt(e.At, kind)
			event.Actor = e.Actor
			events = append(events, event)
		}
	}
	keepOrder(events)
	return events
}

// passEvents returns the start of a job's first and current pass, and the end of each pass that the job
// remembers.
func passEvents(job *fsm.Job) (events []client.TimelineEvent) {
	// An abandoned pass may be both the current one and the last of the earlier ones.
	earlier := slices.DeleteFunc(slices.Clone(job.Past), func(p fsm.PastPass) bool { return p.Started == job.Started })
	// Earlier passes have no stored number, and abandoned ones are missing from the list.
	numbered := uint64(len(earlier))+1 == job.Pass
	first := int64(0)
	if job.Totals != nil && !job.Totals.Partial {
		first = job.Totals.Began
	} else if numbered && len(earlier) > 0 {
		first = earlier[0].Started
	}
	if first != 0 && first != job.Started {
		events = append(events, passStart(first, 1))
	}
	for i, p := range earlier {
		event := passEnd(p, client.TimelinePassEnded)
		if numbered {
			event.Pass = uint64(i) + 1
		}
		events = append(events, event)
	}
	if job.Started != 0 {
		events = append(events, passStart(job.Started, job.Pass))
	}
	if event, ok := currentPassEnd(job); ok {
		events = append(events, event)
	}
	keepOrder(events)
	return events
}

func passStart(at int64, pass uint64) client.TimelineEvent {
	event := eventAt(at, client.TimelinePassStarted)
	event.Pass = pass
	return event
}

func passEnd(p fsm.PastPass, kind string) client.TimelineEvent {
	event := eventAt(p.Ended, kind)
	event.Seconds, event.Copied, event.Bytes = time.Duration(max(0, p.Ended-p.Started)).Seconds(), p.Copied, p.Bytes
	return event
}

// currentPassEnd returns the end of a job's current pass. ok is false unless that pass has completed.
func currentPassEnd(job *fsm.Job) (event client.TimelineEvent, ok bool) {
	last, ok := job.LastPass()
	if !ok {
		return event, false
	}
	last.Ended = cmp.Or(job.Finished, last.Ended) // The result is that of the latest retry.
	result := fsm.Held{State: job.State, Reason: job.Reason, Class: job.Class}
	if job.Held != nil {
		result = *job.Held
	}
	switch {
	case result.State != fsm.Failed:
		event = passEnd(last, client.TimelinePassSucceeded)
	case result.Class != "": // The failure is that of the next pass, which could not begin.
		event = passEnd(last, client.TimelinePassEnded)
	default:
		event = passEnd(last, client.TimelinePassFailed)
		event.Reason = fsm.DisplayReason(result.Reason)
	}
	event.Pass = job.Pass
	return event, true
}

// healthEvents returns a job's latest alerts and recovery, and the current pause unless a user caused it.
func healthEvents(s *fsm.State, job *fsm.Job) (events []client.TimelineEvent) {
	switch {
	case job.IdleSince == 0:
	case job.PausedItself():
		event := eventAt(job.IdleSince, client.TimelinePausedItself)
		event.Reason = fsm.DisplayReason(job.Reason)
		events = append(events, event)
	case job.Suspended():
		events = append(events, eventAt(job.IdleSince, client.TimelineWindowClosed))
	}
	addAlert := func(at int64, kinds ...string) {
		event := eventAt(at, client.TimelineAlert)
		event.Alerts = kinds
		events = append(events, event)
	}
	if last, ok := s.LastNotified(ErrorShareKey(job)); ok {
		addAlert(last.At, ErrorShareAlert)
	}
	h := job.HealthRecord()
	if h.Recovered != 0 {
		events = append(events, eventAt(h.Recovered, client.TimelineRecovered))
	}
	if h.Alert != nil {
		addAlert(h.Alert.At, h.Alert.Kinds...)
	}
	return events
}
