// Package conformance checks that a store satisfies the contracts of package store. Package storetest
// runs all checks in tests, and "brigade remote test --full" runs those that depend on the server.
package conformance

import (
	"context"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Harness provides one empty store to test, and describes its limitations.
type Harness struct {
	// Store is the store under test, opened as a destination. If it is nil, NewStore is used to
	// open one.
	Store store.Destination
	// NewStore opens another handle on the same location. It is nil if the store supports only one
	// handle.
	NewStore func(role store.Role) store.Destination
	// LeftOvers returns anything that should not exist when no write is in flight, such as
	// temporary files. It must inspect the backend directly rather than through the store, and is
	// nil if that is impossible.
	LeftOvers func() []string
	// Refuses returns why a key is invalid in this store, or "" if it is valid. Nil means that all
	// keys are valid.
	Refuses func(key string) string
	// HidesUploads is set if open uploads cannot be listed.
	HidesUploads bool
	// CopiesAsIs is set if Copy fails with class Permanent when asked to change the metadata.
	CopiesAsIs bool
	// ChecksSums is set if the store verifies the checksums sent with a write and rejects wrong
	// ones.
	ChecksSums bool
	// KeepsUploads is set if uploads cannot be aborted, and instead expire after some time.
	KeepsUploads bool
	// Forgets lists the properties that the server accepts but does not store. Valid values are
	// "class", "tags", "access" and "encryption".
	Forgets []string
	// RejectsClasses is set if the server rejects the provider's storage classes. The engine then
	// repeats the write without one.
	RejectsClasses bool
	// CreatesDespiteETag is set if a write with an ETag condition may create a missing key.
	CreatesDespiteETag bool
	// DeletesDespiteETag is set for an emulator that ignores the condition of a deletion.
	DeletesDespiteETag bool
	// NoUploads is the reason why no multipart upload may be started, or "".
	NoUploads string
	// Retries is set if requests are repeated after temporary errors, as in a job.
	Retries bool
	// Class is the storage class of the writes that do not choose one. It is usually zero.
	Class store.StorageClass
	// ClockOffset is the server's clock minus this machine's.
	ClockOffset time.Duration
}

// writable returns m without the properties that the server rejects.
func (h Harness) writable(m store.Metadata) store.Metadata {
	if h.RejectsClasses {
		m.Class = store.StorageClass{}
	}
	return m
}

// refuses returns why a key cannot be tested, or "".
func (h Harness) refuses(key string) string {
	if h.Refuses == nil {
		return ""
	}
	return h.Refuses(key)
}

// check is one test case of the suite.
type check struct {
	name string
	// topic groups the checks that depend on the server, and are safe to run in a bucket that is in
	// use. It is "" for the others.
	topic string
	// lacks returns why the case does not apply to a store, or "" if it does. Nil means that it
	// always applies.
	lacks func(Harness) string
	run   func(t *T, h Harness)
}

// Check is a check that can be run.
type Check struct {
	Name  string
	Topic string // one of Topics, or "" if the check is only for tests
	check check
}

// The topics. They appear in JSON output, so they must not change.
const (
	topicObjects    = "objects"
	topicRanges     = "ranges"
	topicKeys       = "odd keys"
	topicOrder      = "listing order"
	topicPages      = "listing pages"
	topicConditions = "conditions"
	topicChecksums  = "checksums"
	topicUploads    = "large objects"
	topicMetadata   = "metadata"
	topicCopy       = "copy"
	topicDeletion   = "deletion"
	topicVersions   = "versions"
)

// Topics returns the topics in the order in which they should be checked.
func Topics() []string {
	return []string{
		topicObjects, topicDeletion, topicRanges, topicKeys, topicOrder, topicPages, topicConditions, topicChecksums,
		topicUploads, topicMetadata, topicCopy, topicVersions,
	}
}

// Checks returns all checks.
func Checks() (all []Check) {
	for _, c := range slices.Concat(
		objectChecks(), listChecks(), writeChecks(), multipartChecks(), otherChecks(), detailChecks(), fidelityChecks(), versionChecks(),
	) {
		all = append(all, Check{c.name, c.topic, c})
	}
	return all
}

// Run runs the check on an empty store, and leaves what it has written there. Once stop is closed,
// it starts no further write. That lets the caller end it without canceling a request, whose effect
// would be unknown.
func (c Check) Run(ctx context.Context, h Harness, stop <-chan struct{}) Outcome {
	t := &T{ctx: ctx, stop: stop, class: h.Class, retries: h.Retries}
	if c.check.lacks != nil {
		t.outcome.Lacks = c.check.lacks(h)
	}
	if t.outcome.Lacks != "" {
		return t.outcome
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		c.check.run(t, h)
		noLeftOvers(t, h)
	}()
	<-done
	return t.outcome
}

func noLeftOvers(t *T, h Harness) {
	if h.LeftOvers == nil {
		return
	}
	if left := h.LeftOvers(); len(left) > 0 {
		t.Errorf("found leftovers %q, want none", left)
	}
}
