package md5lanes

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"
)

// chainID identifies a hash that NewChain returned, together with its clones. It is never zero.
type chainID uint64

var lastChainID atomic.Uint64

func newChainID() chainID { return chainID(lastChainID.Add(1)) }

// chainTTL is how long a chain counts as active after the start of its latest write. A hash has no
// Close method, so only the time shows that it has ended.
const chainTTL = 4 * maxWait

// activeChains tracks the chains that are likely to write again soon. The zero value is ready to
// use, and it is safe for concurrent use.
type activeChains struct {
	mu   sync.Mutex
	seen map[chainID]time.Time
}

// add records a write, and returns the number of active chains, including the one that writes.
func (a *activeChains) add(id chainID, now time.Time) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.seen == nil {
		a.seen = map[chainID]time.Time{}
	}
	maps.DeleteFunc(a.seen, func(_ chainID, seen time.Time) bool { return now.Sub(seen) > chainTTL })
	a.seen[id] = now
	return len(a.seen)
}
