package request

import (
	"context"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Burst calls send with a client on which only the first request waits for the rate limits. It is for
// a few requests that must follow each other at once, such as a check and the deletion that depends
// on it. Burst waits for the turns of the others afterwards, so the average rate is unchanged.
func (c Client) Burst(ctx context.Context, send func(Client)) {
	if c.task.hooks == nil {
		send(c)
		return
	}
	p, _ := c.task.hooks.Pacer.(*pacer)
	c.burst = &burstPacer{pacer: p}
	send(c)
	for _, endpoint := range c.burst.takeOwed() {
		if p.awaitTurn(ctx, endpoint) != nil {
			return // The caller's next request fails for the same reason.
		}
	}
}

// burstPacer is the pacer within Client.Burst.
type burstPacer struct {
	*pacer

	mu    sync.Mutex
	begun bool
	owed  []string // the endpoints of the requests that did not wait
}

var _ store.BytePacer = (*burstPacer)(nil)

// Pass implements store.Pacer.
func (b *burstPacer) Pass(ctx context.Context, endpoint string) error {
	b.mu.Lock()
	first := !b.begun
	b.begun = true
	if !first {
		b.owed = append(b.owed, endpoint)
	}
	b.mu.Unlock()
	if first {
		return b.pacer.Pass(ctx, endpoint)
	}
	return checkLease(ctx, b.lease)
}

func (b *burstPacer) takeOwed() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	owed := b.owed
	b.owed = nil
	return owed
}
