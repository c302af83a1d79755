package cluster

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	spoolPath      = "/spool/"
	copyPatience   = 15 * time.Second // for one attempt to store or fetch at one node
	copyPause      = 250 * time.Millisecond
	copyGiveUp     = time.Minute // of Put, for nodes that are said to be alive and do not answer
	maxSingle      = 100_000     // names remembered as having one copy
	codeNoSegment  = "no_segment"
	codeSpoolFull  = "spool_full"
	codeClosed     = "spool_closed"
	spoolCopies    = 2 // nodes that should have each segment
	codeBadSegment = "bad_segment"
)

// SharedSpool keeps each segment on two nodes, and reads those of others.
type SharedSpool struct {
	local *Spool
	node  *Node
	log   *slog.Logger

	// closing guards handOvers. Writes to the local spool hold it for reading, so that a hand-over
	// lists every segment that was stored while the spool was open.
	closing   sync.RWMutex
	handOvers []*SpoolHandOver // the spool is closed while there are any

	holds atomic.Int32 // see Hold

	mu     sync.Mutex
	single map[[32]byte]struct{} // stored here only, since nobody else was alive
}

// ShareSpool makes a spool of this node one of the cluster. It is called once.
func (n *Node) ShareSpool(local *Spool) *SharedSpool {
	s := &SharedSpool{local: local, node: n, single: map[[32]byte]struct{}{}}
	if n.net == nil {
		return s
	}
	s.log = n.net.log
	n.Handle("PUT "+spoolPath+"{name}", http.HandlerFunc(s.servePut))
	n.Handle("GET "+spoolPath+"{name}", http.HandlerFunc(s.serveGet)) // HEAD, too
	n.Handle("POST "+havePath, handleJSON(n.net.logWrite, s.serveHave))
	n.Handle("POST "+heldPath, handleJSON(n.net.logWrite, s.serveHeld))
	n.net.run(s.copySingles)
	return s
}

// Put stores data durably on this node and, if another node is alive, on a second one, and returns
// its name. During a hand-over it stores data on two other nodes. It waits up to a minute for nodes
// that gossip lists as alive. Errors are those of Spool.Put, and also wrap ErrSpoolFull if every
// other node is full.
func (s *SharedSpool) Put(ctx context.Context, data []byte) ([32]byte, error) {
	s.closing.RLock()
	name, err := s.local.Put(ctx, data)
	closed := len(s.handOvers) > 0
	leaving := slices.ContainsFunc(s.handOvers, func(h *SpoolHandOver) bool { return h.leaving })
	s.closing.RUnlock()
	if err != nil || s.node.net == nil {
		return name, err
	}
	copies := spoolCopies - 1
	if closed {
		copies = spoolCopies
	}
	err = s.copyToPeers(ctx, name, data, copies)
	if err != nil && (leaving || !errors.Is(err, ErrNoSuccessor)) {
		return name, fmt.Errorf("put segment: second copy: %w", err)
	}
	return name, nil
}

// copyToPeers stores a segment on up to copies other nodes, and retries until one has taken it. If
// no other node stays, it remembers the segment for copySingles and returns ErrNoSuccessor.
func (s *SharedSpool) copyToPeers(ctx context.Context, name [32]byte, data []byte, copies int) error {
	ctx, cancel := context.WithTimeout(ctx, copyGiveUp)
	defer cancel()
	for {
		err := s.sendToFirst(ctx, name, data, copies)
		switch {
		case err == nil:
			s.done(name)
			return nil
		case errors.Is(err, ErrNoSuccessor):
			s.note(name)
			return err
		case errors.Is(err, ErrSpoolFull):
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(copyPause):
		}
	}
}

// sendToFirst stores a segment on the first copies nodes that accept it, and succeeds if any did. It
// returns ErrNoSuccessor if no node stays, and wraps ErrSpoolFull only if all that stay are full.
func (s *SharedSpool) sendToFirst(ctx context.Context, name [32]byte, data []byte, copies int) error {
	var failures []error
	stored, full := 0, 0
	for _, id := range s.others(name) {
		var refusal *PeerError
		switch err := s.send(ctx, id, name, data); {
		case err == nil:
			stored++
		case errors.As(err, &refusal) && refusal.Code == codeClosed:
		case refusal != nil && refusal.Code == codeSpoolFull:
			full++
			fallthrough
		default:
			failures = append(failures, err)
		}
		if stored == copies {
			break
		}
	}
	switch {
	case stored > 0:
		return nil
	case len(failures) == 0:
		return ErrNoSuccessor
	case full == len(failures):
		return fmt.Errorf("%w: on every other node: %w", ErrSpoolFull, errors.Join(failures...))
	}
	return errors.Join(failures...)
}

