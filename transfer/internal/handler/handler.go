// Package handler defines the boundary between the pipeline of a task, which orders, admits and
// commits keys, and the handler that decides what happens to each key.
//
// A task chooses its handler once, when it starts. A handler that adds a step to another one embeds
// that handler and overrides the methods that it needs.
package handler

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/tally"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Handler processes the keys of one task. It must be safe for concurrent use.
type Handler interface {
	// Traits is called once, before the first key.
	Traits() Traits

	// NeedsWork reports whether a key needs requests if its listings compare with the result v. A
	// scan creates tasks only for such keys.
	NeedsWork(v compare.Result) bool

	// SettleListed returns the result for a key that needs no work, without sending a request. It
	// returns nil if the key has to be passed to Handle after all.
	SettleListed(src, dst *store.Object, v compare.Result) *Result

	// Handle processes a key that holds a slot. A key that fails has a Result; an error ends the
	// task. A wrapper must return the errors of its inner handler unchanged, because one of them
	// means that the key's write was deferred. Handle is then called again after the write.
	Handle(ctx context.Context, k Key) (*Result, error)
}

// Traits describes a handler's work to the pipeline. The zero value describes the copies of a pass.
type Traits struct {
	// ReadOnly is set if the handler reads both stores and writes to neither.
	ReadOnly bool
	// NoContent is set if no content passes through this node, so keys need no bandwidth.
	NoContent bool
	// Scattered is set if the keys come without listing entries, from all over the key space. Their
	// sizes are unknown at first, and their writes are confirmed with Stat instead of a listing.
	Scattered bool
	// ShortLived is set if the task's records are soon merged or dropped.
	ShortLived bool
	// MaxPending limits the keys that are dispatched but not yet committed. Zero selects the default.
	MaxPending int
}

// Key is a key that the pipeline has admitted.
type Key interface {
	// Source and Destination return the objects as they were last seen. Each is nil if that store
	// does not have the key. An object from a list may have only its key and ETag.
	Source() *store.Object
	Destination() *store.Object
	// Verdict returns the latest result of comparing the two objects.
	Verdict() compare.Result
	// Env returns the environment for this key's requests.
	Env() Env
}

// Env is the part of the engine that a handler in another package may use.
type Env interface {
	// Requests returns the client for all requests to the job's stores.
	Requests() request.Client
	// CheckLease returns an error if the task no longer belongs to this node.
	CheckLease() error
	// StatSource returns the current state of the source object o.
	StatSource(ctx context.Context, o *store.Object) (store.Object, error)
	// CompareContent compares two objects that Stat returned. It uses the checksums that their
	// stores computed, and otherwise reads one or both. Sizes and times never prove equality.
	CompareContent(ctx context.Context, src, dst *store.Object) (Comparison, error)
	// CompareXattrs describes how the extended attributes of two objects differ, or returns "" if they
	// do not or the job does not preserve them.
	CompareXattrs(ctx context.Context, src, dst *store.Object) (string, error)

	// Settle returns the result for an object with the given outcome.
	Settle(o *store.Object, outcome record.Outcome, reason string) *Result
	// Fail returns the result for an object that failed with an error of the given class.
	Fail(o *store.Object, class, reason string) *Result
	// SettleError converts an error for one object into its result, or returns the error if it must
	// end the task. Both results are nil if err is nil.
	SettleError(ctx context.Context, o *store.Object, err error) (*Result, error)
}

// Comparison is the result of comparing the content of two objects.
type Comparison struct {
	Equal bool
	By    string          // the name of the deciding check, for record.Record.Sent
	Sums  store.Checksums // the checksums of the data that was read; zero if none was
}

// Result is the outcome of one key.
type Result struct {
	Record record.Record
	Counts tally.Counts
	Class  string // the error class; "" unless the key counts as failed

	// Wrote is nil unless the task wrote the object. Before the result is committed, the pipeline
	// makes that write durable and confirms it. If that fails, it changes the outcome to Failed.
	Wrote *Write
	// RestrictedAt is the ctime that the task has given the copy by removing rights from it, or zero.
	RestrictedAt time.Time
	// Excluded is the record of the key's copy, if the key is filtered and the copy is to be deleted.
	Excluded *record.Record
	// Unanswered describes a write of a move that may still take effect, or is nil if there is none.
	Unanswered *record.Record
	// Entries holds the records of the key's versions and delete markers, if the job has histories.
	Entries *history.Log
}

// Write is an object as the destination acknowledged it. A task holds thousands of them.
type Write struct {
	Key  string
	Kind store.Kind
	Size int64
	ETag string
	Sums store.Checksums
}

// These failure classes describe differences, and do not come from store errors.
const (
	ClassMissing = "missing" // the key does not exist at the destination
	ClassDiffers = "differs" // the source and destination objects differ
)
