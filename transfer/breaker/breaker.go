// Package breaker detects the outages of buckets. A Breaker records the result of every call to its
// bucket, probes the bucket when calls fail or hang, and stays open until it responds again. The
// Throttle of its server adapts the request rate to a server that is up but overloaded. This
// package only tracks the state; package request makes operations wait on it.
//
// This package is not a supported API; only api/client is.
package breaker

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	// probeAfterFailures is the number of consecutive failed calls that starts the prober.
	probeAfterFailures = 3
	// rejectionGrace is how long a reachable server may reject every call before that counts as an
	// outage. A store that is only throttling lets some calls through in that time.
	rejectionGrace = time.Second
	// stallTimeout is how long calls may be in flight without transferring any data before the
	// endpoint is probed. It grows to twice the duration of the slowest short call.
	stallTimeout = 5 * time.Second
	// responseTimeout is how long calls may transfer data without any response before a probe
	// checks that new calls are still served. It grows to maxResponseTimeout during long transfers.
	responseTimeout, maxResponseTimeout = 2 * stallTimeout, 5 * time.Minute
)

// Breaker is the circuit breaker of one bucket, shared by all jobs on a node. While it is open,
// only probes are sent, one at a time. Failed calls alone never open it: a probe, which does not
// involve any object, must fail as well.
type Breaker struct {
	Endpoint string
	Throttle *Throttle // shared by all buckets at Endpoint

	Throttling Throttling

	bucket         string
	server         *server
	forCredentials bool // see JoinCredentials

	slots    Suspender
	log      *slog.Logger
	probes   store.Flights
	probing  atomic.Bool
	activity atomic.Int64 // the time of the latest progress, in Unix nanoseconds
	queued   atomic.Int32 // the number of calls waiting for a rate limit

	mu      sync.Mutex
	users   map[any]*user // keyed by User.Key
	changed chan struct{} // closed and replaced when the state changes

	calls         int           // the number of calls in flight
	busySince     time.Time     // when the endpoint last went from idle to busy
	lastResponse  time.Time     // when the endpoint last responded
	lastDequeue   time.Time     // when a call was last sent after a long wait for a limit
	slowest       time.Duration // the duration of the slowest short call that got a response
	responseLimit time.Duration // the current, possibly increased, response timeout
	watchdog      *time.Timer   // nil while no call is in flight

	failures     int       // the number of failures since the latest response
	firstFailure time.Time // when the first of those failures occurred; zero if there are none
	lastErr      error

	openSince time.Time // zero while the breaker is closed
	closedAt  time.Time // the end of the latest outage
	partial   bool      // data was still being transferred when the outage began
	warned    bool      // the outage was logged as a warning
	outages   recentOutages
	prober    proberState
}

// IsUnavailable reports whether err suggests that a whole endpoint is down: the connection failed,
// the request timed out, or the server responded that it is unavailable.
func IsUnavailable(err error) bool {
	if err == nil || err == io.EOF { // io.EOF is the normal end of a listing
		return false
	}
	class := store.ClassOf(err)
	return class == store.Transient || class == store.Throttled || class != store.Canceled && IsUnreachable(err)
}

// networkErrnos are the errors with which a network file system reports a lost server.
var networkErrnos = []syscall.Errno{
	syscall.ECONNABORTED, syscall.ECONNREFUSED, syscall.ECONNRESET, syscall.EHOSTDOWN, syscall.EHOSTUNREACH,
	syscall.ENETDOWN, syscall.ENETRESET, syscall.ENETUNREACH, syscall.ENOTCONN, syscall.ESTALE, syscall.ETIMEDOUT,
}

// IsUnreachable reports whether err is a network error. That includes a failed name lookup.
func IsUnreachable(err error) bool {
	found, ok := errors.AsType[net.Error](err)
	// Every syscall.Errno implements net.Error, even that of a missing file or a full disk.
	if errno, bare := found.(syscall.Errno); bare { //nolint:errorlint // a wrapped errno has a net.Error around it
		_, onSocket := errors.AsType[*net.OpError](err)
		return onSocket || slices.Contains(networkErrnos, errno)
	}
	return ok
}

// Begin records the start of a call. End or Cancel must follow.
func (b *Breaker) Begin() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.calls++
	if b.calls == 1 {
		b.busySince = time.Now()
		b.Progress()
	}
	if b.watchdog == nil {
		b.watchdog = time.AfterFunc(stallTimeout, b.checkProgress)
	}
}

// Cancel ends a call whose result gives no information about the endpoint.
func (b *Breaker) Cancel() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.calls--
}

// Result describes a finished call.
type Result struct {
	Err   error
	Took  time.Duration
	Write bool // has no effect
	Short bool // the call's duration does not depend on the size of an object
}

// End records the result of a call.
func (b *Breaker) End(r Result) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.calls--
	switch {
	case IsUnavailable(r.Err):
		b.recordFailure(r.Err)
	case b.rejectsNewCalls() && time.Now().Add(-r.Took).Before(b.openSince):
		// the call started before the outage
		b.Progress()
	default:
		// Ignore the duration of a call that may have spent most of its time waiting for a rate
		// limit.
		if r.Short && time.Since(b.lastDequeue) > r.Took {
			b.slowest = max(b.slowest, r.Took)
		}
		b.responseLimit = 0
		b.recordResponse()
	}
}

// Progress records that bytes were sent or received.
func (b *Breaker) Progress() { b.activity.Store(time.Now().UnixNano()) }

