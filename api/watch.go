package api

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/api/internal/wire"
)

// watcher serves the requests that wait for changes: long polls and event streams.
type watcher struct {
	state        *localState
	members      Members
	changes      *changeLog
	waiting      *waiters
	auth         *authenticator
	out          *responder
	heartbeat    time.Duration // see Config.Heartbeat
	writeTimeout time.Duration // see Config.Patience
	log          *slog.Logger
}

// Limits on the number and duration of requests that wait for changes.
const (
	maxWaiting         = 512
	maxWaitingPerToken = 64
	maxWait            = 60 * time.Second
	defaultWait        = 10 * time.Second
	responseTimeout    = 60 * time.Second // for writing the response
)

// longPoll blocks until the requested resource changes after the index given in the query, the job
// leaves the given phase, or the wait time expires. Forwarded requests do not wait, because they
// already waited on the node that received them.
func (wa *watcher) longPoll(w http.ResponseWriter, in *request) error {
	query := in.URL.Query()
	phase := query.Get("phase")
	asksToWait := query.Has("index") || phase != ""
	if !asksToWait || fromPeer(in.Context()) {
		return nil
	}
	index, err := queryInt(in, "index", 0, 0, 1<<53)
	if err != nil {
		return err
	}
	timeout := defaultWait
	if text := query.Get("wait"); text != "" {
		if timeout, err = time.ParseDuration(text); err != nil || timeout < 0 || timeout > maxWait {
			return badRequest("invalid wait=%q: expected a duration from 0s to %.0fs", wire.Sanitize(text, wire.MaxEcho), maxWait.Seconds())
		}
	}
	if phase != "" {
		return wa.pollPhase(w, in, phase, timeout)
	}
	leave, err := wa.waiting.acquire(w, in.caller)
	if err != nil {
		return err
	}
	defer leave()
	extendDeadline(w, timeout+responseTimeout)
	ctx, cancel := context.WithTimeout(in.Context(), timeout)
	defer cancel()
	wa.awaitChange(ctx, in.PathValue("id"), uint64(index))
	return wa.auth.recheck(in)
}

// awaitChange waits until the job with the given ID changes after index. An empty id matches any
// job.
func (wa *watcher) awaitChange(ctx context.Context, id string, index uint64) {
	for {
		changed := wa.state.Changed()
		wa.changes.poll(wa.state, time.Now())
		if wa.changes.changed(id, index) || !wa.awaitNext(ctx, changed) {
			return
		}
	}
}

// awaitNext waits for the state to change and then for the next poll to be due. It returns false if
// ctx is canceled or the server closes before a change.
func (wa *watcher) awaitNext(ctx context.Context, changed <-chan struct{}) bool {
	select {
	case <-changed:
	case <-ctx.Done():
		return false
	case <-wa.waiting.closed:
		return false
	}
	rest := time.NewTimer(wa.changes.untilNextPoll(time.Now()))
	defer rest.Stop()
	select {
	case <-rest.C:
	case <-ctx.Done():
	case <-wa.waiting.closed:
	}
	return true
}

// waiters limits the number of long-running requests: long polls, event streams and snapshot
// downloads.
type waiters struct {
	count  connCounter[string] // by caller
	closed chan struct{}
	close  func()
}

func newWaiters() *waiters {
	w := &waiters{closed: make(chan struct{}), count: connCounter[string]{Max: maxWaiting, MaxPerKey: maxWaitingPerToken}}
	w.close = sync.OnceFunc(func() { close(w.closed) })
	return w
}

// acquire admits a long-running request, or returns an error if there are too many. The caller must
// call the returned function when the request ends.
func (wt *waiters) acquire(w http.ResponseWriter, c Caller) (leave func(), err error) {
	leave, held := wt.tryAcquire(c)
	if leave == nil {
		return nil, tooManyRequests(w, "5", "too many long-running requests (%d with this token)", held)
	}
	return leave, nil
}

// tryAcquire is like acquire, but returns nil if there are too many requests. held is the number of
// the caller's requests.
func (wt *waiters) tryAcquire(c Caller) (leave func(), held int) {
	return wt.count.Acquire(c.Token + " " + c.Name)
}
