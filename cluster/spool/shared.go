package spool

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/cluster/rpc"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const (
	spoolPath = "/spool/"
	// timeout of one attempt to store or fetch a segment
	copyAttemptTimeout = 15 * time.Second
	copyRetryDelay     = 250 * time.Millisecond
	copyTimeout        = time.Minute // how long Put retries unresponsive nodes that gossip lists as alive
	maxSingle          = 100_000     // maximum number of single-copy segments that are tracked
	codeNoSegment      = "no_segment"
	codeSpoolFull      = "spool_full"
	codeClosed         = "spool_closed"
	spoolCopies        = 2 // number of nodes that should store each segment
	codeBadSegment     = "bad_segment"
)

// Cluster is a shared spool's view of the other nodes.
type Cluster interface {
	// Peers returns the other nodes that are alive, ordered by ID.
	Peers() []Peer
	// Name returns a node's name for messages.
	Name(id string) string
	// Changed returns a channel that is closed at the next change of membership.
	Changed() <-chan struct{}
	// Settled reports whether every absent member has been down long enough that its copies should
	// be replaced. The delay avoids needless copying, because a node that restarts quickly still
	// has its segments.
	Settled(now time.Time) bool
	// HoldersAway reports whether a member that may have segments is down.
	HoldersAway() bool
}

// Peer identifies one process of another node.
type Peer struct {
	ID    string
	Start uint64 // changes when the node restarts
	// Eligible is set if the node may store copies, because it belongs to this cluster and is
	// neither leaving nor temporary.
	Eligible bool
}

// Config connects a shared spool to a cluster.
type Config struct {
	Cluster        Cluster
	Transport      *rpc.Transport
	Logger         *slog.Logger
	RepairInterval time.Duration // interval between routine checks by MaintainReplicas
	RetryInterval  time.Duration // interval between attempts by CopySingles
	// Temporary is set if this node's disk may vanish. Its local spool is then only a cache.
	Temporary bool
}

// Shared is a replicated spool. It stores each segment on two nodes, and fetches missing segments
// from other nodes.
type Shared struct {
	local *Local
	conf  Config

	// closing guards handOvers. Writes to the local spool hold it for reading, so that a hand-over
	// lists every segment that was stored while the spool was open.
	closing   sync.RWMutex
	handOvers []*HandOver // active hand-overs; the spool is closed while there are any

	holds atomic.Int32 // see Hold

	mu     sync.Mutex
	single map[[32]byte]struct{} // segments stored only on this node, because no peer was alive
}

// NewShared returns a spool that keeps its segments in the given local spool and on the nodes of
// c.Cluster, and registers its handlers with c.Transport. With the zero Config, it uses only the
// local spool.
func NewShared(local *Local, c Config) *Shared {
	s := &Shared{local: local, conf: c, single: map[[32]byte]struct{}{}}
	if c.Cluster != nil {
		c.Transport.Handle("PUT "+spoolPath+"{name}", http.HandlerFunc(s.servePut))
		// This pattern also matches HEAD.
		c.Transport.Handle("GET "+spoolPath+"{name}", http.HandlerFunc(s.serveGet))
		rpc.HandleJSON(c.Transport, havePath, s.serveHave)
		rpc.HandleJSON(c.Transport, heldPath, s.serveHeld)
	}
	return s
}

// HoldersAway reports whether a member of the cluster is down, in which case a missing segment may
// reappear when it returns. Nodes that were removed, for example by a recovery, do not count.
func (s *Shared) HoldersAway() bool { return s.conf.Cluster != nil && s.conf.Cluster.HoldersAway() }

