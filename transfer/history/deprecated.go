package history

import (
	"context"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// OpenSource reads the configuration of a source. If locks is set, the job preserves locks.
//
// Deprecated: Set and read the fields of Stores.
func OpenSource(ctx context.Context, source store.Source, locks bool) (*Stores, error) {
	versioned, ok := source.(store.VersionSource)
	if !ok {
		return nil, unsupported(source, "versions", "S3, OSS or COS")
	}
	state, err := versioned.VersionState(ctx)
	if err != nil {
		return nil, err
	}
	s := &Stores{Source: versioned, SourceState: state, Opened: time.Now()}
	if locks {
		s.Locks, err = hasObjectLock(ctx, source)
	}
	return s, err
}

// SetDestination adds the destination, and returns an error unless it can hold the source's
// histories and locks. The argument writes is false for a job that only compares.
//
// Deprecated: Set and read the fields of Stores.
func (s *Stores) SetDestination(ctx context.Context, destination store.Source, writes bool) error {
	versioned, ok := destination.(store.VersionDestination)
	if !ok {
		return unsupported(destination, "versions", "S3, OSS or COS")
	}
	state, err := versioned.VersionState(ctx)
	if err != nil {
		return err
	}
	s.Destination, s.DestinationState = versioned, state
	// Two suspended buckets are accepted, so that a pass still works after a finished copy has been
	// given the state of its source. Append rejects any write to such a destination.
	if writes && !state.Enabled && state != s.SourceState {
		return errUnversioned()
	}
	if !s.Locks {
		return nil
	}
	lockable, err := hasObjectLock(ctx, destination)
	if err == nil && writes && !lockable {
		return misconfigured("the bucket does not have Object Lock, but the source does",
			"use a bucket that was created with Object Lock, or remove preserve.object_lock")
	}
	return err
}

// HasHistories reports whether either bucket has ever had versioning. If not, each key has a single
// version, and the job is an ordinary one.
//
// Deprecated: Set and read the fields of Stores.
func (s *Stores) HasHistories() bool {
	return s.SourceState.HasHistory() || s.DestinationState.HasHistory()
}

func hasObjectLock(ctx context.Context, s store.Source) (bool, error) {
	locker, ok := s.(store.VersionLocker)
	if !ok {
		return false, unsupported(s, "locks", "S3")
	}
	return locker.HasObjectLock(ctx)
}

func unsupported(s store.Source, feature, stores string) error {
	return misconfigured(fmt.Sprintf("%s cannot be copied from or to %s locations", feature, s.Abilities().Scheme),
		"both the source and the destination must be "+stores)
}

// StaleMarkers returns nil, because stale markers are no longer an error.
//
// Deprecated: Use Pending.Stale.
func StaleMarkers(error) []string { return nil }
