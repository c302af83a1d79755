package peers

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

const (
	// haltWait is how long a caller waits for the other nodes. A write without a leader must fail
	// within five seconds, of which it has already spent 4.5.
	haltWait = 200 * time.Millisecond
	// haltFresh is how long a result is reused, plus viewSpread for each member.
	haltFresh = time.Second
	// haltUsable is how much longer a result replaces one that is late.
	haltUsable = 5 * time.Second
)

// haltCache holds the latest result of asking the other nodes for the quorum. The zero value is empty.
type haltCache struct {
	mu      sync.Mutex
	halt    *client.Halt
	at      time.Time     // when halt was determined
	pending chan struct{} // closed when the running search ends; nil if there is none
}

// get returns a result that is at most maxAge old. If there is none, it starts find, which continues
// in the background if it takes longer than haltWait.
func (c *haltCache) get(maxAge time.Duration, find func() *client.Halt) *client.Halt {
	if done := c.refresh(maxAge, find); done != nil {
		select {
		case <-done:
		case <-time.After(haltWait):
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.at) > maxAge+haltUsable {
		return nil
	}
	return c.halt
}

// refresh returns a channel that is closed once there is a new result, or nil if none is needed.
func (c *haltCache) refresh(maxAge time.Duration, find func() *client.Halt) <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pending != nil || time.Since(c.at) < maxAge {
		return c.pending
	}
	c.pending = make(chan struct{})
	go func() { // It ends when the calls in find time out.
		halt := find()
		c.mu.Lock()
		defer c.mu.Unlock()
		close(c.pending)
		c.halt, c.at, c.pending = halt, time.Now(), nil
	}()
	return c.pending
}

// Halt implements Members.
func (c *Cluster) Halt() *client.Halt {
	return c.halt.get(haltFresh+time.Duration(len(c.raft.Members()))*viewSpread, c.findHalt)
}

func (c *Cluster) findHalt() *client.Halt {
	ctx, cancel := context.WithTimeout(context.Background(), 2*CallTimeout)
	defer cancel()
	q, ok := c.raft.Quorum(ctx)
	if !ok {
		return nil
	}
	if q.Source == "" && q.Needed == 0 { // This node knows no permanent node.
		return nil
	}
	known := c.goneAtSource(ctx, q)
	var down, full []client.HaltedNode
	for _, m := range q.Down {
		gone := known[m.ID]
		name := cmp.Or(m.Name, gone.Name, c.Names.recordedName(m.ID))
		down = append(down, client.HaltedNode{ID: m.ID, Name: name, Address: cmp.Or(m.Peer, gone.Address)})
	}
	for _, m := range q.Running {
		if m.DiskLow {
			full = append(full, client.HaltedNode{ID: m.ID, Name: m.Name, Address: m.Peer})
		}
	}
	halt := jobstatus.NewHalt(q.Needed, down, full)
	if votesMayHaveMoved(q, known) {
		jobstatus.NoteMovedVotes(halt)
	}
	var outdated []client.HaltedNode
	for _, m := range q.Outdated {
		outdated = append(outdated, client.HaltedNode{ID: m.ID, Name: m.Name})
	}
	jobstatus.NoteOutdatedVoters(halt, outdated)
	return halt
}

// goneAtSource returns the dead nodes as the node with the newest log knows them. Only that node may
// know the voters that joined while this one was stopped.
func (c *Cluster) goneAtSource(ctx context.Context, q cluster.Quorum) map[string]goneNode {
	switch {
	case q.Source == "", q.Needed == 0:
		return nil
	case q.Source == c.replica.ID:
		return goneNodes(c.raft.Members())
	}
	var source selfResponse
	if err := c.raft.Call(ctx, q.Source, selfPath, selfRequest{}, &source); err != nil {
		c.log.Debug("cannot get the names of the voters", "node", q.Source, "error", err)
	}
	return source.Gone
}

// votesMayHaveMoved reports whether the voters in q may have changed without a trace in any log that
// responds. known is the result of goneAtSource.
func votesMayHaveMoved(q cluster.Quorum, known map[string]goneNode) bool {
	if q.Source == "" { // Only a clean stop moves a vote at once.
		return slices.ContainsFunc(q.Down, func(m cluster.Member) bool { return m.Stopped })
	}
	outlivedSource := 0
	for _, m := range q.Down {
		if gone := known[m.ID]; gone.Unobserved && !gone.Stopped {
			outlivedSource++
		}
	}
	return outlivedSource >= 2 // One to give up its vote, and one to continue.
}
