package blame

import (
	"errors"
	"maps"
	"net"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	// Silence is how long a request may go without progress before it counts as hanging, unless its
	// host is known to be slow.
	Silence = 2 * time.Second
	// slownessMemory is how long a slow response is remembered, as a multiple of its duration.
	slownessMemory = 10
	// turnInterval is the time between two retries in one scope.
	turnInterval = time.Second
	// hangPause is how long a key in a scope waits for the trials after its own request has timed
	// out.
	hangPause = 10 * time.Second
	// interruptedPause replaces hangPause after Interrupt. The trials have timed out by then.
	interruptedPause = 75 * time.Second
)

// fault is the state of a key whose requests fail or hang. It is guarded by Tracker.mu.
type fault struct {
	kind        Kind
	name, host  string
	depth       int  // the length of the shortest prefix of name without a success since latest
	current     bool // the fault counts as evidence; a success nearby clears this until it recurs
	hanging     bool // a request is hanging
	hung        bool // the latest failed request had been hanging
	interrupted bool // see Interrupt
	failures    int
	err         error // of the latest failed request; nil if requests have only hung

	since  time.Time     // when the first request failed or began to hang
	latest time.Time     // when the latest request failed or began to hang
	waited time.Duration // the highest value passed to Turn

	scope  *scope // nil if only the key itself is blamed
	common string // the value of scope.common once the key had joined
}

// recordSuccess applies the success of another name, in an operation that began at the given time. An
// operation that began before the fault does not show that its prefix still works.
func (f *fault) recordSuccess(name string, began time.Time) {
	switch {
	case !strings.HasPrefix(name, f.name[:f.depth]):
	case !began.Before(f.latest):
		f.depth = min(commonLen(name, f.name)+1, len(f.name))
	case !f.hanging:
		f.current = false
	}
}

// faultOf returns the fault of a key with a kind of request, and creates it if necessary.
func (t *Tracker) faultOf(k *Key, kind Kind, since time.Time) *fault {
	old := k.fault
	if old != nil && old.kind == kind {
		return old
	}
	f := &fault{kind: kind, since: since}
	f.name, f.host = k.name(kind)
	f.depth = len(f.host)
	if old == nil {
		t.failing = append(t.failing, k)
	} else {
		t.leave(old)
		f.since, f.waited = old.since, old.waited
	}
	k.fault = f
	return f
}

// Verdict is the next step for a key whose request has failed.
type Verdict int

// The verdicts.
const (
	Retry  Verdict = iota // only the key is blamed, so the usual attempts apply
	Wait                  // the key's scope is blamed, so it waits for its Turn and uses up no attempts
	GiveUp                // the key's scope has been failing for too long
)

// Failed records that an attempt which began at the given time has failed with a temporary error.
func (t *Tracker) Failed(k *Key, kind Kind, began time.Time, err error) Verdict {
	t.mu.Lock()
	defer t.unlock()
	now := time.Now()
	f := t.faultOf(k, kind, now)
	f.hung, f.current, f.latest = f.hanging, true, now
	f.failures++
	f.err = err
	f.setHanging(false)
	// A host that accepts no connection is evidence enough, and has no breaker to wait for it.
	op, _ := errors.AsType[*net.OpError](err)
	t.assignScope(f, f.host != "" && op != nil && op.Op == "dial")
	s := f.scope
	if s == nil {
		return Retry
	}
	if f.interrupted {
		f.hung = true // Several parts may have been interrupted.
		return Wait
	}
	s.err, s.failed, s.timedOut = err, now, f.hung
	if s.failsFast(f.name) || !began.Before(s.created) && max(now.Sub(f.since), f.waited) >= t.grace(s) {
		return GiveUp
	}
	return Wait
}

// GaveUp records that a key's operation has failed for good.
func (t *Tracker) GaveUp(k *Key) {
	t.mu.Lock()
	defer t.unlock()
	if f := k.fault; f != nil && f.scope != nil {
		s := f.scope
		s.givenUp++
		if max(time.Since(f.since), f.waited) >= t.grace(s) && !s.failsFast(f.common) {
			s.failFast = &f.common
		}
	}
	t.forget(k)
}

