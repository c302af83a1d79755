package blame

import (
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// A scope is a circuit breaker for a prefix. It passes through three states, which "Failing prefixes"
// in transfer/DESIGN.md describes:
//
//	new        awaitsBreaker is true   The task waits, in case the whole bucket is down.
//	open                               Keys below the prefix are held back, apart from trials.
//	fail-fast  failFast is not nil     The grace period is over, so keys fail without waiting.
//
// In any state, a success can narrow the scope or reset it; see Tracker.recordSuccess.

const (
	// A scope needs minKeys failing keys, or minFailures failed attempts. The latter is more than
	// two keys can make, unless they have several parts.
	minKeys, minFailures = 4, 12

	// Grace is how long the keys of a scope wait for it to recover.
	Grace = 30 * time.Second
	// WriteGrace replaces Grace while the destination may be rejecting all writes. A store that has
	// lost some of its disks does that, but still passes the probes of its breaker.
	WriteGrace = 2 * time.Minute

	// breakerWait is how long a new scope waits for the bucket's circuit breaker to open.
	breakerWait = 2 * time.Second
	// The time between two trials doubles, because each may hang until its timeout.
	minTrialInterval, maxTrialInterval = 2 * time.Second, 30 * time.Second
	// maxHangingTrials bounds the trials on a file system, whose calls never time out.
	maxHangingTrials = 8

	// A fail-fast scope needs a new trial after staleAfter without evidence, and is forgotten after
	// scopeTTL, which is shorter than the delay before a job's first retry.
	staleAfter, scopeTTL = 10 * time.Second, 45 * time.Second

	// maxThrottled is the number of keys that fail in a scope that covers the job, before the job
	// stops.
	maxThrottled = 100
)

// scope is a prefix below which requests to one store fail or hang. It is guarded by Tracker.mu.
type scope struct {
	kind Kind   // the kinds of the failing requests, which all go to the same store
	host string // the host in a URL list; otherwise ""

	// If logs/2024/a and logs/2024/b fail and logs/1999/a succeeds, then prefix is "logs/2" and
	// common is "logs/2024/". Successes lengthen prefix, and failures shorten common.
	prefix   string  // no request below this prefix has succeeded, so its keys are held back
	common   string  // the longest common prefix of the failing keys; starts with prefix
	failFast *string // the prefix that has failed for the whole grace period; nil if none has
	// partial is set once a request has succeeded outside the scope, which rules out an outage.
	partial bool

	since   time.Time // when the earliest of the requests that created the scope failed or began to hang
	created time.Time
	members int // the number of failing keys in the scope
	hanging int // the number of members with a hanging request
	givenUp int // the number of keys that have failed permanently

	err      error     // the latest failure; nil if requests have only been hanging
	failed   time.Time // the time of the latest failure
	timedOut bool      // the latest failure ended a hanging request
	warned   bool      // WriteOutage has logged the scope

	nextTurn  time.Time // the earliest time for the next retry by a member
	nextTrial time.Time // when the next periodic trial is due
	trials    int       // the number of periodic trials so far
	trial     *Key      // the latest trial; nil once it has a result
}

// failsFast reports whether a name is below the prefix that has failed for the whole grace period.
func (s *scope) failsFast(name string) bool {
	return s.failFast != nil && strings.HasPrefix(name, *s.failFast)
}

// awaitsBreaker reports whether the scope is new, and may still turn out to be an outage of the bucket.
func (s *scope) awaitsBreaker() bool {
	if s.host != "" { // A host of a URL list has no breaker.
		return false
	}
	return !s.partial && s.failFast == nil && time.Since(s.created) < breakerWait
}

// hasRecentEvidence reports whether a request in the scope is hanging, or has failed recently.
func (s *scope) hasRecentEvidence() bool { return s.hanging > 0 || time.Since(s.failed) < staleAfter }

// refuses reports whether a key fails without a request, because that would only time out too.
func (s *scope) refuses(name string) bool {
	return s.failsFast(name) && s.timedOut && s.hasRecentEvidence()
}

// holds reports whether a new key has to wait.
func (s *scope) holds(name string) bool {
	switch {
	case !s.failsFast(name):
		return strings.HasPrefix(name, s.prefix)
	case s.timedOut: // Before more keys are refused, a trial must show that requests still time out.
		return !s.hasRecentEvidence()
	}
	return s.hanging > 0 // One attempt per key is cheap only while the store responds.
}

// grace returns how long the keys of a scope wait. A store that has never accepted a write may
// never do so, unless it only asks to retry later.
func (t *Tracker) grace(s *scope) time.Duration {
	mayRejectAllWrites := s.kind&Writes != 0 && !s.partial
	mayRecover := t.written.Load() != nil || store.ClassOf(s.err) == store.Throttled
	if mayRejectAllWrites && mayRecover {
		return WriteGrace
	}
	return Grace
}

// coversJob reports whether no prefix explains a scope. Nothing has succeeded since it began, and
// the job's latest write, if any, went to the same prefix.
func (t *Tracker) coversJob(s *scope) bool {
	if last := t.written.Load(); last != nil {
		return !s.partial && strings.HasPrefix(last.Name, s.common)
	}
	return !s.partial && store.ClassOf(s.err) == store.Throttled
}

// Throttled reports whether a store throttles the whole job, and many keys have failed because of
// that.
func (t *Tracker) Throttled() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.ContainsFunc(t.scopes[""], func(s *scope) bool {
		return store.ClassOf(s.err) == store.Throttled && s.givenUp >= maxThrottled && t.coversJob(s)
	})
}

