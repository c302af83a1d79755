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
	// SourceExcludes and DestinationExcludes match the keys of which a bucket keeps no versions,
	// although it has versioning. Each may be nil.
	SourceExcludes, DestinationExcludes KeyMatcher
	// IgnoresDeleted is set if a key that only the destination has is no difference once its newest
	// entry is a delete marker. A pass of a copy job still reports the key if its versions hold data.
	IgnoresDeleted bool
	// Locks is set if the job preserves locks and the source bucket has Object Lock. Both stores
	// then implement store.VersionLocker.
	Locks bool
	// Opened is when this node opened the stores, which it does for each pass.
	Opened time.Time

	probing sync.Mutex // held while the destination is asked whether it keeps version IDs
}

// KeyMatcher is a set of keys.
type KeyMatcher interface{ Matches(key string) bool }

// KeyFunc is a KeyMatcher. A nil KeyFunc matches no key.
type KeyFunc func(key string) bool

// Matches implements KeyMatcher.
func (f KeyFunc) Matches(key string) bool { return f != nil && f(key) }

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

// Unversioned reports whether the destination keeps no versions of a key that has some at the source.
func (s *Stores) Unversioned(key string) bool {
	return matches(s.DestinationExcludes, key) && !matches(s.SourceExcludes, key) && !isDirectory(key)
}

func matches(m KeyMatcher, key string) bool { return m != nil && m.Matches(key) }

// Features returns the features of the source that the job copies. s may be nil.
func (s *Stores) Features() store.Features {
	if s == nil {
		return 0
	}
	return store.FeatureVersions | (store.FeatureRetention | store.FeatureLegalHold).If(s.Locks)
}

func errUnversioned() error {
	return misconfigured("versioning is not enabled, so each version would overwrite the previous one",
		"enable versioning on the bucket, or copy only current versions")
}

func misconfigured(problem, remedy string) error {
	return &store.Error{Op: "check", Class: store.Misconfigured, Err: errors.New(problem), Hint: remedy}
}

func unsupported(s store.Source, feature, stores string) error {
	return misconfigured(fmt.Sprintf("%s cannot be copied from or to %s locations", feature, s.Abilities().Scheme),
		"both the source and the destination must be "+stores)
}
