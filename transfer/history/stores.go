package history

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Stores holds the source and destination of a job that copies or compares histories.
type Stores struct {
	Source      store.VersionSource
	Destination store.VersionDestination

	SourceState, DestinationState store.VersionState
	// Locks is set if the job preserves locks and the source bucket has Object Lock. Both stores
	// then implement store.VersionLocker.
	Locks bool
	// Opened is when this node opened the stores, which it does for each pass.
	Opened time.Time

	probing sync.Mutex // held while the destination is asked whether it keeps version IDs
}

// OpenSource reads the configuration of a source. If locks is set, the job preserves locks.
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

// DeletedSingle is like store.SingleObjectSource.Single, for a location that names no current
// object. The location names a deleted one if that has a history, and no key is below it.
func DeletedSingle(ctx context.Context, s store.Source) (key string, ok bool, err error) {
	versioned, lists := s.(store.VersionSource)
	single, ok := s.(store.SingleVersionSource)
	if !ok || !lists {
		return "", false, nil
	}
	below, err := versioned.ListVersions(ctx, store.VersionQuery{Max: 1})
	if err != nil || len(below.Entries) > 0 {
		return "", false, err
	}
	return single.SingleIf(func(key string) error {
		_, err := NewKeys(versioned).Stat(ctx, key)
		return err
	})
}

// HasHistories reports whether either bucket has ever had versioning. If not, each key has a single
// version, and the job is an ordinary one.
func (s *Stores) HasHistories() bool {
	return s.SourceState.HasHistory() || s.DestinationState.HasHistory()
}

// Features returns the features of the source that the job copies. s may be nil.
func (s *Stores) Features() store.Features {
	if s == nil {
		return 0
	}
	return store.FeatureVersions | (store.FeatureRetention | store.FeatureLegalHold).If(s.Locks)
}

func hasObjectLock(ctx context.Context, s store.Source) (bool, error) {
	locker, ok := s.(store.VersionLocker)
	if !ok {
		return false, unsupported(s, "locks", "S3")
	}
	return locker.HasObjectLock(ctx)
}

func errUnversioned() error {
	return misconfigured("versioning is not enabled, so each version would overwrite the previous one",
		"enable versioning on the bucket, or copy only current versions")
}

func unsupported(s store.Source, feature, stores string) error {
	return misconfigured(fmt.Sprintf("%s cannot be copied from or to %s locations", feature, s.Abilities().Scheme),
		"both the source and the destination must be "+stores)
}

func misconfigured(problem, remedy string) error {
	return &store.Error{Op: "check", Class: store.Misconfigured, Err: errors.New(problem), Hint: remedy}
}