func (s *SharedSpool) send(ctx context.Context, nodeID string, name [32]byte, data []byte) error {
	ctx, cancel := context.WithTimeout(ctx, copyPatience)
	defer cancel()
	_, err := s.node.net.calls.call(ctx, nodeID, http.MethodPut, spoolPath+hex.EncodeToString(name[:]), data)
	return err
}

// Get returns a segment of this node or, where it has none, of another, and keeps it then. Errors wrap ErrNoSegment or
// ErrCorrupt where this node has none and no other gave one.
func (s *SharedSpool) Get(ctx context.Context, name [32]byte) ([]byte, error) {
	data, fetched, err := s.find(ctx, name)
	if fetched {
		if _, err := s.local.Put(ctx, data); err != nil {
			s.log.Debug("a fetched segment is not kept", "error", err) // the caller has it
		}
	}
	return data, err
}

// Peek is Get for a segment that is read once: one of another node is not kept.
func (s *SharedSpool) Peek(ctx context.Context, name [32]byte) ([]byte, error) {
	data, _, err := s.find(ctx, name)
	return data, err
}

// find returns a segment, and reports whether another node gave it.
func (s *SharedSpool) find(ctx context.Context, name [32]byte) (data []byte, fetched bool, err error) {
	data, err = s.local.Get(ctx, name)
	if err == nil || s.node.net == nil || !errors.Is(err, ErrNoSegment) && !errors.Is(err, ErrCorrupt) {
		return data, false, err
	}
	for _, id := range s.others(name) {
		data, fetchErr := s.fetch(ctx, id, name)
		if fetchErr != nil {
			err = errors.Join(err, fetchErr)
			continue
		}
		return data, true, nil
	}
	return nil, false, err
}

func (s *SharedSpool) fetch(ctx context.Context, nodeID string, name [32]byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, copyPatience)
	defer cancel()
	data, err := s.node.net.calls.call(ctx, nodeID, http.MethodGet, spoolPath+hex.EncodeToString(name[:]), nil)
	if err != nil {
		return nil, err
	}
	if sha256.Sum256(data) != name {
		return nil, fmt.Errorf("get segment of node %s: %w: %x", nodeID, ErrCorrupt, name)
	}
	return data, nil
}

// Replicate makes sure that a segment is on another node besides this one, as after the loss of a node for good. It
// returns ErrNoSegment where no node has it.
func (s *SharedSpool) Replicate(ctx context.Context, name [32]byte) error {
	data, err := s.Get(ctx, name)
	if err != nil || s.node.net == nil {
		return err
	}
	req := haveRequest{Names: []string{hex.EncodeToString(name[:])}, Verify: true}
	for _, id := range s.others(name) {
		if lacks, err := s.askLacks(ctx, id, req); err == nil && !lacks[name] {
			s.done(name)
			return nil
		}
	}
	if err := s.copyToPeers(ctx, name, data, 1); !errors.Is(err, ErrNoSuccessor) {
		return err
	}
	return nil
}

// Singles is the number of segments stored since the start of which there is no second copy yet.
func (s *SharedSpool) Singles() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.single)
}

func (s *SharedSpool) note(name [32]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.single) < maxSingle {
		s.single[name] = struct{}{}
	}
}

func (s *SharedSpool) done(name [32]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.single, name)
}

// copySingles stores second copies when another node comes.
func (s *SharedSpool) copySingles(ctx context.Context) {
	for {
		changed := s.node.net.table.wait()
		for _, name := range s.names() {
			if ctx.Err() != nil || s.closed() || len(s.others(name)) == 0 {
				break
			}
			err := s.Replicate(ctx, name)
			if errors.Is(err, ErrNoSegment) {
				s.done(name) // it was removed
			} else if err != nil && ctx.Err() == nil {
				s.log.Warn("a segment has one copy only", "segment", hex.EncodeToString(name[:]), "error", err)
				break
			}
		}
		retry := time.NewTimer(s.node.net.conf.Timing.Rejoin)
		select {
		case <-ctx.Done():
		case <-changed:
		case <-retry.C:
		}
		retry.Stop()
		if ctx.Err() != nil {
			return
		}
	}
}

