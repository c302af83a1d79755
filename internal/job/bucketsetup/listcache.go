package bucketsetup

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// listLifetime is how long a list of buckets is reused. A bucket that is replaced in that time goes
// unnoticed.
const listLifetime = 2 * time.Second

// ListCache lets the children of a job share the list of the destination's buckets. It is safe for
// concurrent use. The zero value is ready to use, and a nil *ListCache caches nothing.
type ListCache struct {
	mu    sync.Mutex
	lists map[listKey]*cachedList
}

type listKey struct {
	parent, nonce string
	pass          uint64
}

type cachedList struct {
	done     chan struct{} // closed once the other fields are set
	buckets  []store.Bucket
	err      error
	received time.Time // guarded by ListCache.mu; zero while the request is in flight
}

// List returns the result of list, or a recent one of a sibling of job. The caller must not modify it.
func (c *ListCache) List(ctx context.Context, job *fsm.Job, list func() ([]store.Bucket, error)) ([]store.Bucket, error) {
	if c == nil || job.Parent == "" {
		return list()
	}
	entry, found := c.entry(listKey{job.Parent, string(job.Nonce), job.Pass})
	if !found {
		entry.buckets, entry.err = list()
		c.mu.Lock()
		defer c.mu.Unlock()
		entry.received = time.Now()
		close(entry.done)
		return entry.buckets, entry.err
	}
	select {
	case <-entry.done:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if entry.err != nil { // The error may concern only the sibling.
		return list()
	}
	return entry.buckets, nil
}

// entry returns the entry for key. If found is false, the entry is new and the caller must fill it.
func (c *ListCache) entry(key listKey) (entry *cachedList, found bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.lists, func(_ listKey, l *cachedList) bool {
		return !l.received.IsZero() && time.Since(l.received) > listLifetime
	})
	if c.lists == nil {
		c.lists = map[listKey]*cachedList{}
	}
	entry, found = c.lists[key]
	if !found {
		entry = &cachedList{done: make(chan struct{})}
		c.lists[key] = entry
	}
	return entry, found
}