// Put stores data durably on this node and, if another node is alive, on a second one, and returns
// its name. During a hand-over it stores data on two other nodes. It waits up to a minute for nodes
// that gossip lists as alive. Errors are those of Local.Put, and also wrap ErrFull if every
// other node is full. A temporary node stores data only on other nodes; see ErrNotStored.
func (s *Shared) Put(ctx context.Context, data []byte) ([32]byte, error) {
	if s.conf.Temporary {
		return s.putOnPeers(ctx, data)
	}
	s.closing.RLock()
	name, err := s.local.Put(ctx, data)
	closed := len(s.handOvers) > 0
	leaving := slices.ContainsFunc(s.handOvers, func(h *HandOver) bool { return h.leaving })
	s.closing.RUnlock()
	if err != nil || s.conf.Cluster == nil {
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

// copyToPeers stores a segment on up to the given number of other nodes, and retries until one has
// accepted it. If no peer remains, it records the segment for CopySingles and returns
// ErrNoSuccessor.
func (s *Shared) copyToPeers(ctx context.Context, name [32]byte, data []byte, copies int) error {
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	for {
		err := s.sendToFirst(ctx, name, data, copies)
		switch {
		case err == nil:
			s.removeSingle(name)
			return nil
		case errors.Is(err, ErrNoSuccessor):
			s.addSingle(name)
			return err
		case errors.Is(err, ErrFull):
			return err
		}
		if !tick.Sleep(ctx, copyRetryDelay) {
			return err
		}
	}
}

// sendToFirst stores a segment on up to the given number of nodes, trying them in hash order, and
// succeeds if any accepted it. It returns ErrNoSuccessor if no peer remains, and wraps ErrFull only
// if all remaining peers are full.
func (s *Shared) sendToFirst(ctx context.Context, name [32]byte, data []byte, copies int) error {
	stored, err := s.sendCopies(ctx, name, data, copies)
	if stored > 0 {
		return nil
	}
	return err
}

// sendCopies is like sendToFirst, but returns the number of nodes that accepted the segment, and an
// error if they are too few.
func (s *Shared) sendCopies(ctx context.Context, name [32]byte, data []byte, copies int) (stored int, err error) {
	var failures []error
	full := 0
	for _, id := range s.peersFor(name) {
		var remote *rpc.Error
		switch err := s.send(ctx, id, name, data); {
		case err == nil:
			stored++
		case errors.As(err, &remote) && remote.Code == codeClosed:
		case remote != nil && remote.Code == codeSpoolFull:
			full++
			fallthrough
		default:
			failures = append(failures, err)
		}
		if stored == copies {
			return stored, nil
		}
	}
	switch {
	case len(failures) == 0:
		return stored, ErrNoSuccessor
	case full == len(failures):
		return stored, fmt.Errorf("%w on every other node: %w", ErrFull, errors.Join(failures...))
	}
	return stored, errors.Join(failures...)
}

func (s *Shared) send(ctx context.Context, nodeID string, name [32]byte, data []byte) error {
	ctx, cancel := context.WithTimeout(ctx, copyAttemptTimeout)
	defer cancel()
	_, err := s.conf.Transport.Call(ctx, nodeID, http.MethodPut, spoolPath+hex.EncodeToString(name[:]), data)
	return err
}

// Get returns a segment from the local disk or, failing that, from another node, in which case it
// also stores the segment locally. If no node provides an intact copy, the error wraps ErrNoSegment
// or ErrCorrupt.
func (s *Shared) Get(ctx context.Context, name [32]byte) ([]byte, error) {
	data, fetched, err := s.find(ctx, name)
	if fetched {
		if _, err := s.local.Put(ctx, data); err != nil {
			// The read still succeeds.
			s.conf.Logger.Debug("cannot cache a fetched segment", "error", err)
		}
	}
	return data, err
}

// Peek is like Get, but does not store a fetched segment. It suits segments that are read only
// once.
func (s *Shared) Peek(ctx context.Context, name [32]byte) ([]byte, error) {
	data, _, err := s.find(ctx, name)
	return data, err
}

// find returns a segment, and reports whether it was fetched from another node.
func (s *Shared) find(ctx context.Context, name [32]byte) (data []byte, fetched bool, err error) {
	data, err = s.local.Get(ctx, name)
	if err == nil || s.conf.Cluster == nil || !IsLost(err) {
		return data, false, err
	}
	for _, id := range s.peersFor(name) {
		data, fetchErr := s.fetch(ctx, id, name)
		if fetchErr != nil {
			err = errors.Join(err, fetchErr)
			continue
		}
		return data, true, nil
	}
	return nil, false, err
}

func (s *Shared) fetch(ctx context.Context, nodeID string, name [32]byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, copyAttemptTimeout)
	defer cancel()
	data, err := s.conf.Transport.Call(ctx, nodeID, http.MethodGet, spoolPath+hex.EncodeToString(name[:]), nil)
	if err != nil {
		return nil, err
	}
	if sha256.Sum256(data) != name {
		return nil, fmt.Errorf("get segment from node %s: %w: %x", nodeID, ErrCorrupt, name)
	}
	return data, nil
}

// Replicate ensures that a segment is stored on this node and on one other, for example after a
// node was permanently lost. It returns ErrNoSegment if no node has the segment.
func (s *Shared) Replicate(ctx context.Context, name [32]byte) error {
	data, err := s.Get(ctx, name)
	if err != nil || s.conf.Cluster == nil {
		return err
	}
	req := haveRequest{Names: []string{hex.EncodeToString(name[:])}, Verify: true}
	for _, id := range s.peersFor(name) {
		if lacks, err := s.askLacks(ctx, id, req); err == nil && !lacks[name] {
			s.removeSingle(name)
			return nil
		}
	}
	if err := s.copyToPeers(ctx, name, data, 1); !errors.Is(err, ErrNoSuccessor) {
		return err
	}
	return nil
}

// Singles returns the number of segments stored by this process that have no second copy yet.
func (s *Shared) Singles() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.single)
}

