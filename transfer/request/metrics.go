package request

import (
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Meter holds the live counters of a node. Unlike a job's counters they include failed attempts,
// and they never decrease.
type Meter struct {
	BytesRead    atomic.Int64 // bytes read from sources
	BytesWritten atomic.Int64 // bytes written to destinations
	ServerSide   atomic.Int64 // bytes of the objects that a store copied itself
	Objects      atomic.Int64 // objects copied
	Listed       atomic.Int64 // source keys scanned
	Retries      atomic.Int64
}

// Traffic holds the live counters of one job on a node. Like a Meter, it includes failed attempts.
type Traffic struct {
	BytesRead    atomic.Int64 // bytes read from the source
	BytesWritten atomic.Int64 // bytes written to the destination
	ReadBack     atomic.Int64 // bytes read from the destination
	Objects      atomic.Int64 // objects settled with any outcome
}

// Observer is notified of every call that tasks make to stores. Its methods are called concurrently
// and must not block.
type Observer interface {
	// Requested reports a finished call. class is "" if it succeeded.
	Requested(endpoint, operation string, class store.Class, took time.Duration)
	// Retried reports that an operation or a whole object is tried again after a failure.
	Retried(class store.Class)
	// Read and Wrote report bytes of content, including those of failed attempts.
	Read(endpoint string, bytes int)
	Wrote(endpoint string, bytes int)
}

// CountRetry counts and logs another attempt after err, for a caller that retries by itself.
func (c Client) CountRetry(err error) {
	c.logAttempt(store.Attempt{Err: err, Retry: true})
	c.countRetry(err)
}

func (c Client) countRetry(err error) {
	c.task.Meter.Retries.Add(1)
	if o := c.task.Observer; o != nil {
		o.Retried(store.ClassOf(err))
	}
}

// metricsLayer reports calls to the node's Meter and Observer.
type metricsLayer struct {
	endpoint string
	meter    *Meter
	observer Observer // may be nil
}

func (metricsLayer) Begin() {}

func (l metricsLayer) End(c Call) {
	if l.observer == nil || isUnsent(c.Err) {
		return
	}
	class := store.ClassOf(c.Err)
	switch {
	case errors.Is(c.Err, io.EOF): // the end of a listing
		class = ""
	case c.Err != nil && IsAborted(c.Err):
		class = store.Canceled
	}
	l.observer.Requested(l.endpoint, string(c.Op), class, c.Took)
}

func (l metricsLayer) Transferred(n int, sent bool) {
	total, report := &l.meter.BytesRead, Observer.Read
	if sent {
		total, report = &l.meter.BytesWritten, Observer.Wrote
	}
	total.Add(int64(n))
	if l.observer != nil {
		report(l.observer, l.endpoint, n)
	}
}
