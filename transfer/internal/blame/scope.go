package blame

import (
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	// A scope needs minKeys troubled keys, or minFailures failed attempts. The latter is more than
	// two keys can make, unless they have several parts.
	minKeys, minFailures = 4, 12

	// Grace is how long the keys of a scope wait for it to recover.
	Grace = 30 * time.Second
	// WriteGrace replaces Grace while the destination may be rejecting all writes. A store that has
	// lost some of its disks does that, but still passes the probes of its breaker.
	WriteGrace = 2 * time.Minute

	// youth is how long a scope waits for a breaker to open, before it tries other keys.
	youth = 2 * time.Second
	// The time between two trials doubles, because each may hang until its timeout.
	minTrialInterval, maxTrialInterval = 2 * time.Second, 30 * time.Second
	// maxHangingTrials bounds the trials on a file system, whose calls never time out.
	maxHangingTrials = 8

	// A doomed scope needs a new trial after staleAfter without evidence, and is forgotten after
	// scopeTTL, which is shorter than the delay before a job's first retry.
	staleAfter, scopeTTL = 10 * time.Second, 45 * time.Second

	// maxThrottled is the number of keys that fail in a scope that covers the job, before the job
	// stops.
	maxThrottled = 100
)

// scope is a prefix below which requests to one store fail or hang. It is guarded by Tracker.mu.
type scope struct {
	kind   Kind // the kinds of the troubled keys, which are all at one side
	host   string
	prefix string  // no request below this prefix has succeeded, so its keys are held back
	common string  // the common prefix of the troubled keys; starts with prefix
	doomed *string // the prefix that has failed for the whole grace period; nil if none has
	// bounded is set once a request has succeeded outside the scope, which rules out an outage.
	bounded bool

	since, formed   time.Time // when the first key's trouble began, and when the scope was created
	members, silent int       // the numbers of troubled keys, and of those with a hanging request
	givenUp         int       // the number of keys that have failed for good

	err    error     // the latest failure; nil if requests have only been hanging
	failed time.Time // the time of err
	hangs  bool      // err ended a hanging request
	warned bool      // WriteOutage has logged the scope

	nextTurn, nextTrial time.Time
	trials              int
	trial               *Key // the latest trial, until it has a result
}

func (s *scope) dooms(name string) bool { return s.doomed != nil && strings.HasPrefix(name, *s.doomed) }

func (s *scope) isYoung() bool { return !s.bounded && s.doomed == nil && time.Since(s.formed) < youth }

func (s *scope) isFresh() bool { return s.silent > 0 || time.Since(s.failed) < staleAfter }

// holds reports whether a new key has to wait.
func (s *scope) holds(name string) bool {
	switch {
	case !s.dooms(name):
		return strings.HasPrefix(name, s.prefix)
	case s.hangs:
		return !s.isFresh()
	}
	return s.silent > 0
}

// grace returns how long the keys of a scope wait. A store that has never accepted a write may
// never do so, unless it only asks to retry later.
func (t *Tracker) grace(s *scope) time.Duration {
	if s.kind&Writes != 0 && !s.bounded && (t.written.Load() != nil || store.ClassOf(s.err) == store.Throttled) {
		return WriteGrace
	}
	return Grace
}

