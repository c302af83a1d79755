package conditional

import (
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// lifetime is how long the buckets of a job share the findings of one probe.
const lifetime = time.Hour

// Cache lets the buckets of a job share one probe. It is safe for concurrent use. The zero value is
// ready to use, and a nil *Cache caches nothing.
type Cache struct{ entries sync.Map }

type entry struct {
	mu    sync.Mutex // held during the probe
	found fsm.Conditions
}

// Find returns the findings for key, and calls probe unless an earlier call was conclusive. A bucket
// that cannot be probed, as with a default retention, thus leaves the probe to the next.
func (c *Cache) Find(key string, probe func() fsm.Conditions) fsm.Conditions {
	if c == nil {
		return probe()
	}
	shared, existed := c.entries.LoadOrStore(key, new(entry))
	if !existed {
		time.AfterFunc(lifetime, func() { c.entries.Delete(key) })
	}
	e := shared.(*entry)
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.found.Conclusive() {
		e.found = probe()
	}
	return e.found
}
