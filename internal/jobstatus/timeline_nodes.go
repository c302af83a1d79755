package jobstatus

import (
	"cmp"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// NodeKeyPrefix and a node's ID form the key of the fsm.LastNotified that records the node's
// latest changes.
const NodeKeyPrefix = "node/"

// observationDelay is how long after a request the leader may observe its effect on a node.
const observationDelay = time.Minute

// nodeActions maps the commands in the history that act on a node to the kinds of their events.
var nodeActions = map[string]string{
	"join":    client.TimelineNodeJoined,
	"stop":    client.TimelineNodeStopped,
	"leave":   client.TimelineNodeLeaving, // It is recorded before the node has left, which may fail.
	"node-rm": client.TimelineNodeLeft,
	"drain":   client.TimelineNodeDrained,
	"undrain": client.TimelineNodeUndrained,
}

// nodeEvents returns the changes of nodes since a job's submission, oldest first. history
// must begin at the submission.
func nodeEvents(s *fsm.State, job *fsm.Job, history []fsm.Event) []client.TimelineEvent {
	names := map[string]string{}
	for _, n := range s.NodeNames() {
		names[n.ID] = n.Name
	}
	var requested, observed []client.TimelineEvent
	for _, e := range history {
		kind, ok := nodeActions[e.Verb]
		if !ok {
			continue
		}
		event := eventAt(e.At, kind)
		event.Node = cmp.Or(names[e.Target], e.Target) // The target is an ID or a name.
		if e.Verb != "join" {                          // No user requests a join.
			event.Actor = e.Actor
		}
		requested = append(requested, event)
	}
	keepOrder(requested)
	for _, id := range s.NotifiedSubjects(NodeKeyPrefix) {
		last, _ := s.LastNotified(NodeKeyPrefix + id)
		for _, change := range last.StatusChanges() {
			event := eventAt(change.At, observedChange(change))
			event.Node = cmp.Or(names[id], display.ShortID(id))
			if change.At >= job.Submitted && !wasRequested(event, requested) {
				observed = append(observed, event)
			}
		}
	}
	events := slices.Concat(requested, observed)
	sortByTime(events)
	return events
}

// observedChange returns the kind of the event that a node's status stands for.
func observedChange(change fsm.StatusChange) string {
	switch change.Value {
	case client.Alive:
		if change.Recovered {
			return client.TimelineNodeBack
		}
		return client.TimelineNodeJoined
	case client.Stopped:
		return client.TimelineNodeStopped
	case client.Dead:
		return client.TimelineNodeDown
	}
	return client.TimelineNodeLeft
}

// wasRequested reports whether an observed change is the effect of a request that has its own event.
func wasRequested(observed client.TimelineEvent, requested []client.TimelineEvent) bool {
	return slices.ContainsFunc(requested, func(e client.TimelineEvent) bool {
		sameChange := e.Node == observed.Node && e.Kind == observed.Kind
		return sameChange && observed.At.Sub(e.At).Abs() < observationDelay
	})
}

// hadEnded reports whether, at the given time, a job was going to run again only if a user asked for it.
func hadEnded(job *fsm.Job, journal fsm.Journal, actions []client.TimelineEvent, at time.Time) bool {
	var ended, resumed int64 // the latest of each before at
	note := func(latest *int64, when int64) {
		if when < at.UnixNano() {
			*latest = max(*latest, when)
		}
	}
	if job.State == fsm.Canceled { // The history may have dropped the action.
		note(&ended, job.Finished)
	}
	for _, m := range journal.Milestones {
		if m.Final {
			note(&ended, m.At)
		} else if m.Kind == fsm.MilestonePassStarted {
			note(&resumed, m.At)
		}
	}
	for _, e := range actions {
		switch e.Kind {
		case client.TimelineCanceled:
			note(&ended, e.At.UnixNano())
		case client.TimelineRetried, client.TimelineRestarted, client.TimelinePassRequested:
			note(&resumed, e.At.UnixNano())
		}
	}
	return ended > resumed
}
