package files

import (
	"context"
	"sync/atomic"

	"github.com/fsnotify/fsnotify"
)

// eventQueue holds up to eventBuffer events. A channel of that size would take more than 1 MiB for each
// job, even while nothing changes.
type eventQueue struct {
	in      <-chan fsnotify.Event
	out     chan fsnotify.Event
	waiting atomic.Int64 // events that have been taken from in, and not yet from out
}

func newEventQueue(in <-chan fsnotify.Event) *eventQueue {
	return &eventQueue{in: in, out: make(chan fsnotify.Event)}
}

// run passes the events on in order, until ctx ends or the input is closed.
func (q *eventQueue) run(ctx context.Context) {
	var events []fsnotify.Event
	for {
		in, out, next := q.in, q.out, fsnotify.Event{}
		if len(events) == 0 {
			events, out = nil, nil
		} else {
			next = events[0]
		}
		if len(events) == eventBuffer {
			in = nil
		}
		select {
		case e, open := <-in:
			if !open {
				return
			}
			q.waiting.Add(1)
			events = append(events, e)
		case out <- next:
			q.waiting.Add(-1)
			events = events[1:]
		case <-ctx.Done():
			return
		}
	}
}

func (q *eventQueue) isEmpty() bool { return q.waiting.Load() == 0 }
