// Package blame finds the smallest scope that explains the failures of one job on a node: an
// object, a prefix or a host of a URL list, or the whole job. A bucket that is down is left to its
// circuit breaker, because a probe that involves no object can show that.
//
// A key whose request fails or hangs is failing, and at first only that key is blamed. Several
// failing keys form a scope, which works like a circuit breaker for their prefix. "Failing prefixes"
// in transfer/DESIGN.md describes its states, with an example.
//
// The package only decides. Package request makes operations wait, and the pipeline holds keys
// back.
package blame

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Kind is a kind of request. A success is evidence only about its own kind, because a store may
// serve reads and reject writes. The values are bits, so a Kind can also hold a set.
type Kind uint32

// The kinds of requests.
const (
	SourceStat Kind = 1 << iota
	SourceRead
	SourceDelete
	DestinationStat
	DestinationRead
	DestinationDelete
	DestinationWrite  // sends content
	DestinationUpload // starts or completes an upload

	AtSource = SourceStat | SourceRead | SourceDelete
	Writes   = DestinationWrite | DestinationUpload
	Content  = SourceRead | DestinationRead | DestinationWrite // these need a buffer
)

func (k Kind) sameSide(other Kind) bool { return (k&AtSource == 0) == (other&AtSource == 0) }

// Key is an object that a task works on. It must not be copied after its first use.
type Key struct {
	Name   string
	Origin string // the source's URL in a URL list; otherwise ""

	// The following fields are guarded by Tracker.mu.
	fault *fault // nil unless a request for the key has failed or hangs
	trial bool   // the key was started to test a scope
}

// name returns the name under which a kind of request addresses the key, and the host in that name.
// The host includes the scheme and a slash, and is "" unless the name is a URL.
func (k *Key) name(kind Kind) (name, host string) {
	if k.Origin == "" || kind&AtSource == 0 {
		return k.Name, ""
	}
	_, rest, _ := strings.Cut(k.Origin, "://")
	i := strings.IndexAny(rest, "/?")
	if i < 0 {
		return k.Origin, k.Origin
	}
	return k.Origin, k.Origin[:len(k.Origin)-len(rest)+i+1]
}

// Tracker holds the evidence about one job. The zero value is ready to use, and it is safe for
// concurrent use. Its methods take no lock for a healthy key while nothing fails.
type Tracker struct {
	active  atomic.Bool         // a key is failing or a scope exists
	written atomic.Pointer[Key] // the key of the latest accepted write; nil if there is none
	denied  atomic.Uint32       // the kinds that have an entry in denials

	mu      sync.Mutex
	failing []*Key
	scopes  map[string][]*scope // keyed by host
	slow    map[string]slowness // keyed by host
	denials map[Kind]*denials
}

// Active reports whether any key is failing or any scope exists.
func (t *Tracker) Active() bool { return t.active.Load() }

// unlock releases t.mu after a change.
func (t *Tracker) unlock() {
	t.active.Store(len(t.failing)+len(t.scopes) > 0)
	t.mu.Unlock()
}

// Passed records that the store has served some kinds of requests for a key, in an operation that
// began at the given time.
func (t *Tracker) Passed(k *Key, kinds Kind, began time.Time) {
	if kinds&DestinationWrite != 0 {
		t.written.Store(k)
	}
	if !t.active.Load() && Kind(t.denied.Load())&kinds == 0 {
		return
	}
	t.mu.Lock()
	defer t.unlock()
	t.forgetDenials(kinds)
	if own := k.fault; own != nil && own.kind&kinds != 0 {
		began = time.Now()
		if own.hanging {
			t.learnSlowness(own.host, time.Since(own.latest))
		}
		if own.scope != nil {
			t.reset(own.scope)
		}
		t.forget(k)
	}
	for _, s := range t.scopesOf(k) {
		if s.kind&kinds != 0 {
			name, _ := k.name(s.kind)
			t.recordSuccess(s, name, began)
		}
	}
	for _, other := range t.failing {
		if f := other.fault; f.kind&kinds != 0 {
			name, _ := k.name(f.kind)
			f.recordSuccess(name, began)
		}
	}
}

// Forget records that a key has ended, or that its fault was no evidence about any scope.
func (t *Tracker) Forget(k *Key) {
	if !t.active.Load() {
		return
	}
	t.mu.Lock()
	defer t.unlock()
	t.forget(k)
	for _, s := range t.scopesOf(k) {
		if s.trial == k {
			s.trial = nil
		}
	}
}

func (t *Tracker) forget(k *Key) {
	if k.fault != nil {
		t.leave(k.fault)
		k.fault = nil
		t.failing = slices.DeleteFunc(t.failing, func(other *Key) bool { return other == k })
	}
}

// Oldest returns the name of the key that has been failing for longest, whether the source is to blame,
// and the key's latest error. The name is "" if no key is failing, and the error is nil if it only hangs.
func (t *Tracker) Oldest() (name string, atSource bool, latest error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.failing) == 0 {
		return "", false, nil
	}
	f := t.failing[0].fault
	return f.name, f.kind&AtSource != 0, f.err
}

// Outage describes a destination that rejects all of a job's writes.
type Outage struct {
	Since time.Time
	Err   error
}

// WriteOutage reports whether the job is waiting because its destination rejects every write. It
// logs a warning the first time that it reports an outage.
func (t *Tracker) WriteOutage(log *slog.Logger, attrs ...any) (o Outage, ok bool) {
	if !t.active.Load() {
		return o, false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.scopes[""] {
		if !t.isWriteOutage(s) {
			continue
		}
		if !s.warned {
			s.warned = true
			log.With(attrs...).Warn("endpoint is rejecting all writes; the job will wait until it recovers", "since", s.since, "error", s.err)
		}
		return Outage{s.since, s.err}, true
	}
	return o, false
}

// isWriteOutage reports whether a scope makes the whole job wait for the destination to accept writes.
func (t *Tracker) isWriteOutage(s *scope) bool {
	switch {
	case s.kind&Writes == 0, s.err == nil: // No write has been rejected.
		return false
	case s.failFast != nil: // The job no longer waits.
		return false
	case s.awaitsBreaker(): // The bucket's breaker may still report the outage.
		return false
	}
	return t.coversJob(s)
}

// commonLen returns the length of the longest common prefix of a and b.
func commonLen(a, b string) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}
