package localrun

import (
	"slices"
	"sync"

	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxBrokenLinks is the number of broken links that a run names. The report counts them all.
const maxBrokenLinks = 10

// brokenLinks collects the symbolic links that a job was to follow, but that lead nowhere.
type brokenLinks struct {
	mu   sync.Mutex
	keys []string
}

// observe makes the callbacks in opts add to b.
func (b *brokenLinks) observe(opts *Options) {
	settled, planned := opts.OnSettled, opts.OnPlanned
	opts.OnSettled = func(s transfer.Settled) {
		b.note(s.Key, s.Reason)
		if settled != nil {
			settled(s)
		}
	}
	opts.OnPlanned = func(p transfer.Preview) error {
		b.note(p.Key, p.Reason)
		if planned == nil {
			return nil
		}
		return planned(p)
	}
}

func (b *brokenLinks) note(key, reason string) {
	if reason != store.ReasonBrokenLink && reason != store.ReasonLinkLoop {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.keys) < maxBrokenLinks && !slices.Contains(b.keys, key) {
		b.keys = append(b.keys, key)
	}
}

// BrokenLinks returns the keys of the first few links that Run or DryRun could not follow.
func (rn *Runner) BrokenLinks() []string {
	rn.broken.mu.Lock()
	defer rn.broken.mu.Unlock()
	return slices.Sorted(slices.Values(rn.broken.keys))
}
