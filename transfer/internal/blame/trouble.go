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

// trouble is the state of a key whose requests fail or hang. It is guarded by Tracker.mu.
type trouble struct {
	kind        Kind
	name, host  string
	depth       int  // the length of the shortest prefix of name without a success since latest
	current     bool // the trouble counts as evidence; a success nearby clears this until it recurs
	silent      bool // a request is hanging
	hung        bool // the latest failed request had been hanging
	interrupted bool // see Interrupt
	failures    int

	since  time.Time     // when the first request failed or began to hang
	latest time.Time     // when the latest request failed or began to hang
	waited time.Duration // the highest value passed to Turn

	scope  *scope // nil if only the key itself is blamed
	common string // the value of scope.common once the key had joined
}

// weigh applies the success of another name, in an operation that began at the given time. An
// operation that began before the trouble does not show that its prefix still works.
func (tr *trouble) weigh(name string, began time.Time) {
	switch {
	case !strings.HasPrefix(name, tr.name[:tr.depth]):
	case !began.Before(tr.latest):
		tr.depth = min(commonLen(name, tr.name)+1, len(tr.name))
	case !tr.silent:
		tr.current = false
	}
}

// troubleOf returns the trouble of a key with a kind of request, and creates it if necessary.
func (t *Tracker) troubleOf(k *Key, kind Kind, since time.Time) *trouble {
	old := k.trouble
	if old != nil && old.kind == kind {
		return old
	}
	tr := &trouble{kind: kind, since: since}
	tr.name, tr.host = k.name(kind)
	tr.depth = len(tr.host)
	if old == nil {
		t.troubled = append(t.troubled, k)
	} else {
		t.leave(old)
		tr.since, tr.waited = old.since, old.waited
	}
	k.trouble = tr
	return tr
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
	tr := t.troubleOf(k, kind, now)
	tr.hung, tr.current, tr.latest = tr.silent, true, now
	tr.failures++
	tr.setSilent(false)
	// A host that accepts no connection is evidence enough, and has no breaker to wait for it.
	op, _ := errors.AsType[*net.OpError](err)
	t.place(tr, tr.host != "" && op != nil && op.Op == "dial")
	s := tr.scope
	if s == nil {
		return Retry
	}
	if tr.interrupted {
		tr.hung = true // Several parts may have been interrupted.
		return Wait
	}
	s.err, s.failed, s.hangs = err, now, tr.hung
	if s.dooms(tr.name) || !began.Before(s.formed) && max(now.Sub(tr.since), tr.waited) >= t.grace(s) {
		return GiveUp
	}
	return Wait
}

// GaveUp records that a key's operation has failed for good.
func (t *Tracker) GaveUp(k *Key) {
	t.mu.Lock()
	defer t.unlock()
	if tr := k.trouble; tr != nil && tr.scope != nil {
		s := tr.scope
		s.givenUp++
		if max(time.Since(tr.since), tr.waited) >= t.grace(s) && !s.dooms(tr.common) {
			s.doomed = &tr.common
		}
	}
	t.forget(k)
}

// Turn returns the next step for a key that got the verdict Wait. The argument waited is the sum of
// the operation's pauses in scopes.
func (t *Tracker) Turn(k *Key, waited time.Duration) Verdict {
	t.mu.Lock()
	defer t.unlock()
	tr := k.trouble
	if tr == nil || tr.scope == nil {
		return Retry
	}
	s, now := tr.scope, time.Now()
	tr.waited = max(tr.waited, waited)
	switch {
	case s.dooms(tr.name) && s.hangs:
		s.givenUp++
		t.forget(k)
		return GiveUp
	case tr.interrupted && now.Sub(tr.latest) < interruptedPause:
		return Wait
	case s.dooms(tr.name), tr.waited >= t.grace(s), tr.hung && now.Sub(tr.latest) >= hangPause:
	case tr.hung || now.Before(s.nextTurn):
		return Wait
	default:
		s.nextTurn = now.Add(turnInterval)
	}
	tr.interrupted = false
	return Retry
}

// Hangs records that a request for a key has made no progress since the given time.
func (t *Tracker) Hangs(k *Key, kind Kind, since time.Time) {
	t.mu.Lock()
	defer t.unlock()
	tr := t.troubleOf(k, kind, since)
	if !tr.silent {
		tr.latest = since
	}
	tr.current = true
	tr.setSilent(true)
	t.place(tr, false)
}

// Interrupt reports whether the hanging requests of a key may be canceled, and if so records that
// their failure is no evidence. Trials and the oldest request of a scope go on, because the store
// may only be slow.
func (t *Tracker) Interrupt(k *Key) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	tr := k.trouble
	if tr == nil || tr.scope == nil || !tr.silent || k.trial {
		return false
	}
	var oldest *trouble
	for _, other := range t.troubled {
		if o := other.trouble; o.scope == tr.scope && o.silent && (oldest == nil || o.latest.Before(oldest.latest)) {
			oldest = o
		}
	}
	tr.interrupted = tr != oldest
	return tr.interrupted
}

func (tr *trouble) setSilent(silent bool) {
	if tr.scope != nil && silent != tr.silent {
		if silent {
			tr.scope.silent++
		} else {
			tr.scope.silent--
		}
	}
	tr.silent = silent
}

// State describes the trouble of a key.
type State struct {
	Troubled bool
	Hanging  Kind // the kind of request that hangs; 0 if none does
	InScope  bool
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
	if tr := k.trouble; tr != nil {
		state = State{Troubled: true, InScope: tr.scope != nil, Early: tr.scope != nil && tr.scope.isYoung()}
		if tr.silent {
			state.Hanging = tr.kind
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

// Refusal returns an error if a request should not be sent, because its key is in a doomed scope
// whose requests hang. Any other request is cheap enough to be tried once.
func (t *Tracker) Refusal(k *Key, kind Kind, op string) error {
	if !t.active.Load() {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	name, host := k.name(kind)
	for _, s := range t.scopes[host] {
		if s.kind&kind != 0 && !k.trial && s.dooms(name) && s.hangs && s.isFresh() {
			return &store.Error{Op: op, Key: k.Name, Class: store.Transient, Err: errUntried, Hint: "retry when the server responds"}
		}
	}
	return nil
}
