package scheduler

import (
	"context"
	"fmt"
	"sync"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/hostlimit"
	"github.com/bucketbrigade/brigade/scheduler/follow"
	"github.com/bucketbrigade/brigade/scheduler/limitshare"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// Sync handles a call from a worker. It implements protocol.Syncer.
func (l *Leader) Sync(ctx context.Context, req protocol.SyncRequest) (protocol.SyncResponse, error) {
	if err := req.Validate(); err != nil {
		return protocol.SyncResponse{}, err
	}
	r, err := l.awaitLeadership(ctx, req.Wait)
	if err != nil {
		return protocol.SyncResponse{}, err
	}
	if req.Term > r.term {
		return protocol.SyncResponse{}, fmt.Errorf("%w: the worker has seen term %d, but this node is in term %d", protocol.ErrNotLeader, req.Term, r.term)
	}
	return r.server.serve(ctx, &req)
}

// syncServer serves the Sync call. It passes each part of a request to the relevant component, and
// assembles the response from their results. Its only state is in the sessions and the shares of hosts.
type syncServer struct {
	cfg        *LeaderConfig
	mu         *sync.Mutex
	term       uint64
	wake       signal
	batch      *batcher
	sessions   sessionTable
	yielding   yieldRequests
	leases     *leaseKeeper
	activeJobs *activeJobs
	limits     *limitshare.Allocator
	hosts      limitshare.Hosts
	places     *placeRegistry
	preflight  *preflightTracker
	progress   *progressTracker
	meter      *workMeter
	blame      *blamer
	failures   *failurePolicy
	splitter   *splitter
	balancer   *balancer
	assigner   *assigner
	watches    *follow.Manager

	interrupter *interrupter
}

func (sv *syncServer) serve(ctx context.Context, req *protocol.SyncRequest) (protocol.SyncResponse, error) {
	s, lost, err := sv.admit(req)
	if err != nil {
		return protocol.SyncResponse{}, err
	}
	if err := sv.leases.release(ctx, lost); err != nil {
		return protocol.SyncResponse{}, err
	}
	if req.Feed != nil {
		if err := sv.watches.Report(ctx, req.Node, req.Feed); err != nil {
			return protocol.SyncResponse{}, err
		}
	}
	resp := protocol.SyncResponse{Term: sv.term, Level: levelOf(sv.cfg.Machine)}
	if resp.Results, err = sv.commit(ctx, s, req); err != nil {
		return protocol.SyncResponse{}, err
	}
	if req.Seq > 0 {
		err = sv.poll(ctx, s, req, &resp)
	} else {
		sv.mu.Lock()
		resp.Yield = taskIDs(sv.yieldsOf(s))
		resp.Hosts = sv.shareHosts(s.node, req.Hosts)
		sv.mu.Unlock()
	}
	if err == nil {
		err = sv.leases.verifyQuorum(ctx, resp.Results)
	}
	if err != nil {
		return protocol.SyncResponse{}, err
	}
	return resp, nil
}

// shareHosts returns the response to a report, which may be nil. The caller must hold mu.
func (sv *syncServer) shareHosts(node string, report *protocol.HostReport) (grant *hostlimit.Grant) {
	if report == nil {
		return nil
	}
	sv.cfg.Machine.Read(func(state *fsm.State) {
		if job := state.Job(report.Job); job != nil && job.State == fsm.Running {
			grant = sv.hosts.Grant(state, job, node, report.Held, sv.cfg.Clock.Now())
		}
	})
	return grant
}

// admit renews the caller's lease and records the contents of its request. It returns the tasks
// that are leased to the node but that its process is not running.
func (sv *syncServer) admit(req *protocol.SyncRequest) (s *session, lost []fsm.TaskEpoch, err error) {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	now := sv.cfg.Clock.Monotonic()
	s, err = sv.leases.sessionOf(req, now)
	if err != nil {
		return nil, nil, err
	}
	s.started, s.deadline = req.Started, now+sv.cfg.leaseTTL()
	s.leaving = s.leaving || req.Stopping
	s.name, s.labels, s.temporary = req.Name, req.Labels, req.Temporary
	for _, p := range req.Preflights {
		if p.Bucket {
			sv.preflight.releaseBucket(s, &p)
			if p.OK {
				continue
			}
		}
		if sv.cfg.Node != "" {
			p.Sender = s.node
		}
		sv.places.learn(&p)
		s.setPreflight(p.Job, s.stampPreflight(p, now, sv.cfg.Clock.Now()))
		delete(s.preflightAsked, p.Job)
		delete(s.doubted, p.Job)
	}
	if req.Seq > s.seq {
		lost = sv.applyPoll(s, req)
	}
	if req.Seq == 0 {
		sv.splitter.applyUpdates(s, req.News, now)
	}
	if s.leaving && req.Seq > 0 && len(req.Running) == 0 {
		lost = sv.leases.deregister(s)
	}
	sv.wake.send()
	return s, lost, nil
}

// applyPoll updates the session from a new poll. It returns the tasks that were delivered to the
// worker but are not running.
func (sv *syncServer) applyPoll(s *session, req *protocol.SyncRequest) (lost []fsm.TaskEpoch) {
	s.seq, s.slots, s.want = req.Seq, req.Slots, req.Want
	s.memory = req.Memory
	s.setOpened(req)
	sv.progress.recordFlows(s, req)
	clear(s.running)
	s.unheard = false
	s.trackActivity(req.Running, sv.cfg.Clock.Monotonic())
	s.shares, s.feeds, s.polledAt = req.Shares, req.Feeds, sv.cfg.Clock.Monotonic()
	sv.limits.Observe(s.node, req.Shares)
	sv.balancer.observe(s.node, req.Speeds)
	s.troubles = req.Troubles
	s.outages, s.bottlenecks, s.stalled, s.failing = req.Outages, req.Bottlenecks, req.Stalled, req.Failing
	for te, m := range s.activity {
		// A task that was released and granted again may briefly appear twice. Keep the newer
		// lease.
		if other := s.running[te.Task]; other == nil || te.Epoch > other.Epoch {
			s.running[te.Task] = &m.last
		}
	}
	s.forgetAdvances()
	s.wake() // End any older poll that is still waiting, because the worker has abandoned it.
	sv.limits.WakeHolders()
	sv.cfg.Machine.Read(func(state *fsm.State) {
		for te, sentIn := range s.delivered {
			switch {
			case !s.holds(state.Task(te.Task), te.Epoch):
				delete(s.delivered, te)
			case sentIn < req.Seq && s.reportOf(te) == nil:
				lost = append(lost, te)
			}
		}
	})
	deleteKeys(s.yieldSent, func(te fsm.TaskEpoch) bool { return sv.yielding[te] != s.node })
	deleteKeys(s.dropSent, func(te fsm.TaskEpoch) bool { return s.reportOf(te) == nil })
	return lost
}

// commit validates, stamps and commits the commands of one call. An error means that an outcome is
// unknown, in which case the worker resends all of the commands.
func (sv *syncServer) commit(ctx context.Context, s *session, req *protocol.SyncRequest) ([]protocol.CommandResult, error) {
	if len(req.Commands) == 0 {
		return nil, nil
	}
	results := make([]protocol.CommandResult, len(req.Commands))
	var cmds []fsm.Command
	var at []int
	for i, data := range req.Commands {
		cmd, err := sv.decodeCommand(req.Node, data)
		if err != nil {
			results[i] = protocol.ErrorResult(err)
			continue
		}
		cmds, at = append(cmds, sv.blame.narrow(s, sv.failures.stamp(cmd))), append(at, i)
	}
	assignees := sv.leases.assignees(failedLeases(cmds))
	sv.recordAdvances(s, cmds)
	scanAdvanced := false
	for i, o := range sv.batch.propose(ctx, cmds...) {
		if o.err != nil {
			return nil, fmt.Errorf("commit %T: %w", cmds[i], o.err)
		}
		results[at[i]] = protocol.ResultOf(o.result.Index, o.result.Err)
		if o.result.Err == nil {
			scanAdvanced = sv.afterCommit(s, cmds[i]) || scanAdvanced
			sv.failures.logFailure(assignees, cmds[i])
		}
	}
	// In a large cluster, a scan is asked to yield in the next round instead.
	if scanAdvanced && sv.assigner.roundDelay() == 0 {
		sv.assigner.plan()
	}
	return results, nil
}

// decodeCommand decodes a worker's command, and rejects it if the worker is not allowed to send it.
func (sv *syncServer) decodeCommand(node string, data []byte) (fsm.Command, error) {
	if len(data) > fsm.MaxScanAdvance {
		return nil, fmt.Errorf("command of %d bytes: %w", len(data), fsm.ErrTooLarge)
	}
	cmd, err := fsm.Decode(data)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", protocol.ErrRefused, err)
	}
	if _, ok := cmd.(fsm.SetBucket); ok {
		return cmd, nil // It is fenced by its index instead of a lease.
	}
	work, ok := cmd.(fsm.WorkerCommand)
	if !ok {
		return nil, fmt.Errorf("%w: a worker may not send %T", protocol.ErrRefused, cmd)
	}
	sv.cfg.Machine.Read(func(state *fsm.State) {
		for _, te := range work.Leases() {
			if t := leasedTask(state, te); t != nil && t.Node != node {
				err = fmt.Errorf("%w: task %d belongs to another node", protocol.ErrRefused, te.Task)
			}
		}
	})
	return cmd, err
}

