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
// latest change.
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

// nodeEvents returns the changes of nodes between a job's submission and its end, oldest first. history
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
		event := eventAt(last.At, observedChange(last))
		event.Node = cmp.Or(names[id], display.ShortID(id))
		if last.At >= job.Submitted && !wasRequested(event, requested) {
			observed = append(observed, event)
		}
	}
	events := slices.Concat(requested, observed)
	if hasEndedForGood(job) {
		events = slices.DeleteFunc(events, func(e client.TimelineEvent) bool { return e.At.UnixNano() > job.Finished })
	}
	sortByTime(events)
	return events
}

// observedChange returns the kind of the event that a node's record stands for.
func observedChange(last fsm.LastNotified) string {
	switch last.Value {
	case client.Alive:
		if last.Health != nil && last.Health.Recovered == last.At {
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

// hasEndedForGood reports whether a job runs again only if a user asks for it.
func hasEndedForGood(job *fsm.Job) bool {
	return job.State.Ended(job.RetryAt != 0) && !job.Scheduled()
}
