package overlap

import (
	"context"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxEntries is the maximum number of results in a Cache.
const maxEntries = 1 << 16

// Cache holds the results of checks for one pass, by name. The zero value is ready to use.
type Cache[T any] struct {
	mu      sync.Mutex
	pass    uint64
	entries map[string]*entry[T]
}

// entry is the result of one check, which may still be running.
type entry[T any] struct {
	known chan struct{} // closed when the check has finished
	found T
	err   error
}

// Once returns the result of the check with the given name. It calls check once per pass, unless that fails.
func (c *Cache[T]) Once(ctx context.Context, pass uint64, name string, check func() (T, error)) (T, error) {
	for {
		at, first := c.of(pass, name)
		if first {
			at.err = store.CatchPanic(func() (err error) {
				at.found, err = check()
				return err
			})
			c.settle(name, at)
			return at.found, at.err
		}
		select {
		case <-at.known:
			if at.err == nil {
				return at.found, nil
			}
		case <-ctx.Done():
			var none T
			return none, request.Canceled(ctx.Err())
		}
	}
}

// of returns the entry for a name. If the entry is new, the result first is true, and the caller
// must run the check and then call settle.
func (c *Cache[T]) of(pass uint64, name string) (at *entry[T], first bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	overflows := c.entries[name] == nil && len(c.entries) >= maxEntries
	if c.pass != pass || c.entries == nil || overflows {
		c.pass, c.entries = pass, map[string]*entry[T]{}
	}
	at = c.entries[name]
	if at == nil {
		at = &entry[T]{known: make(chan struct{})}
		c.entries[name] = at
		return at, true
	}
	return at, false
}

// settle wakes the goroutines waiting for a check. A failed check is forgotten, so that the next
// caller repeats it.
func (c *Cache[T]) settle(name string, at *entry[T]) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if at.err != nil && c.entries[name] == at {
		delete(c.entries, name)
	}
	close(at.known)
}