// scopesOf returns a new slice of the scopes at the hosts of a key.
func (t *Tracker) scopesOf(k *Key) []*scope {
	if _, host := k.name(AtSource); host != "" {
		return slices.Concat(t.scopes[""], t.scopes[host])
	}
	return slices.Clone(t.scopes[""])
}

// assignScope adds a failing key to the scope that covers it. If there is none, it creates one, provided
// that enough other keys fail below the same prefix, or that this one failure is conclusive.
func (t *Tracker) assignScope(f *fault, conclusive bool) {
	if f.scope != nil {
		return
	}
	for _, s := range t.scopes[f.host] {
		if s.kind.sameSide(f.kind) && strings.HasPrefix(f.name, s.prefix) {
			s.join(f)
			return
		}
	}
	failures := 0
	var peers []*fault // includes f
	for _, k := range t.failing {
		if p := k.fault; p.corroborates(f) {
			peers, failures = append(peers, p), failures+p.failures
		}
	}
	if conclusive || len(peers) >= minKeys || failures >= minFailures {
		t.createScope(f, peers)
	}
}

// corroborates reports whether f is evidence that the whole suspected prefix of other is failing.
func (f *fault) corroborates(other *fault) bool {
	switch {
	case !f.kind.sameSide(other.kind), f.host != other.host: // It concerns another server.
		return false
	case !f.current, f.scope != nil: // It is outdated, or already explained.
		return false
	case f.depth > other.depth: // A request below that prefix has succeeded since.
		return false
	}
	return strings.HasPrefix(f.name, other.name[:other.depth])
}

// createScope creates a scope for the suspected prefix of f, with peers as its members.
func (t *Tracker) createScope(f *fault, peers []*fault) {
	now := time.Now()
	s := &scope{
		kind: f.kind, host: f.host, prefix: f.name[:f.depth], common: f.name, partial: f.depth > len(f.host),
		since: now, created: now, nextTrial: now.Add(breakerWait + minTrialInterval),
	}
	for _, p := range peers {
		s.join(p)
		if p.latest.Before(s.since) {
			s.since = p.latest
		}
	}
	for _, p := range peers {
		p.common = s.common
	}
	if t.scopes == nil {
		t.scopes = map[string][]*scope{}
	}
	t.scopes[s.host] = append(t.scopes[s.host], s)
}

// join makes a failing key a member of the scope.
func (s *scope) join(f *fault) {
	s.common = s.common[:commonLen(s.common, f.name)]
	f.scope, f.common, f.depth = s, s.common, max(f.depth, len(s.prefix))
	s.kind |= f.kind
	s.members++
	if f.hanging {
		s.hanging++
	}
	if s.trial != nil && s.trial.fault == f {
		s.trial = nil
	}
}

// leave takes a key out of its scope. The scope ends with its last key, unless it fails fast.
func (t *Tracker) leave(f *fault) {
	s := f.scope
	if s == nil {
		return
	}
	f.scope = nil
	s.members--
	if f.hanging {
		s.hanging--
	}
	if s.members == 0 && s.failFast == nil {
		t.remove(s)
	}
}

func (t *Tracker) remove(s *scope) {
	t.scopes[s.host] = slices.DeleteFunc(t.scopes[s.host], func(other *scope) bool { return other == s })
	if len(t.scopes[s.host]) == 0 {
		delete(t.scopes, s.host)
	}
}

// reset ends a scope that a success has disproved. Its keys may form smaller ones.
func (t *Tracker) reset(s *scope) {
	for _, k := range t.failing {
		if f := k.fault; f.scope == s {
			f.scope, f.current, f.interrupted, f.failures = nil, false, false, 0
		}
	}
	t.remove(s)
}

// recordSuccess narrows or resets a scope after a request for name has succeeded. began is the start
// of that operation.
func (t *Tracker) recordSuccess(s *scope, name string, began time.Time) {
	predatesFailures := began.Before(s.since)
	switch {
	case !strings.HasPrefix(name, s.prefix): // The store works elsewhere.
		s.partial = s.partial || !predatesFailures
	case predatesFailures: // This is weak evidence. It outweighs only a short run of errors.
		if s.hanging == 0 && s.failFast == nil {
			t.reset(s)
		}
	case strings.HasPrefix(name, s.common): // No prefix separates the failing keys from this one.
		t.reset(s)
	default: // Keep the shortest prefix that covers the failing keys, but not this one.
		s.prefix, s.partial = s.common[:commonLen(name, s.common)+1], true
	}
}

// Expire forgets the scopes that have had no evidence for some time.
func (t *Tracker) Expire() {
	if !t.active.Load() {
		return
	}
	t.mu.Lock()
	defer t.unlock()
	for _, scopes := range t.scopes {
		for _, s := range slices.Clone(scopes) {
			if s.members == 0 && time.Since(s.failed) >= scopeTTL {
				t.remove(s)
			}
		}
	}
}
