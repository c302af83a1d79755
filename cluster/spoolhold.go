package cluster

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	heldPath    = "/spool-held"
	heldTimeout = 5 * time.Second
)

type heldResponse struct {
	Held bool `json:"held"`
}

// Hold keeps every node from sweeping its spool until release is called. A caller that then reads
// the state can fetch all segments of that state, however far the cluster moves on. The hold is only
// in memory, so it ends with the process.
func (s *SharedSpool) Hold() (release func()) {
	s.holds.Add(1)
	return sync.OnceFunc(func() { s.holds.Add(-1) })
}

func (s *SharedSpool) serveHeld(context.Context, struct{}) (heldResponse, error) {
	return heldResponse{s.holds.Load() > 0}, nil
}

// held reports whether a live node has a hold. A sweep asks after it has learned which segments are
// in use, so it cannot miss the hold of an older state. A node that does not respond counts as having
// none, because earlier releases lack the call.
func (s *SharedSpool) held(ctx context.Context) bool {
	if s.holds.Load() > 0 || s.node.net == nil {
		return s.holds.Load() > 0
	}
	ctx, cancel := context.WithTimeout(ctx, heldTimeout)
	defer cancel()
	var held atomic.Bool
	var calls sync.WaitGroup
	for _, m := range s.node.net.table.alive() {
		calls.Go(func() {
			var r heldResponse
			if err := s.node.Call(ctx, m.ID, heldPath, struct{}{}, &r); err == nil && r.Held {
				held.Store(true)
			}
		})
	}
	calls.Wait()
	return held.Load()
}
