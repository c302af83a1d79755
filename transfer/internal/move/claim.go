package move

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Moves that form a cycle could each take the next one's source object for their copy, and all
// delete. They may share nothing but the stores, so they exclude each other with claims. A claim is
// a temporary object beside a copy, and means that a deletion depends on that copy. Its name follows
// from the last element of the key, so it is the same under any root and any name of the server.
//
// A move claims its copy, checks for a claim on its source object, confirms the copy, and deletes.
// Each move writes before it reads, so at least one in a cycle sees a claim and keeps its object.
// A claim may also appear after that check. The move then keeps its own claim until that one
// is gone, which protects the next copy on behalf of the move that relied on the deleted object.
//
// A claim has one owner, whose token is its content. If two moves to the same key shared it, the first
// to finish would remove it while the other still depends on it.
//
// A move from a file system writes no claim. It checks for one while the file lacks its name, when no
// other move can begin to rely on it.

const (
	// claimLifetime is how long other moves respect a claim that a killed job has left behind.
	claimLifetime = 10 * time.Minute
	// claimWindow is how long a move acts on its own claim. The rest of the lifetime allows for slow
	// requests and for errors in the clocks.
	claimWindow = 2 * time.Minute
	// A move that finds a claim tries claimAttempts times, about claimPause apart.
	claimAttempts = 10
	claimPause    = 300 * time.Millisecond
	// holdAttempts is how often a move checks for the end of another's claim before it leaves its own.
	holdAttempts = 100
)

var (
	errClaimed = &refusal{store.Changed,
		"another move takes this object for its copy, or did when it was killed in the last 10 minutes"}
	errCopyClaimed = &refusal{store.Changed,
		"another move to the same key is in progress, or was when it was killed in the last 10 minutes"}
	errSlowChecks = &refusal{store.Transient, "the last checks before the deletion took too long"}
)

// These errors of Env.TakesClaims keep a source object, because another move could delete its copy.
var (
	ErrClaimsStay error = &refusal{store.Auth, "a move from a bucket must be able to delete its temporary objects " +
		"(.brigade-*.tmp) at the destination, and with versioning to list and delete their versions"}
	ErrUnprotected error = &refusal{text: "the destination might lock a temporary object, and the copy shows no lock " +
		"or version that protects it from another move; copy the object and delete it yourself"}
)

// ClaimKey returns the key of the claim on an object. All releases must agree on it, and so must
// isClaim in package file.
func ClaimKey(key string) string {
	dir := parent(key)
	return dir + store.ProbePrefix("claim", key[len(dir):]) + "0.0" + store.TempSuffix
}

// claimState is what a move knows about its claim on the copy.
type claimState int

const (
	claimAbsent  claimState = iota
	claimUnknown            // a response was lost, or an earlier owner of the task may have left it
	claimHeld
)

// unlessClaimed calls try until no other move's claim is in its way, or it runs out of attempts.
func (m *mover) unlessClaimed(ctx context.Context, try func() (kept, err error)) (kept, err error) {
	for attempt := 1; ; attempt++ {
		kept, err = try()
		if !errors.Is(kept, errClaimed) && !errors.Is(kept, errCopyClaimed) || attempt == claimAttempts {
			return kept, err
		}
		m.releaseClaim(ctx) // The other move may be waiting for this one.
		pause := claimPause/2 + rand.N(claimPause)
		if err := m.env.Requests().Pause(ctx, pause); err != nil {
			return nil, request.Canceled(err)
		}
	}
}

// checkUnclaimed returns errClaimed as kept if another move relies on the source object. It makes
// one attempt.
func (m *mover) checkUnclaimed(ctx context.Context, source request.Store) (kept, err error) {
	claim, err := source.StatOnce(ctx, ClaimKey(m.key))
	switch store.ClassOf(err) {
	case "":
		if m.Now().Sub(storedAt(&claim)) < claimLifetime {
			return errClaimed, nil
		}
	case store.NotFound, store.Permanent, store.Misconfigured: // The last two mean an invalid key.
	default:
		return nil, fmt.Errorf("check for another move: %w", err)
	}
	return nil, nil
}

// takeClaim makes one attempt to claim the copy, or to renew the claim.
func (m *mover) takeClaim(ctx context.Context) (kept, err error) {
	found, err := m.destination.StatOnce(ctx, ClaimKey(m.key))
	condition := store.Condition{ETag: found.ETag}
	switch {
	case store.ClassOf(err) == store.NotFound:
		condition = store.Condition{Absent: true}
	case err != nil:
		return nil, fmt.Errorf("claim the copy: %w", err)
	case !m.ownsClaim(ctx) && !m.hasExpired(ctx, &found):
		m.claim = claimAbsent
		return errCopyClaimed, nil
	}
	m.claim = claimUnknown
	switch err := m.env.PutClaim(ctx, ClaimKey(m.key), condition); store.ClassOf(err) {
	case "":
		m.claim = claimHeld
		return nil, nil
	case store.Precondition:
		return errCopyClaimed, nil
	case store.NotFound: // The caller would take it for a deleted source object.
		return errNoCopy, nil
	default:
		return nil, fmt.Errorf("claim the copy: %w", err)
	}
}

// ownsClaim reports whether the claim on the copy is known to have this job's token.
func (m *mover) ownsClaim(ctx context.Context) bool {
	token := m.env.ClaimToken()
	var owner []byte
	err := m.env.Requests().RetryRead(ctx, func() error {
		body, _, err := m.destination.Open(ctx, ClaimKey(m.key), store.OpenOptions{Length: -1})
		if err != nil {
			return err
		}
		defer body.Close()
		owner, err = io.ReadAll(io.LimitReader(body, int64(len(token))+1))
		return err
	})
	return err == nil && string(owner) == token
}

// hasExpired reports whether a claim at the destination is known to have expired, by that store's clock.
func (m *mover) hasExpired(ctx context.Context, claim *store.Object) bool {
	now, err := m.destination.Check(ctx)
	return err == nil && cmp.Or(now, m.Now()).Sub(storedAt(claim)) >= claimLifetime
}

// releaseClaim removes the claim on the copy, if there is one. If the move that relied on the
// deleted source object does not finish, the claim is left to expire.
func (m *mover) releaseClaim(ctx context.Context) {
	if m.claim == claimAbsent {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	held := m.claim == claimHeld || m.ownsClaim(ctx)
	m.claim = claimAbsent
	if !held {
		return
	}
	requests := m.env.Requests()
	for attempt := 1; m.mayBeDeleted; attempt++ {
		var kept error
		err := requests.RetryRead(ctx, func() (err error) {
			kept, err = m.checkUnclaimed(ctx, m.source)
			return err
		})
		if kept == nil && err == nil {
			break
		}
		if err != nil || attempt == holdAttempts || requests.Pause(ctx, claimPause) != nil {
			return
		}
	}
	_ = m.env.RemoveClaim(ctx, ClaimKey(m.key)) // It logs a failure, and the claim expires.
}
