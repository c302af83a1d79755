package peers

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/cluster"
)

// hungWait is how long a status waits for a node whose previous call timed out.
const hungWait = 200 * time.Millisecond

// contacts remembers the outcome of the latest calls to each node. The zero value is empty.
type contacts struct {
	mu   sync.Mutex
	byID map[string]contact
}

type contact struct {
	seen time.Time // when the node last responded; zero if it never has
	hung bool      // the latest call timed out
}

func (c *contacts) of(node string) contact {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.byID[node]
}

func (c *contacts) record(node string, responded, timedOut bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byID == nil {
		c.byID = map[string]contact{}
	}
	now := contact{seen: c.byID[node].seen, hung: timedOut && !responded}
	if responded {
		now.seen = time.Now()
	}
	c.byID[node] = now
}

// keepOnly forgets the nodes that are no longer members.
func (c *contacts) keepOnly(members []cluster.Member) {
	ids := make(map[string]bool, len(members))
	for _, m := range members {
		ids[m.ID] = true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.byID, func(id string, _ contact) bool { return !ids[id] })
}

// call runs f, which calls a node, for at most CallTimeout. If hurry is set and the node's previous
// call timed out, it returns after hungWait. The call then continues in the background, so that a
// node that is merely slow gets the full time again. After an error, f may still be running.
func (c *contacts) call(ctx context.Context, node string, hurry bool, f func(context.Context) error) error {
	if hurry && c.of(node).hung {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, hungWait)
		defer cancel()
	}
	done := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), CallTimeout)
		defer cancel()
		err := f(ctx)
		c.record(node, err == nil, ctx.Err() != nil)
		done <- err
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