// Turn returns the next step for a key that got the verdict Wait. The argument waited is the sum of
// the operation's pauses in scopes.
func (t *Tracker) Turn(k *Key, waited time.Duration) Verdict {
	t.mu.Lock()
	defer t.unlock()
	f := k.fault
	if f == nil || f.scope == nil {
		return Retry
	}
	s, now := f.scope, time.Now()
	f.waited = max(f.waited, waited)
	switch {
	case s.failsFast(f.name) && s.timedOut:
		s.givenUp++
		t.forget(k)
		return GiveUp
	case f.interrupted && now.Sub(f.latest) < interruptedPause:
		return Wait
	case s.failsFast(f.name), f.waited >= t.grace(s): // The key gets its last attempt.
	case f.hung && now.Sub(f.latest) >= hangPause:
	case f.hung || now.Before(s.nextTurn):
		return Wait
	default:
		s.nextTurn = now.Add(turnInterval)
	}
	f.interrupted = false
	return Retry
}

// Hangs records that a request for a key has made no progress since the given time.
func (t *Tracker) Hangs(k *Key, kind Kind, since time.Time) {
	t.mu.Lock()
	defer t.unlock()
	f := t.faultOf(k, kind, since)
	if !f.hanging {
		f.latest = since
	}
	f.current = true
	f.setHanging(true)
	t.assignScope(f, false)
}

// Interrupt reports whether the hanging requests of a key may be canceled, and if so records that
// their failure is no evidence. Trials and the oldest request of a scope go on, because the store
// may only be slow.
func (t *Tracker) Interrupt(k *Key) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := k.fault
	hangsInScope := f != nil && f.scope != nil && f.hanging
	if !hangsInScope || k.trial {
		return false
	}
	var oldest *fault
	for _, other := range t.failing {
		o := other.fault
		if o.scope != f.scope || !o.hanging {
			continue
		}
		if oldest == nil || o.latest.Before(oldest.latest) {
			oldest = o
		}
	}
	f.interrupted = f != oldest
	return f.interrupted
}

func (f *fault) setHanging(hanging bool) {
	if f.scope != nil && hanging != f.hanging {
		if hanging {
			f.scope.hanging++
		} else {
			f.scope.hanging--
		}
	}
	f.hanging = hanging
}

// State describes the fault of a key.
type State struct {
	Failing bool
	Hanging Kind // the kind of request that hangs; 0 if none does
	InScope bool
	// Early is set while the key's scope may still turn out to be an outage or an overload.
	// Starting other keys would not help then.
	Early bool
}

// StateOf returns the state of a key.
func (t *Tracker) StateOf(k *Key) (state State) {
	if !t.active.Load() {
		return state
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if f := k.fault; f != nil {
		state = State{Failing: true, InScope: f.scope != nil, Early: f.scope != nil && f.scope.awaitsBreaker()}
		if f.hanging {
			state.Hanging = f.kind
		}
	}
	return state
}

// slowness is a response that came after its request had counted as hanging.
type slowness struct {
	took    time.Duration
	expires time.Time
}

func (t *Tracker) learnSlowness(host string, took time.Duration) {
	now := time.Now()
	if t.slow == nil {
		t.slow = map[string]slowness{}
	}
	maps.DeleteFunc(t.slow, func(_ string, s slowness) bool { return now.After(s.expires) })
	if took > t.slow[host].took {
		t.slow[host] = slowness{took, now.Add(slownessMemory * took)}
	}
}

// Patience returns how long a kind of request for a key may go without progress.
func (t *Tracker) Patience(k *Key, kind Kind) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, host := k.name(kind)
	if s := t.slow[host]; time.Now().Before(s.expires) {
		return max(Silence, 2*s.took)
	}
	return Silence
}

// errUntried is the cause of the errors that Refusal returns.
var errUntried = errors.New("not tried, because the requests for similar keys time out")

// IsUntried reports whether err comes from Refusal.
func IsUntried(err error) bool { return errors.Is(err, errUntried) }

// Refusal returns an error if a request should not be sent, because its key is below a fail-fast
// prefix whose requests time out. Any other request is cheap enough to be tried once.
func (t *Tracker) Refusal(k *Key, kind Kind, op string) error {
	if !t.active.Load() {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	name, host := k.name(kind)
	for _, s := range t.scopes[host] {
		if s.kind&kind != 0 && !k.trial && s.refuses(name) {
			return &store.Error{Op: op, Key: k.Name, Class: store.Transient, Err: errUntried, Hint: "retry when the server responds"}
		}
	}
	return nil
}
