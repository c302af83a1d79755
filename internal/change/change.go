// Package change defines how the sources of change events, called feeds, report to a watching job.
// A change is only a hint that a key may have changed, so order and duplicates do not matter. See
// docs/dev/watch.md.
package change

import (
	"context"
	"time"
)

// Limits on changes.
const (
	MaxKey   = 4096  // length of a key in bytes
	MaxBatch = 10000 // changes in one submission
)

// Change names an object that may have been written or deleted at a job's source.
type Change struct {
	// Bucket is the source bucket if the job copies all buckets, and "" otherwise.
	Bucket string
	// Key is relative to the job's source prefix, and need not be valid UTF-8. An empty key with a
	// bucket means that the bucket may be new.
	Key string
	// NewestOnly is set if the event is known to have changed no tag of an older version of the key.
	NewestOnly bool
}

// Sink receives the reports of one subscription. It is safe for concurrent use.
type Sink interface {
	// Subscribed reports that all changes from now on will be added. The argument kind is a value of
	// the job key watch.source, and detail is an optional line of text for the job's status.
	Subscribed(kind, detail string)
	// Unavailable reports that the source has no usable events, so that the job must repeat passes.
	// The advice says why, and what to configure.
	Unavailable(advice string)
	// Add buffers changes. If the buffer stays full for a few seconds, it discards them and reports
	// a gap. It fails only if ctx is canceled.
	Add(ctx context.Context, changes ...Change) error
	// Flush returns once everything that was reported before the call is stored in the cluster. A
	// feed calls it before it acknowledges events.
	Flush(ctx context.Context) error
	// CaughtUp reports that the connection works and has no unread events. An idle feed calls it
	// every second or two, because a cutover waits for it.
	CaughtUp()
	// Gap reports that changes may have been missed, which causes a full pass.
	Gap(reason string)
	// Dropped counts events that were malformed, oversized or meant for another bucket. A feed also
	// calls Gap for those that may have been changes.
	Dropped(n int64)
}

// Checker is implemented by a Sink that also takes a feed's findings about whether its source sends an
// event for every change.
type Checker interface {
	// Incomplete is like Sink.Subscribed for a source that sends no events for some changes, so that the
	// job must repeat passes. It may also follow Subscribed. The advice says why.
	Incomplete(kind, advice string)
	// AwaitCheck waits until a cutover is about to rely on the feed. The feed must then check its source,
	// report what it finds, and call done. done is nil if the timeout passed or ctx ended first. Once a feed
	// has called AwaitCheck, it must keep doing so, because cutovers wait for it.
	//
	// The argument of done says why the source may have changes without events, so that the cutover needs a
	// full pass. It is "" only if the check has ruled that out.
	AwaitCheck(ctx context.Context, timeout time.Duration) (done func(doubt string))
}
