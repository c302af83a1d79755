package api

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/fsm"
)

const (
	defaultHeartbeat     = 15 * time.Second
	presencePoll         = time.Second
	defaultStreamTimeout = 10 * time.Second // write timeout for an event stream
	resumeHeader         = "Last-Event-ID"
)

// followEvents handles GET /v1/events.
func (wa *watcher) followEvents(_ context.Context, in *request) (*response, error) {
	last := int64(-1)
	if text := in.Header.Get(resumeHeader); text != "" {
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil || n < 0 {
			return nil, badRequest("the %s header is not a valid event ID", resumeHeader)
		}
		last = n
	}
	return &response{stream: func(w http.ResponseWriter) { wa.streamEvents(w, in, last) }}, nil
}

// eventStream holds the state of one client's event stream.
type eventStream struct {
	w            http.ResponseWriter
	rc           *http.ResponseController
	writeTimeout time.Duration // for each write to the client
	cursor       uint64        // index up to which job changes have been queued
	leader       string
	nodes        map[string]client.NodeChange
	buf          bytes.Buffer
	err          error
}

// streamEvents sends events until the client disconnects or stops reading, its token becomes
// invalid, or the server closes.
func (wa *watcher) streamEvents(w http.ResponseWriter, in *request, last int64) {
	leave, err := wa.waiting.acquire(w, in.caller)
	if err != nil {
		wa.out.fail(w, in.Request, err)
		return
	}
	defer leave()
	extendDeadline(w, wa.writeTimeout)
	h := w.Header()
	h.Set("Content-Type", wire.MediaEvents)
	h.Set("Cache-Control", "no-store")
	h.Set("X-Accel-Buffering", "no") // stops proxies from buffering events
	st := &eventStream{w: w, rc: http.NewResponseController(w), writeTimeout: wa.writeTimeout}
	beat, presence := time.NewTicker(wa.heartbeat), time.NewTicker(presencePoll)
	defer beat.Stop()
	defer presence.Stop()
	for {
		changed := wa.state.Changed()
		wa.changes.poll(wa.state, time.Now())
		wa.queueJobEvents(st, last)
		last = int64(st.cursor)
		if err := st.flush(); err != nil {
			wa.log.Debug("event stream closed", "by", in.caller, "reason", err)
			return
		}
		if !wa.awaitEvent(in.Context(), st, changed, presence.C, beat.C) || wa.auth.recheck(in) != nil {
			return
		}
	}
}

// awaitEvent waits until there may be something to send. After a change it pauses until the next
// poll, which coalesces rapid changes. It returns false if the stream should end.
func (wa *watcher) awaitEvent(ctx context.Context, st *eventStream, changed <-chan struct{}, presence, beat <-chan time.Time) bool {
	select {
	case <-changed:
		return wa.awaitNext(ctx, changed)
	case <-presence:
	case <-beat:
		st.buf.WriteString(": still there\n\n")
	case <-ctx.Done():
		return false
	case <-wa.waiting.closed:
		return false
	}
	return true
}

// queueJobEvents queues the job changes after the given index, followed by any node and leader
// changes. If after is -1 or those changes are unavailable, it queues a reset event instead.
func (wa *watcher) queueJobEvents(st *eventStream, after int64) {
	pending, index, known := wa.changes.since(uint64(max(after, 0)))
	if after < 0 || !known {
		pending = nil
		st.queue(client.EventReset, strconv.FormatUint(index, 10), client.Reset{Index: index})
	}
	for i, change := range pending {
		id := ""
		// Only the last event has an ID, so that a client that is interrupted receives the whole
		// batch again.
		if i == len(pending)-1 {
			id = strconv.FormatUint(index, 10)
		}
		st.queue(client.EventJob, id, change)
	}
	st.cursor = index
	wa.queueNodeEvents(st)
}

// queueNodeEvents queues changes to the leader and the nodes. The first call queues their full
// current state.
func (wa *watcher) queueNodeEvents(st *eventStream) {
	leader := wa.members.Leader()
	if st.nodes == nil || st.leader != leader {
		st.leader = leader
		st.queue(client.EventLeader, "", client.LeaderChange{ID: leader})
	}
	now := map[string]client.NodeChange{}
	states := wa.members.States()
	wa.state.Read(func(state *fsm.State) {
		for id, is := range states {
			now[id] = client.NodeChange{ID: id, State: is, Draining: state.Draining(id)}
		}
	})
	for _, id := range slices.Sorted(maps.Keys(now)) {
		if st.nodes[id] != now[id] {
			st.queue(client.EventNode, "", now[id])
		}
	}
	for _, id := range slices.Sorted(maps.Keys(st.nodes)) {
		if _, is := now[id]; !is {
			st.queue(client.EventNode, "", client.NodeChange{ID: id, State: client.Left})
		}
	}
	st.nodes = now
}

// queue buffers one event. A non-empty id is a position from which the client can resume.
func (st *eventStream) queue(name, id string, data any) {
	text, err := json.Marshal(data)
	if err != nil {
		st.err = fmt.Errorf("encode event: %w", err)
		return
	}
	fmt.Fprintf(&st.buf, "event: %s\n", name)
	if id != "" {
		fmt.Fprintf(&st.buf, "id: %s\n", id)
	}
	fmt.Fprintf(&st.buf, "data: %s\n\n", text)
}

// flush sends the buffered events. It fails if the client does not accept them within the write
// timeout.
func (st *eventStream) flush() error {
	if st.err != nil || st.buf.Len() == 0 {
		return st.err
	}
	_ = st.rc.SetWriteDeadline(time.Now().Add(st.writeTimeout)) // not all connections support deadlines
	_, err := st.w.Write(st.buf.Bytes())
	st.buf.Reset()
	return errors.Join(err, st.rc.Flush())
}
