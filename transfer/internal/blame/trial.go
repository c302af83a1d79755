package blame

import (
	"slices"
	"strings"
	"time"
)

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
// search for other keys; see State.Early.
func (t *Tracker) Holds(k *Key) (held, early bool) {
	if !t.active.Load() {
		return false, false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.holder(k)
	return s != nil, s != nil && s.awaitsBreaker()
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
		} else if !s.awaitsBreaker() {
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
	due := !now.Before(s.nextTrial) && (s.hanging == 0 || s.trials < maxHangingTrials)
	isOutside := func(i int) bool { return !strings.HasPrefix(nameOf(i), s.common) }
	switch {
	case due:
		s.trials++
	case s.trial != nil: // The previous trial has no result yet.
		return -1
	case s.members > 0 && !slices.ContainsFunc(candidates, isOutside): // The members' retries test these keys' prefix.
		return -1
	}
	s.nextTrial = now.Add(min(minTrialInterval<<min(s.trials, maxHangingTrials), maxTrialInterval))
	return t.leastSimilar(s, candidates, nameOf)
}

// leastSimilar returns the candidate whose name shares the shortest prefix with the members of a scope,
// because it is the most likely to succeed.
func (t *Tracker) leastSimilar(s *scope, candidates []int, nameOf func(int) string) int {
	var failing []string
	for _, k := range t.failing {
		if k.fault.scope == s {
			failing = append(failing, k.fault.name)
		}
	}
	failing = append(failing, s.common)
	slices.Sort(failing)
	best, least := -1, 0
	for _, i := range candidates {
		name := nameOf(i)
		at, _ := slices.BinarySearch(failing, name)
		shared := max(commonLen(name, failing[max(at-1, 0)]), commonLen(name, failing[min(at, len(failing)-1)]))
		if best < 0 || shared <= least {
			best, least = i, shared
		}
	}
	return best
}