// coversJob reports whether no prefix explains a scope. Nothing has succeeded since it began, and
// the job's latest write, if any, went to the same prefix.
func (t *Tracker) coversJob(s *scope) bool {
	if last := t.written.Load(); last != nil {
		return !s.bounded && strings.HasPrefix(last.Name, s.common)
	}
	return !s.bounded && store.ClassOf(s.err) == store.Throttled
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

// place adds a troubled key to the scope that covers it. If there is none, it creates one, provided
// that the key suffices or enough others share its prefix.
func (t *Tracker) place(tr *trouble, suffices bool) {
	if tr.scope != nil {
		return
	}
	for _, s := range t.scopes[tr.host] {
		if s.kind.sameSide(tr.kind) && strings.HasPrefix(tr.name, s.prefix) {
			s.join(tr)
			return
		}
	}
	prefix, failures := tr.name[:tr.depth], 0
	var peers []*trouble
	for _, k := range t.troubled {
		p := k.trouble
		if p.kind.sameSide(tr.kind) && p.host == tr.host && p.current && p.scope == nil && p.depth <= tr.depth && strings.HasPrefix(p.name, prefix) {
			peers, failures = append(peers, p), failures+p.failures
		}
	}
	if len(peers) < minKeys && failures < minFailures && !suffices {
		return
	}
	now := time.Now()
	s := &scope{
		kind: tr.kind, host: tr.host, prefix: prefix, common: tr.name, bounded: tr.depth > len(tr.host),
		since: now, formed: now, nextTrial: now.Add(youth + minTrialInterval),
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

func (s *scope) join(tr *trouble) {
	s.common = s.common[:commonLen(s.common, tr.name)]
	tr.scope, tr.common, tr.depth = s, s.common, max(tr.depth, len(s.prefix))
	s.kind |= tr.kind
	s.members++
	if tr.silent {
		s.silent++
	}
	if s.trial != nil && s.trial.trouble == tr {
		s.trial = nil
	}
}

// leave takes a key out of its scope. A scope that is not doomed ends with its last key.
func (t *Tracker) leave(tr *trouble) {
	s := tr.scope
	if s == nil {
		return
	}
	tr.scope = nil
	s.members--
	if tr.silent {
		s.silent--
	}
	if s.members == 0 && s.doomed == nil {
		t.remove(s)
	}
}

func (t *Tracker) remove(s *scope) {
	t.scopes[s.host] = slices.DeleteFunc(t.scopes[s.host], func(other *scope) bool { return other == s })
	if len(t.scopes[s.host]) == 0 {
		delete(t.scopes, s.host)
	}
}

// dissolve ends a scope that a success has disproved. Its keys may form smaller ones.
func (t *Tracker) dissolve(s *scope) {
	for _, k := range t.troubled {
		if tr := k.trouble; tr.scope == s {
			tr.scope, tr.current, tr.interrupted, tr.failures = nil, false, false, 0
		}
	}
	t.remove(s)
}

// weigh applies the success of a name to a scope; see trouble.weigh.
func (t *Tracker) weigh(s *scope, name string, began time.Time) {
	switch stale := began.Before(s.since); {
	case !strings.HasPrefix(name, s.prefix):
		s.bounded = s.bounded || !stale
	case stale:
		if s.silent == 0 && s.doomed == nil {
			t.dissolve(s)
		}
	case strings.HasPrefix(name, s.common):
		t.dissolve(s)
	default:
		s.prefix, s.bounded = s.common[:commonLen(name, s.common)+1], true
	}
}

// holder returns the scope that holds a new key back, or nil.
func (t *Tracker) holder(k *Key) *scope {
	for _, kind := range [...]Kind{Writes, AtSource} {
		_, host := k.name(kind)
		for _, s := range t.scopes[host] {
			if name, _ := k.name(s.kind); s.holds(name) {
				return s
			}
		}
	}
	return nil
}

// Holds reports whether a key that has not started should wait. If early is true, it is too soon to
// look for other keys; see State.Early.
func (t *Tracker) Holds(k *Key) (held, early bool) {
	if !t.active.Load() {
		return false, false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.holder(k)
	return s != nil, s != nil && s.isYoung()
}

// Release returns the indexes of the held keys that no scope holds back any longer, and of those
// that should start as trials.
func (t *Tracker) Release(held []*Key) (free, trials []int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	byScope := map[*scope][]int{}
	for i, k := range held {
		if s := t.holder(k); s == nil {
			free = append(free, i)
		} else if !s.isYoung() {
			byScope[s] = append(byScope[s], i)
		}
	}
	for s, candidates := range byScope {
		if i := t.chooseTrial(s, held, candidates); i >= 0 {
			held[i].trial, s.trial = true, held[i]
			trials = append(trials, i)
		}
	}
	return free, trials
}

// chooseTrial returns the index of the held key that should test a scope now, or -1. A key outside
// the common prefix need not wait for the interval, because it either narrows the scope or shortens
// that prefix.
func (t *Tracker) chooseTrial(s *scope, held []*Key, candidates []int) int {
	nameOf := func(i int) string {
		name, _ := held[i].name(s.kind)
		return name
	}
	now := time.Now()
	due := !now.Before(s.nextTrial) && (s.silent == 0 || s.trials < maxHangingTrials)
	isOutside := func(i int) bool { return !strings.HasPrefix(nameOf(i), s.common) }
	if !due && (s.trial != nil || s.members > 0 && !slices.ContainsFunc(candidates, isOutside)) {
		return -1
	}
	var troubled []string
	for _, k := range t.troubled {
		if k.trouble.scope == s {
			troubled = append(troubled, k.trouble.name)
		}
	}
	troubled = append(troubled, s.common)
	slices.Sort(troubled)
	best, least := -1, 0
	for _, i := range candidates {
		name := nameOf(i)
		at, _ := slices.BinarySearch(troubled, name)
		shared := max(commonLen(name, troubled[max(at-1, 0)]), commonLen(name, troubled[min(at, len(troubled)-1)]))
		if best < 0 || shared <= least {
			best, least = i, shared
		}
	}
	if due {
		s.trials++
	}
	s.nextTrial = now.Add(min(minTrialInterval<<min(s.trials, maxHangingTrials), maxTrialInterval))
	return best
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