func (s *Shared) addSingle(name [32]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.single) < maxSingle {
		s.single[name] = struct{}{}
	}
}

func (s *Shared) removeSingle(name [32]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.single, name)
}

// CopySingles replicates the segments that were stored while this node had no peers, once a peer
// appears. It runs until ctx ends.
func (s *Shared) CopySingles(ctx context.Context) {
	for ctx.Err() == nil {
		changed := s.conf.Cluster.Changed()
		for _, name := range s.singleNames() {
			if ctx.Err() != nil || s.closed() || len(s.peersFor(name)) == 0 {
				break
			}
			err := s.Replicate(ctx, name)
			if errors.Is(err, ErrNoSegment) {
				s.removeSingle(name) // The segment has been deleted.
			} else if err != nil && ctx.Err() == nil {
				s.conf.Logger.Warn("a segment has only one copy", "segment", hex.EncodeToString(name[:]), "error", err)
				break
			}
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(s.conf.RetryInterval):
		}
	}
}

func (s *Shared) singleNames() [][32]byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.single))
}

// eligiblePeers returns the live nodes that may hold copies.
func (s *Shared) eligiblePeers() []Peer {
	return slices.DeleteFunc(s.conf.Cluster.Peers(), func(p Peer) bool { return !p.Eligible })
}

// peersFor returns the eligible peers in an order derived from the segment's name. All nodes search
// in the same order, and segments are spread evenly.
func (s *Shared) peersFor(name [32]byte) []string {
	var ids []string
	for _, p := range s.eligiblePeers() {
		ids = append(ids, p.ID)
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

func (s *Shared) servePut(w http.ResponseWriter, r *http.Request) {
	name, ok := parseName(r.PathValue("name"))
	data, err := io.ReadAll(http.MaxBytesReader(w, r.Body, MaxSegment))
	switch {
	case !ok:
		s.writeError(w, http.StatusBadRequest, codeBadSegment, "invalid segment name")
	case err != nil:
		s.writeError(w, http.StatusBadRequest, codeBadSegment, err.Error())
	case sha256.Sum256(data) != name:
		s.writeError(w, http.StatusBadRequest, codeBadSegment, ErrCorrupt.Error())
	default:
		switch err := s.accept(r.Context(), data); {
		case errors.Is(err, errClosed):
			s.writeError(w, http.StatusServiceUnavailable, codeClosed, err.Error())
		case errors.Is(err, ErrFull):
			s.writeError(w, http.StatusInsufficientStorage, codeSpoolFull, err.Error())
		case err != nil:
			s.writeError(w, http.StatusInternalServerError, "internal", err.Error())
		default:
			w.WriteHeader(http.StatusNoContent)
		}
	}
}

// accept stores a peer's segment, unless the spool is closed.
func (s *Shared) accept(ctx context.Context, data []byte) error {
	s.closing.RLock()
	defer s.closing.RUnlock()
	if len(s.handOvers) > 0 {
		return errClosed
	}
	_, err := s.local.Put(ctx, data)
	return err
}

func (s *Shared) serveGet(w http.ResponseWriter, r *http.Request) {
	name, ok := parseName(r.PathValue("name"))
	if !ok {
		s.writeError(w, http.StatusBadRequest, codeBadSegment, "invalid segment name")
		return
	}
	data, err := s.local.Get(r.Context(), name)
	switch {
	case errors.Is(err, ErrNoSegment):
		s.writeError(w, http.StatusNotFound, codeNoSegment, err.Error())
	case err != nil:
		s.writeError(w, http.StatusInternalServerError, "internal", err.Error())
	default:
		w.Header().Set("Content-Type", "application/octet-stream")
		_, err := w.Write(data)
		rpc.LogWriteError(s.conf.Logger, err)
	}
}

func (s *Shared) writeError(w http.ResponseWriter, status int, code, message string) {
	rpc.LogWriteError(s.conf.Logger, rpc.WriteError(w, status, code, message))
}
