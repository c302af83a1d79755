package peers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/rpc"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const (
	// viewPath is the call with which nodes that do not hold the state fetch tokens, keys and
	// settings from the leader.
	viewPath  = "/view"
	viewEvery = time.Second // base interval between fetches of the view
	// viewSpread is added to viewEvery once for each member, which limits the load on the leader to
	// 100 calls per second.
	viewSpread = 10 * time.Millisecond
	maxView    = 64 << 20
)

// Stateless reports whether this node lacks the state, and so cannot serve job requests itself.
func (c *Cluster) Stateless() bool { return c.replica.Machine.ShowsView() || c.raft.LacksLog() }

// followView periodically fetches the leader's view (tokens, keys and settings) while this node
// does not hold the state. At most 32 nodes hold it.
func (c *Cluster) followView(ctx context.Context) {
	term := uint64(0) // the highest term of a leader that sent a view
	for {
		if c.raft.Apart() {
			now := c.leaderTerm()
			err := c.fetchView(ctx, now > term)
			if err == nil {
				term = max(term, now)
			} else if ctx.Err() == nil {
				c.log.Debug("cannot fetch tokens, keys and settings from the leader yet", "reason", err)
			}
		}
		if !tick.Sleep(ctx, viewEvery+time.Duration(len(c.raft.Members()))*viewSpread) {
			return
		}
	}
}

// RefreshView fetches the leader's view now, if this node does not hold the state. After a failure,
// the previous view stays in effect.
func (c *Cluster) RefreshView(ctx context.Context) {
	if !c.raft.Apart() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, CallTimeout)
	defer cancel()
	if err := c.fetchView(ctx, false); err != nil {
		c.log.Debug("cannot refresh the settings from the leader", "reason", err)
	}
}

// leaderTerm returns the highest term in which a live member claims to be the leader, or 0.
func (c *Cluster) leaderTerm() (term uint64) {
	for _, member := range c.raft.Members() {
		if member.Alive {
			term = max(term, member.Term)
		}
	}
	return term
}

// fetchView fetches the leader's view. A view from a new leader replaces the previous one even if
// its index is lower.
func (c *Cluster) fetchView(ctx context.Context, newLeader bool) error {
	text, err := c.getFromLeader(ctx, viewPath)
	if err != nil {
		return err
	}
	if newLeader {
		return c.replica.Machine.ReplaceView(text)
	}
	return c.replica.Machine.Adopt(text)
}

// getFromLeader sends a GET request to the leader and returns the response body.
func (c *Cluster) getFromLeader(ctx context.Context, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	leader := c.raft.LeaderID()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+leader+path, http.NoBody)
	if err != nil {
		return nil, fmt.Errorf("query the leader: %w", err)
	}
	resp, err := c.raft.PeerClient(leader).Do(req)
	if err != nil {
		return nil, fmt.Errorf("query the leader: %w", err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxView+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("query the leader: %w", err)
	case resp.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("query the leader: %s", resp.Status)
	case len(text) > maxView:
		return nil, errors.New("query the leader: response too large")
	}
	return text, nil
}

// serveStateless returns a handler that serves the result of read to nodes without the state, while
// this node is the leader. It rejects other nodes, which get the same data from the log.
func (c *Cluster) serveStateless(read func(ctx context.Context) ([]byte, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), CallTimeout)
		defer cancel()
		if err := c.replica.Leader.Ready(ctx); err != nil {
			c.Reject(w, http.StatusConflict, cluster.CodeNotLeader, err)
			return
		}
		servers, err := c.raft.Servers()
		if err == nil && slices.ContainsFunc(servers, func(s cluster.Server) bool { return s.ID == rpc.Caller(r.Context()) }) {
			err = errors.New("the node holds a copy of the state, or is about to")
		}
		if err != nil {
			c.Reject(w, http.StatusConflict, "has_state", err)
			return
		}
		text, err := read(r.Context())
		if err != nil {
			c.Reject(w, http.StatusInternalServerError, "internal", err)
			return
		}
		_, err = w.Write(text)
		logUnsent(c.log, err)
	}
}

