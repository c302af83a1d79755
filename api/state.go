package api

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// localState wraps this node's copy of the replicated state and tracks how current it is.
type localState struct {
	State
	node     string // this node's ID
	leader   Leader
	members  Members
	peers    *peerClient
	mustSync bool // see Config.RequireState
	started  time.Time
	log      *slog.Logger

	// synced is set once the state has caught up with the leader since the node started. Until
	// then, it may still contain tokens that were revoked while the node was down, and may lack new
	// ones.
	synced  atomic.Bool
	syncing chan struct{} // semaphore held while a request queries the leader
}

var errBehind = errors.New("this node has not caught up with the cluster")

// verifier is an optional extension of Leader for a node that may have lost leadership without
// knowing it.
type verifier interface {
	// Verify confirms that this node is still the leader and has applied all entries committed
	// before the call.
	Verify(ctx context.Context) error
}

// leads reports whether this node believes that it is the leader.
func (s *localState) leads() bool { return s.members.Leader() == s.node }

// freshness returns this node's applied index, marked as stale if no leader is known.
func (s *localState) freshness() client.Freshness {
	f := client.Freshness{Stale: s.members.Leader() == ""}
	s.Read(func(state *fsm.State) { f.Index = state.Index() })
	return f
}

// job returns the job with the given ID, or a not-found problem. Followers are not found.
func (s *localState) job(id string) (job *fsm.Job, err error) {
	s.Read(func(state *fsm.State) { job = state.Job(id) })
	if job == nil || job.IsFollower() {
		return nil, problemWith(http.StatusNotFound, client.CodeNoJob, "no such job", message.New("api.no_job", "job %q not found", id))
	}
	return job, nil
}

// stateless reports whether this node holds only an fsm.View instead of the full state.
func (s *localState) stateless() bool {
	m, ok := s.members.(interface{ Stateless() bool })
	return ok && m.Stateless() && !s.leads()
}

func (s *localState) hasState() bool { return s.caughtUp() && !s.stateless() }

// caughtUp reports whether reads may use this node's state. Raft applies no entry before a leader
// confirms it, so until then a restarted node has an empty state or that of its last snapshot.
func (s *localState) caughtUp() bool { return !s.mustSync || s.synced.Load() }

// awaitFirstSync waits until this node has caught up with the leader for the first time, after
// which it can validate tokens. It returns an error if ctx is canceled or the timeout expires
// first.
func (s *localState) awaitFirstSync(ctx context.Context, timeout time.Duration) error {
	if s.synced.Load() {
		return nil
	}
	if err := poll(ctx, timeout, leaderPoll, s.tryFirstSync); err != nil {
		s.log.Debug("this node's state is not up to date", "reason", err)
		reason := "this node has just started and cannot validate tokens yet; try again, or use another node"
		if s.members.Leader() == "" { // The caller is not authenticated, so it gets no names.
			reason += "; it has no leader, and its log names the nodes to start"
		}
		return stateUnavailable(client.CodeNotReady, reason)
	}
	return nil
}

// awaitFirstElection waits for a leader if this node has only just started. Having no leader is then
// normal, and should neither fail a command nor be shown as a halted cluster.
func (s *localState) awaitFirstElection(ctx context.Context) {
	remaining := firstElectionTimeout - time.Since(s.started)
	if s.caughtUp() || remaining <= 0 {
		return
	}
	// A timeout is ignored, because each route has its own response for a node without a leader.
	_ = poll(ctx, remaining, leaderPoll, func(context.Context) error {
		if s.members.Leader() == "" {
			return ErrNoLeader
		}
		return nil
	})
}

// poll calls try at the given interval until it succeeds. After the timeout it returns the last error.
func poll(ctx context.Context, timeout, interval time.Duration, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err := try(ctx)
	for err != nil && tick.Sleep(ctx, interval) {
		err = try(ctx)
	}
	return err
}

