package jobstatus

import (
	"encoding/hex"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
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
	journal, actions := job.JournalRecord(), actionEvents(job, history)
	nodes := slices.DeleteFunc(nodeEvents(s, job, history), func(e client.TimelineEvent) bool {
		return hadEnded(job, journal, actions, e.At)
	})
	hidden := max(0, len(nodes)-maxNodeEvents)
	d := &client.Timeline{Job: job.ID, Omitted: journal.Dropped + hidden}
	events := slices.Concat(actions, milestoneEvents(journal), errorShareEvents(s, job), nodes[hidden:])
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
			// A default only repeats who has acted, which viewers may not see.
			if !reasoncode.IsDefaultOfAction(e.Reason, e.Actor) {
				event.Reason = e.Reason
			}
			events = append(events, event)
		}
	}
	keepOrder(events)
	return events
}

// milestoneEvents returns the events of a job's journal.
func milestoneEvents(journal fsm.Journal) (events []client.TimelineEvent) {
	for _, m := range journal.Milestones {
		event := eventAt(m.At, string(m.Kind))
		event.Pass, event.Reason, event.Alerts = m.Pass, fsm.DisplayReason(m.Reason), m.Alerts
		event.Seconds, event.Copied, event.Bytes = time.Duration(m.Lasted).Seconds(), m.Copied, m.Bytes
		event.DeadLinks = m.DeadLinks
		events = append(events, event)
	}
	keepOrder(events)
	return events
}

// errorShareEvents returns the alerts that too many of a job's objects have failed.
func errorShareEvents(s *fsm.State, job *fsm.Job) (events []client.TimelineEvent) {
	last, ok := s.LastNotified(ErrorShareKey(job))
	if !ok {
		return nil
	}
	for _, change := range last.StatusChanges() {
		event := eventAt(change.At, client.TimelineAlert)
		event.Alerts = []string{ErrorShareAlert}
		events = append(events, event)
	}
	return events
}
