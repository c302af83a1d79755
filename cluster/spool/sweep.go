package spool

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

// Hold prevents all nodes from deleting unused segments until the returned function is called. A
// caller that then reads the state can fetch all the segments that it references, even if the
// cluster's state changes afterwards. The hold exists only in memory, so it ends with the process.
func (s *Shared) Hold() (release func()) {
	s.holds.Add(1)
	return sync.OnceFunc(func() { s.holds.Add(-1) })
}

func (s *Shared) serveHeld(context.Context, struct{}) (heldResponse, error) {
	return heldResponse{s.holds.Load() > 0}, nil
}

// held reports whether any live node has called Hold and not released it yet. Sweep calls held
// after it has determined the segments in use, so it cannot miss a hold that protects an older
// state. A node that does not respond is assumed to have no hold, so that it cannot stop the sweeps.
func (s *Shared) held(ctx context.Context) bool {
	if s.holds.Load() > 0 || s.conf.Cluster == nil {
		return s.holds.Load() > 0
	}
	ctx, cancel := context.WithTimeout(ctx, heldTimeout)
	defer cancel()
	var held atomic.Bool
	var calls sync.WaitGroup
	for _, m := range s.conf.Cluster.Peers() {
		calls.Go(func() {
			var r heldResponse
			if err := s.conf.Transport.CallJSON(ctx, m.ID, heldPath, struct{}{}, &r); err == nil && r.Held {
				held.Store(true)
			}
		})
	}
	calls.Wait()
	return held.Load()
}

// Sweep deletes the local segments that were stored before the given time and for which keep
// returns false. The time must be well in the past, because a segment is stored before the command
// that references it is committed. Sweep deletes nothing while any node has a Hold.
func (s *Shared) Sweep(ctx context.Context, before time.Time, keep func(name [32]byte) bool) (removed int, err error) {
	if s.held(ctx) {
		return 0, nil
	}
	for e, err := range s.local.List(ctx) {
		if err != nil {
			return removed, err
		}
		if keep(e.Name) {
			continue
		}
		gone, err := s.local.removeOlder(e.Name, before)
		if err != nil {
			return removed, err
		}
		if gone {
			s.removeSingle(e.Name)
			removed++
		}
	}
	return removed, nil
}