// tryFirstSync makes one attempt to catch up with the leader. Concurrent calls are serialized.
func (s *localState) tryFirstSync(ctx context.Context) error {
	select {
	case s.syncing <- struct{}{}:
		defer func() { <-s.syncing }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if s.synced.Load() {
		return nil
	}
	err := s.syncWithLeader(ctx)
	if err == nil {
		s.synced.Store(true)
	}
	return err
}

// syncWithLeader fetches the leader's index and waits until this node has applied it.
func (s *localState) syncWithLeader(ctx context.Context) error {
	if s.leads() {
		return s.leader.Ready(ctx)
	}
	if s.members.Leader() == "" || s.peers.transport == nil {
		return ErrNoLeader
	}
	there, err := s.peers.leaderIndex(ctx)
	if err != nil {
		return err
	}
	for {
		changed := s.Changed()
		here := s.freshness().Index
		if here >= there {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("%w: it is at index %d and the leader is at %d", errBehind, here, there)
		}
	}
}

// syncForRecords catches up with the leader so that this node does not serve the records of an
// earlier pass as current. If no leader responds, the records are served but marked as stale. Later
// pages skip this step, because their continuation token pins the pass.
func (s *localState) syncForRecords(ctx context.Context, in *request) error {
	if in.URL.Query().Get("continue") != "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	err := s.syncWithLeader(ctx)
	if errors.Is(err, errBehind) {
		return problemf(http.StatusServiceUnavailable, client.CodeNotReady, "not ready", "%v; try again, or use another node", err)
	}
	in.stale = err != nil
	return nil
}

// requireState waits up to writeTimeout for this node to catch up with the leader. If it does not,
// the error explains why.
func (s *localState) requireState(ctx context.Context) error {
	if s.awaitFirstSync(ctx, writeTimeout) == nil {
		return nil
	}
	if s.members.Leader() != "" {
		return stateUnavailable(client.CodeNotReady,
			"this node has not caught up with the leader since it started; try again, or use another node")
	}
	if reason := s.waiting(); reason != "" {
		return leaderless(client.StateUnavailableTitle,
			message.New("api.no_leader_known", "the cluster's state is unavailable: no leader is known"),
			message.Stored(reason))
	}
	return leaderless(client.StateUnavailableTitle,
		message.New("api.no_leader_yet",
			"the cluster's state is unavailable: this node has not found a leader since it started"),
		message.New("api.no_leader_yet.remedy", "start a majority of the voters (brigade ctl status --machine lists them)"))
}

// lacksState reports whether this node has no usable copy of the cluster state yet. If there is a
// leader, it first waits briefly to catch up.
func (s *localState) lacksState(ctx context.Context) bool {
	const timeout = 200 * time.Millisecond
	if !s.caughtUp() && s.members.Leader() != "" && s.awaitFirstSync(ctx, timeout) != nil {
		return true
	}
	return !s.hasState()
}

// awaitApplied waits up to readTimeout for a newly elected leader to apply all committed entries.
// It does nothing on other nodes.
func (s *localState) awaitApplied(ctx context.Context) {
	if !s.leads() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	if err := s.leader.Ready(ctx); err != nil {
		s.log.Debug("serving a read before the log is fully applied", "reason", err)
	}
}

// awaitIndexOf waits up to readTimeout until this node has applied the index in the leader's
// response. This lets clients read their own writes here, for example to use a token that they have
// just created.
func (s *localState) awaitIndexOf(ctx context.Context, resp *http.Response) {
	index, err := strconv.ParseUint(resp.Header.Get(client.IndexHeader), 10, 64)
	if err != nil {
		return // nothing was changed
	}
	// A timeout is ignored, because the response must be sent either way.
	_ = poll(ctx, readTimeout, indexPoll, func(context.Context) error {
		if s.freshness().Index < index {
			return errBehind
		}
		return nil
	})
}

// verifyLeadership must be called before every write. Handlers may reject a request based on the
// state that they read, and in that case no commit takes place that would reveal that the state was
// stale.
func (s *localState) verifyLeadership(ctx context.Context) error {
	if v, ok := s.leader.(verifier); ok {
		return v.Verify(ctx)
	}
	s.awaitApplied(ctx)
	return nil
}

// awaitCommitted reports whether, within the timeout, this node applied every entry that was
// committed before the call.
func (s *localState) awaitCommitted(ctx context.Context, timeout time.Duration) bool {
	return poll(ctx, timeout, leaderPoll, func(ctx context.Context) error {
		if s.leads() {
			return s.verifyLeadership(ctx)
		}
		return s.syncWithLeader(ctx)
	}) == nil
}

func stateUnavailable(code, reason string) *client.Problem {
	return problemf(http.StatusServiceUnavailable, code, client.StateUnavailableTitle,
		"the cluster's state is unavailable: %s", reason)
}
