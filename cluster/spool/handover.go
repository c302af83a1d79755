package spool

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// ErrNoSuccessor means that no other node can take over this node's segments.
var ErrNoSuccessor = errors.New("every other node is down, stopping or leaving")

var errClosed = errors.New("the node is stopping or leaving")

// A HandOver transfers the responsibility for a node's segments to the remaining nodes. While a
// HandOver exists, the spool is closed: it rejects segments from peers, reports to them that it has
// none, and stores segments from local Put calls on two peers. It still serves reads.
//
// A node counts a peer's copy only if the peer's spool was open when it reported or accepted the
// segment. If that spool closes later, the peer's own hand-over includes the segment. Nodes can
// therefore depart concurrently, in any order.
type HandOver struct {
	spool   *Shared
	leaving bool

	mu      sync.Mutex
	backlog Backlog
	problem error
}

// BeginHandOver closes the spool and returns once the writes in flight are on disk. The node must
// be part of a multi-node cluster.
//
// The parameter leaving must be true if the node will not return. The peers then verify their
// copies, and Put fails if no peer accepts a segment. Otherwise Put falls back to keeping the
// segment locally.
func (s *Shared) BeginHandOver(leaving bool) *HandOver {
	h := &HandOver{spool: s, leaving: leaving}
	s.closing.Lock()
	defer s.closing.Unlock()
	s.handOvers = append(s.handOvers, h)
	return h
}

// Cancel reopens the spool, unless another hand-over keeps it closed.
func (h *HandOver) Cancel() {
	s := h.spool
	s.closing.Lock()
	defer s.closing.Unlock()
	s.handOvers = slices.DeleteFunc(s.handOvers, func(other *HandOver) bool { return other == h })
}

// closed reports whether a hand-over has begun.
func (s *Shared) closed() bool {
	s.closing.RLock()
	defer s.closing.RUnlock()
	return len(s.handOvers) > 0
}

// Progress returns the remaining backlog, and the error of the last attempt if it failed. It may be
// called concurrently with Run.
func (h *HandOver) Progress() (Backlog, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.backlog, h.problem
}

func (h *HandOver) update(backlog Backlog, problem error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.backlog, h.problem = backlog, problem
}

// Run returns nil once every local segment is on two remaining peers, or on one if only one
// remains. It includes segments that the state does not reference, because the commands that
// reference them may still be in flight. It therefore needs neither the state nor a leader.
//
// Run fails when ctx ends, or when it has sent nothing for stallTimeout. The error wraps
// ErrNoSuccessor if no peer remains, even if the spool is empty. A node that is stopping rather
// than leaving gets that error immediately, because the whole cluster may be stopping.
func (h *HandOver) Run(ctx context.Context, stallTimeout time.Duration) error {
	gone := map[[32]byte]bool{}
	lastProgress := time.Now()
	for first := true; ; first = false {
		began := time.Now()
		done, progressed, err := h.attempt(ctx, gone, first)
		backlog, previous := h.Progress()
		switch {
		case done:
			return nil
		case ctx.Err() != nil:
			return errors.Join(ctx.Err(), previous)
		case progressed:
			lastProgress = time.Now()
			h.update(backlog, err)
			continue
		}
		h.update(backlog, err)
		if !h.leaving && (errors.Is(err, ErrNoSuccessor) || time.Since(lastProgress) >= stallTimeout) {
			return err
		}
		// A single call to a dead peer can take longer than stallTimeout, so a leaving node makes
		// one more attempt after the timeout.
		if began.Sub(lastProgress) >= stallTimeout {
			return err
		}
		tick.Sleep(ctx, copyRetryDelay+stallTimeout/20)
	}
}

// attempt asks the peers which segments they lack, and sends them. It reports completion only if
// nothing was missing to begin with, so that copies on a peer that failed during a long transfer do
// not count. It skips the segments in the set gone, and adds those that can no longer be read to
// that set.
func (h *HandOver) attempt(ctx context.Context, gone map[[32]byte]bool, first bool) (done, progressed bool, err error) {
	segments, err := h.spool.listLocal(ctx, func(name [32]byte) bool { return !gone[name] })
	if err != nil {
		return false, false, err
	}
	if first {
		var all Backlog
		for _, e := range segments {
			all.count(1, e.Size, 0, 1)
		}
		h.update(all, nil)
	}
	p := &spread{spool: h.spool, segments: segments, verify: h.leaving, report: func(b Backlog) { h.update(b, nil) }}
	p.survey(ctx, spoolCopies)
	if ctx.Err() != nil {
		return false, false, ctx.Err()
	}
	_, problem := h.Progress()
	h.update(p.backlog, problem)
	switch {
	case len(p.peers) == 0:
		return false, false, ErrNoSuccessor
	case len(p.peers) == len(p.failed):
		return false, false, p.err()
	case p.backlog.Segments == 0:
		h.update(p.backlog, nil)
		return true, false, nil
	}
	p.fill(ctx)
	for _, name := range p.gone {
		gone[name] = true
	}
	return false, p.sent+len(p.gone) > 0, p.err()
}