// encodeView returns the response body for viewPath.
func (c *Cluster) encodeView(context.Context) ([]byte, error) { return c.replica.Machine.EncodeView() }

const (
	// segmentsPath is the call with which nodes that do not hold the state ask the leader which
	// segments are in use.
	segmentsPath  = "/view/segments"
	segmentsTTL   = time.Minute     // how long the leader caches the list of segments in use
	sweepEvery    = 5 * time.Minute // interval between searches for segments that nothing refers to
	segmentMinAge = time.Hour       // newer segments are kept, because their commands may still be in flight
)

// errSegmentsUnknown means that the node temporarily cannot determine which segments are in use.
var errSegmentsUnknown = errors.New("this node cannot determine which segments are in use")

// segmentsInUse is the leader's cache of the segments that the state references. names holds their
// concatenated hashes.
type segmentsInUse struct {
	mu    sync.Mutex
	names []byte
	at    time.Time
}

// encodeSegments returns the response body for segmentsPath.
func (c *Cluster) encodeSegments(ctx context.Context) ([]byte, error) {
	c.inUse.mu.Lock()
	defer c.inUse.mu.Unlock()
	if c.inUse.names != nil && time.Since(c.inUse.at) < segmentsTTL {
		return c.inUse.names, nil
	}
	at := time.Now()
	inUse, err := job.UsedSegments(ctx, c.replica.Machine, c.replica.Shared)
	if err != nil {
		return nil, err
	}
	names := make([]byte, 0, len(inUse)*32)
	for name := range inUse {
		names = append(names, name[:]...)
	}
	c.inUse.names, c.inUse.at = names, at
	return names, nil
}

// UsedSegments returns the names of all segments that the state references. A node without the
// state asks the leader. It fails if the node's state is behind the leader's. A temporary worker gets
// no names, because its segments are only a cache.
func (c *Cluster) UsedSegments(ctx context.Context) (map[[32]byte]bool, error) {
	if c.self().Temporary {
		return nil, nil
	}
	if !c.raft.Apart() {
		callCtx, cancel := context.WithTimeout(ctx, CallTimeout)
		defer cancel()
		if err := c.raft.UpToDate(callCtx); err != nil {
			return nil, fmt.Errorf("%w: %w", errSegmentsUnknown, err)
		}
		return job.UsedSegments(ctx, c.replica.Machine, c.replica.Shared)
	}
	names, err := c.getFromLeader(ctx, segmentsPath)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errSegmentsUnknown, err)
	}
	inUse := make(map[[32]byte]bool, len(names)/32)
	for name := range slices.Chunk(names, 32) {
		if len(name) != 32 {
			return nil, fmt.Errorf("%w: the leader's list is truncated", errSegmentsUnknown)
		}
		inUse[[32]byte(name)] = true
	}
	return inUse, nil
}

// Maintain replicates the segments in use, deletes unused ones, and keeps a stateless node's view
// up to date. It runs until ctx ends.
func (c *Cluster) Maintain(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { c.followView(ctx) })
	running.Go(func() { c.replica.Shared.MaintainReplicas(ctx, c.UsedSegments) })
	for range tick.Every(ctx, sweepEvery) {
		if err := c.sweep(ctx); err != nil && ctx.Err() == nil {
			c.log.Warn("cannot remove unused segments from the spool", "error", err)
		}
	}
}

// sweep deletes the local segments that the state does not reference, including replicas. It does
// nothing if the segments in use cannot be determined.
func (c *Cluster) sweep(ctx context.Context) error {
	before := time.Now().Add(-segmentMinAge)
	inUse, err := c.UsedSegments(ctx)
	if errors.Is(err, errSegmentsUnknown) {
		c.log.Debug("postponed removing unused segments from the spool", "reason", err)
		return nil
	}
	if err != nil {
		return err
	}
	_, err = c.replica.Shared.Sweep(ctx, before, func(name [32]byte) bool { return inUse[name] })
	return err
}
