package move

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// Opposite moves could each take the other's source object for their copy, and both delete. The
// state rejects those that it knows. To notice one on another machine, a move from a bucket keeps a
// marker in the root of its destination, named after its source. Before it deletes, a move looks
// for the marker that the opposite move would have. Each writes before it reads, so at least one of
// the two sees the other.
//
// A move from a file system needs no marker. It looks for one while a file lacks its name, when no
// other move can begin to rely on that file.

const (
	// markerLifetime is how long a temporary object counts, unless its job writes it again.
	markerLifetime = 20 * time.Minute
	markerRefresh  = markerLifetime / 4
)

// markerOf returns the key of the marker of a move from a path, such as Options.From. The path
// omits the server, which other machines may know by another name. All releases must agree on the
// key.
func markerOf(from string) string {
	return store.ProbePrefix("move", strings.Trim(from, "/")) + "1.0" + store.TempSuffix
}

// Marker is the marker of one pass on one node. The zero value has not been written.
type Marker struct {
	mu      sync.Mutex
	written time.Time              // when it was last written, or found to be impossible
	remove  atomic.Pointer[func()] // nil if the destination has no marker
	// overlap is set once the two sides seem to be the same storage. The pass then deletes only
	// the objects whose copies it has created.
	overlap atomic.Pointer[refusal]
}

// holdMarker writes the marker if that is due, and if it can be removed again. It reports whether
// the destination has it. sample is the key of any object there.
func (r Rules) holdMarker(ctx context.Context, env Env, sample string) (held bool, err error) {
	k, key, now := r.Marker, markerOf(r.Options.From), r.Now()
	k.mu.Lock()
	defer k.mu.Unlock()
	if now.Sub(k.written) < markerRefresh {
		return k.remove.Load() != nil, nil
	}
	removable, err := env.CanRemoveTemp(ctx, sample)
	if removable {
		err = env.PutTemp(ctx, key, store.Condition{})
		if !store.IsDenied(err) { // Even a write that has failed may have arrived.
			k.remove.Store(new(func() { env.RemoveTemp(key) }))
		}
	}
	if request.IsAborted(err) {
		return false, err
	}
	k.written = now // The move can do without its marker.
	return removable && err == nil, nil
}

// Remove deletes the marker, if there is one.
func (k *Marker) Remove() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if remove := k.remove.Swap(nil); remove != nil {
		(*remove)()
	}
	k.written = time.Time{}
	k.overlap.Store(nil)
}

// testConditions reports whether the destination is known to reject a write whose condition is
// false. A server that ignores conditions responds as if they were true, so it is asked to create
// the marker twice.
func (r Rules) testConditions(ctx context.Context, env Env, sample string) (bool, error) {
	to := env.Requests().Destination().Raw
	if _, ok := to.(interface{ CompletesUnconditionally() }); ok {
		return false, nil
	}
	if !to.Abilities().Conditional || !store.MayIgnoreHeaders(to) {
		return to.Abilities().Conditional, nil
	}
	if held, err := r.holdMarker(ctx, env, sample); !held {
		return false, err
	}
	err := env.PutTemp(ctx, markerOf(r.Options.From), store.Condition{Absent: true})
	if request.IsAborted(err) {
		return false, err
	}
	e, ok := errors.AsType[*store.Error](err)
	return ok && e.Class == store.Precondition && e.Status != 0, nil // Without a status, the check was the client's own.
}

// guardAgainstOpposite writes the marker and then sets t.objection, when that is due. An
// application that takes the copies would take the marker too, and one object is not worth it.
func (t *Task) guardAgainstOpposite(ctx context.Context, key string) (err error) {
	now := t.Now()
	if now.Sub(t.checked) < time.Minute {
		return nil
	}
	t.checked = now
	if !t.Options.Handoff && !t.Single {
		if _, err := t.holdMarker(ctx, t.env, key); err != nil {
			return err
		}
	}
	requests := t.env.Requests()
	err = requests.RetryRead(ctx, func() (err error) {
		t.objection, err = t.checkOpposite(ctx, requests)
		return err
	})
	if t.objection != nil && t.Options.From == t.Options.To { // The marker may be the move's own.
		if result, _ := probe(ctx, t.env, "", []string{""}, key); result == mount.Same {
			t.objection = errSameObject
		}
	}
	return err
}

// checkOpposite returns a refusal if the source has the marker of an opposite move. It makes one
// attempt.
func (r Rules) checkOpposite(ctx context.Context, c request.Client) (kept, err error) {
	if c.Destination().Raw.Abilities().HasDirectories() {
		return nil, nil
	}
	key := markerOf(r.Options.To)
	marker, err := c.Source().StatOnce(ctx, key)
	switch class := store.ClassOf(err); {
	case err == nil && r.Now().Add(r.SourceOffset).Sub(storedAt(&marker)) < markerLifetime:
		return &refusal{store.Changed, fmt.Sprintf("a move in the opposite direction is running; "+
			"if that move was killed, delete %s at the source, or wait 20 minutes", key)}, nil
	case class.MayPass(), request.IsAborted(err):
		return nil, fmt.Errorf("check for an opposite move: %w", err)
	}
	return nil, nil
}