func (s *SharedSpool) names() (names [][32]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name := range s.single {
		names = append(names, name)
	}
	return names
}

// others are the other nodes alive, in an order that depends on the segment: every node looks for it at the same places,
// and segments spread over all.
func (s *SharedSpool) others(name [32]byte) []string {
	var ids []string
	for _, m := range s.node.net.table.alive() {
		if m.Cluster == s.node.net.origin.cluster() && !m.Leaving {
			ids = append(ids, m.ID)
		}
	}
	return hashOrder(ids, name)
}

// hashOrder returns the node IDs in the rendezvous hash order of a segment.
func hashOrder(ids []string, name [32]byte) []string {
	ranks := make(map[string][]byte, len(ids))
	for _, id := range ids {
		rank := sha256.Sum256(append([]byte(id), name[:]...))
		ranks[id] = rank[:]
	}
	return slices.SortedFunc(slices.Values(ids), func(a, b string) int { return bytes.Compare(ranks[a], ranks[b]) })
}

// Sweep removes the segments of this node that were stored before a time and that keep does not want. A segment is stored
// before the command that names it, so that before lies well back. It removes nothing while a node has a Hold.
func (s *SharedSpool) Sweep(ctx context.Context, before time.Time, keep func(name [32]byte) bool) (removed int, err error) {
	if s.held(ctx) {
		return 0, nil
	}
	for e, err := range s.local.List(ctx) {
		if err != nil {
			return removed, err
		}
		if !e.ModTime.Before(before) || keep(e.Name) {
			continue
		}
		gone, err := s.local.removeOlder(e.Name, before)
		if err != nil {
			return removed, err
		}
		if gone {
			s.done(e.Name)
			removed++
		}
	}
	return removed, nil
}

func (s *SharedSpool) servePut(w http.ResponseWriter, r *http.Request) {
	name, ok := pathName(r)
	data, err := io.ReadAll(http.MaxBytesReader(w, r.Body, MaxSegment))
	switch {
	case !ok:
		s.refuse(w, http.StatusBadRequest, codeBadSegment, "that is no name of a segment")
	case err != nil:
		s.refuse(w, http.StatusBadRequest, codeBadSegment, err.Error())
	case sha256.Sum256(data) != name:
		s.refuse(w, http.StatusBadRequest, codeBadSegment, ErrCorrupt.Error())
	default:
		switch err := s.accept(r.Context(), data); {
		case errors.Is(err, errSpoolClosed):
			s.refuse(w, http.StatusServiceUnavailable, codeClosed, err.Error())
		case errors.Is(err, ErrSpoolFull):
			s.refuse(w, http.StatusInsufficientStorage, codeSpoolFull, err.Error())
		case err != nil:
			s.refuse(w, http.StatusInternalServerError, "internal", err.Error())
		default:
			w.WriteHeader(http.StatusNoContent)
		}
	}
}

// accept stores a peer's segment, unless the spool is closed.
func (s *SharedSpool) accept(ctx context.Context, data []byte) error {
	s.closing.RLock()
	defer s.closing.RUnlock()
	if len(s.handOvers) > 0 {
		return errSpoolClosed
	}
	_, err := s.local.Put(ctx, data)
	return err
}

func (s *SharedSpool) serveGet(w http.ResponseWriter, r *http.Request) {
	name, ok := pathName(r)
	if !ok {
		s.refuse(w, http.StatusBadRequest, codeBadSegment, "that is no name of a segment")
		return
	}
	data, err := s.local.Get(r.Context(), name)
	switch {
	case errors.Is(err, ErrNoSegment):
		s.refuse(w, http.StatusNotFound, codeNoSegment, err.Error())
	case err != nil:
		s.refuse(w, http.StatusInternalServerError, "internal", err.Error())
	default:
		w.Header().Set("Content-Type", "application/octet-stream")
		if _, err := w.Write(data); err != nil {
			s.node.net.logWrite(err)
		}
	}
}

func (s *SharedSpool) refuse(w http.ResponseWriter, status int, code, message string) {
	s.node.net.logWrite(WritePeerError(w, status, code, message))
}

func pathName(r *http.Request) (name [32]byte, ok bool) { return parseName(r.PathValue("name")) }