// afterCommit updates the leader's in-memory data about a task after one of its commands has been
// applied. It reports whether the command advanced a scan that is still running.
func (sv *syncServer) afterCommit(s *session, cmd fsm.Command) (scanAdvanced bool) {
	switch c := cmd.(type) {
	case fsm.AdvanceTask:
		sv.mu.Lock()
		sv.meter.advance(&c)
		sv.mu.Unlock()
		if c.Done {
			sv.forgetTask(s, fsm.TaskEpoch{Task: c.Task, Epoch: c.Epoch})
			return false
		}
		t := readTask(sv.cfg.Machine, c.Task)
		return t != nil && t.Kind == fsm.ScanTask
	case fsm.SplitTask:
		sv.splitter.recordSplit(fsm.TaskEpoch{Task: c.Task, Epoch: c.Epoch})
	case fsm.ShareParts:
		if !c.Back {
			sv.splitter.recordSplit(fsm.TaskEpoch{Task: c.Task, Epoch: c.Epoch})
		}
	case fsm.FailTask:
		sv.forgetTask(s, fsm.TaskEpoch{Task: c.Task, Epoch: c.Epoch})
	case fsm.ReleaseTasks:
		for _, te := range c.Tasks {
			sv.forgetTask(s, te)
		}
	}
	return false
}

// forgetTask drops the in-memory data about a task that its worker has finished, failed or
// released.
func (sv *syncServer) forgetTask(s *session, te fsm.TaskEpoch) {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	if s.reportOf(te) != nil {
		delete(s.running, te.Task)
	}
	delete(s.delivered, te)
	delete(sv.yielding, te)
	delete(sv.splitter.requests, te)
}

// recordAdvances records the AdvanceTask commands of a call in the session. It is called before the
// commit, so that Status never sees an advance that is committed but not recorded.
func (sv *syncServer) recordAdvances(s *session, cmds []fsm.Command) {
	for _, cmd := range cmds {
		c, ok := cmd.(fsm.AdvanceTask)
		if !ok || c.Done {
			continue
		}
		te := fsm.TaskEpoch{Task: c.Task, Epoch: c.Epoch}
		sv.mu.Lock()
		known := s.advances[te]
		// replace a duplicate
		s.advances[te] = append(known[:known.index(c.From, c.FromLine)], advance{c.From, c.FromLine, c.Counts})
		sv.mu.Unlock()
	}
}