func (b *Breaker) lastProgress() time.Time { return time.Unix(0, b.activity.Load()) }

// Queue records that a call is waiting for a rate limit, so no response is expected yet.
func (b *Breaker) Queue() { b.queued.Add(1) }

// Dequeue records that a call passed to Queue has stopped waiting.
func (b *Breaker) Dequeue(waited time.Duration) {
	defer b.queued.Add(-1)
	if waited < stallTimeout/5 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lastDequeue = time.Now()
	if !b.owesResponse() {
		b.busySince = b.lastDequeue
		b.Progress()
	}
}

// State reports whether the breaker is open. The channel is closed at the next change.
func (b *Breaker) State() (open bool, changed <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.isOpen(), b.changed
}

// OpenSince reports whether the breaker has been open at any time since t. If the argument probe is
// true and only a new probe can settle the question, OpenSince starts one and returns a channel.
// The caller should wait on that channel and then call OpenSince again.
func (b *Breaker) OpenSince(t time.Time, probe bool) (open bool, pending <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.isOpen() || b.closedAt.After(t) {
		return true, nil
	}
	if !probe || b.failures == 0 || b.lastResponse.After(t) {
		return false, nil
	}
	b.startProber()
	if b.prober.done == nil {
		return false, nil
	}
	return false, b.changed
}

// checkProgress runs periodically while calls are in flight, and starts the prober if they hang.
func (b *Breaker) checkProgress() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.calls == 0 {
		b.watchdog = nil
		return
	}
	if b.stalled() || b.unresponsive() {
		b.startProber()
	}
	b.watchdog.Reset(stallTimeout / 5)
}

// The methods below must be called with b.mu held.

func (b *Breaker) isOpen() bool { return !b.openSince.IsZero() }

func (b *Breaker) owesResponse() bool { return b.calls > int(b.queued.Load()) }

// stalled reports whether no data has been transferred for too long.
func (b *Breaker) stalled() bool {
	return b.owesResponse() && time.Since(b.lastProgress()) >= max(stallTimeout, 2*b.slowest)
}

// unresponsive reports whether no call has had a response for too long.
func (b *Breaker) unresponsive() bool {
	since := b.busySince
	if b.lastResponse.After(since) {
		since = b.lastResponse
	}
	return b.owesResponse() && time.Since(since) >= max(responseTimeout, b.responseLimit, 4*b.slowest)
}

// rejectsNewCalls reports whether the breaker is open for a server that may still serve older calls.
func (b *Breaker) rejectsNewCalls() bool {
	return b.isOpen() && (b.partial || !isProbeTimeout(b.lastErr))
}

// recordResponse closes the breaker.
func (b *Breaker) recordResponse() {
	now := time.Now()
	b.Progress()
	b.lastResponse, b.failures, b.firstFailure = now, 0, time.Time{}
	b.prober.excused, b.prober.interval = false, min(b.prober.interval, MinProbeInterval)
	if !b.isOpen() {
		return
	}
	b.logOutage(slog.LevelInfo, "endpoint is responding again", "after", now.Sub(b.openSince).Round(time.Millisecond))
	b.server.closed(true)
	b.close(now)
}

// close ends an outage.
func (b *Breaker) close(now time.Time) {
	b.openSince, b.closedAt = time.Time{}, now
	for _, u := range b.users {
		b.slots.Resume(u.Job)
	}
	b.broadcast()
}

func (b *Breaker) recordFailure(err error) {
	if e, ok := errors.AsType[*store.Error](err); ok && e.Class == store.Throttled {
		b.Throttling.Record(time.Now(), e.RetryAfter)
	}
	b.lastErr = err
	b.failures++
	if b.failures == 1 {
		b.firstFailure = time.Now()
	}
	if b.failures >= probeAfterFailures {
		b.startProber()
	}
}

// open starts an outage, unless one is already in progress.
func (b *Breaker) open(err error) {
	b.lastErr = err
	if b.isOpen() {
		return
	}
	b.openSince = b.firstFailure
	if b.stalled() {
		b.openSince = b.lastProgress()
	}
	if b.openSince.IsZero() {
		b.openSince = time.Now()
	}
	b.outages.add(b.openSince)
	b.warned = b.server.opened()
	b.logOutage(slog.LevelWarn, "endpoint is not responding; its jobs will wait until it recovers", "since", b.openSince, "error", err)
	for _, u := range b.users {
		b.slots.Suspend(u.Job)
	}
	b.broadcast()
}

// logOutage logs the start or end of an outage. It uses the debug level if another bucket's breaker
// has warned about the server.
func (b *Breaker) logOutage(level slog.Level, message string, attrs ...any) {
	if !b.warned {
		level = slog.LevelDebug
	}
	for _, log := range b.jobLogs() {
		log.With("endpoint", b.Endpoint, "bucket", b.bucket).Log(context.Background(), level, message, attrs...)
	}
}

// jobLogs returns a logger for each job that uses the breaker, or a plain one if there is no such job.
// The caller must hold b.mu.
func (b *Breaker) jobLogs() (logs []*slog.Logger) {
	var jobs []string
	for _, u := range b.users {
		if u.Job != "" && !slices.Contains(jobs, u.Job) {
			jobs, logs = append(jobs, u.Job), append(logs, b.log.With("job", u.Job))
		}
	}
	if len(logs) == 0 {
		return []*slog.Logger{b.log}
	}
	return logs
}

func (b *Breaker) broadcast() {
	close(b.changed)
	b.changed = make(chan struct{})
}
