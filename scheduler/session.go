package scheduler

import (
	"bytes"
	"iter"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/placement"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/breaker"
)

// session is the leader's record of one node: the lease that covers all of its tasks, what it has
// reported, and what it has been sent. It is guarded by leadership.mu.
type session struct {
	node      string
	wakeup    chan struct{} // closed and replaced when there may be news for the node's poll
	changedAt uint64        // value of TasksChangedAt when wakeChanged last examined the node
	instance  string        // ID of the node's process; "" until it first calls this leader
	started   int64         // start time of the node's process
	previous  string        // ID of the node's previous process
	deadline  time.Duration

	name   string           // node name in the latest call
	labels placement.Labels // node labels in the latest call

	temporary bool // the node is a temporary worker

	seq     uint64 // sequence number of the latest poll
	waiting bool   // whether that poll is still waiting for a response
	leaving bool   // whether the process is shutting down and wants no more tasks
	unheard bool   // the node held tasks when this leadership began, and has not polled since
	slots   int
	want    int
	memory  int64 // see SyncRequest.Memory
	// running holds the tasks in the latest poll, except those that have ended since. The reports are
	// large, so they are shared with activity, and the next poll overwrites them.
	running     map[uint64]*protocol.RunningTask
	opened      openedJobs
	shares      []protocol.ShareUse         // shares of rate limits in the latest poll
	outages     []breaker.Outage            // unreachable endpoints in the latest poll
	bottlenecks map[string]Bottleneck       // by job ID, from the latest poll
	stalled     []string                    // IDs of the stalled jobs in the latest poll
	failing     map[string]transfer.Failing // by job ID, from the latest poll
	troubles    map[string]transfer.Trouble // by job ID, from the latest poll
	feeds       []protocol.RunningFeed      // subscriptions in the latest poll
	polledAt    time.Duration               // arrival time of the latest poll

	// delivered maps each lease that was sent to the worker to the sequence number of the poll that
	// carried it. If a later poll does not report the task as running, either the response was lost
	// or the process died.
	delivered      map[fsm.TaskEpoch]uint64
	dropSent       map[fsm.TaskEpoch]bool
	yieldSent      map[fsm.TaskEpoch]bool
	uploadsSent    []uploadSummary
	renewSent      map[protocol.JobKey]uint64      // latest spec revision sent to the worker
	activity       map[fsm.TaskEpoch]*taskActivity // for the tasks in the latest poll
	advances       map[fsm.TaskEpoch]advances
	preflightAsked map[protocol.JobKey]time.Duration // when each outstanding preflight was requested
	preflights     map[protocol.JobKey]timedPreflight
	doubted        map[protocol.JobKey]bool // passes whose stores the node should probe for the blamer

	// Caches that save a round from examining every preflight of every node.
	ready     map[string]bool // see readyJobs; reset to nil by a new preflight
	readyAt   uint64          // value of JobsChangedAt when ready was computed
	swept     bool            // whether preflightAsked and preflights are unchanged since the last sweep
	hadOutage bool            // whether any preflight has ever been an outage
}

// timedPreflight is a preflight with its monotonic arrival time.
type timedPreflight struct {
	protocol.Preflight
	at          time.Duration
	outageSince time.Time // wall-clock time at which the outage, if any, was first reported
	// hold is how long a failure that the blamer has recorded lasts. It is 0 for a node's own report.
	hold time.Duration
}

func newSession(node, instance string, deadline time.Duration) *session {
	return &session{
		node: node, wakeup: make(chan struct{}), instance: instance, deadline: deadline, running: map[uint64]*protocol.RunningTask{},
		delivered: map[fsm.TaskEpoch]uint64{}, dropSent: map[fsm.TaskEpoch]bool{}, yieldSent: map[fsm.TaskEpoch]bool{},
		activity: map[fsm.TaskEpoch]*taskActivity{}, advances: map[fsm.TaskEpoch]advances{},
		preflightAsked: map[protocol.JobKey]time.Duration{}, preflights: map[protocol.JobKey]timedPreflight{}, renewSent: map[protocol.JobKey]uint64{},
		doubted: map[protocol.JobKey]bool{},
	}
}

// setPreflight stores the node's result for a pass.
func (s *session) setPreflight(key protocol.JobKey, p timedPreflight) {
	s.preflights[key], s.ready, s.swept = p, nil, false
	s.hadOutage = s.hadOutage || p.IsOutage()
}

// wake makes the session's waiting polls check for news. The caller must hold leadership.mu.
func (s *session) wake() {
	close(s.wakeup)
	s.wakeup = make(chan struct{})
}

// takesWork reports whether the node accepts work, or might. The leader waits for the preflights of
// such nodes.
func (s *session) takesWork() bool {
	// before its first poll, assume that it does
	return s.instance == "" || !s.leaving && (s.seq == 0 || s.want > 0)
}

// hasOutage reports whether the job's tasks on this node are waiting for an unreachable endpoint.
func (s *session) hasOutage(job string) bool {
	return slices.ContainsFunc(s.outages, func(o breaker.Outage) bool {
		return slices.ContainsFunc(o.Sides, func(side breaker.OutageSide) bool { return side.Job == job })
	})
}

// isStalled reports whether a job makes no progress on this node, although it waits for no rate limit.
func (s *session) isStalled(job string) bool { return slices.Contains(s.stalled, job) }

func ruleOf(job *fsm.Job) placement.Rule { return placement.Rule(job.Limits.Placement) }

// member returns the node's properties for matching against a placement rule.
func (s *session) member() placement.Node {
	return placement.Node{ID: s.node, Name: s.name, Labels: s.labels}
}

// eligible reports whether the job's placement allows the session's node.
func (s *session) eligible(job *fsm.Job) bool { return ruleOf(job).Allows(s.member()) }

// excluded reports whether the node is known to be ineligible for the job. A node that has not
// called this leader yet has unknown labels, and is neither eligible nor excluded.
func (s *session) excluded(job *fsm.Job) bool { return s.instance != "" && !s.eligible(job) }

// isAvailable reports whether the node accepts new tasks, and may be eligible for the job.
func (s *session) isAvailable(state *fsm.State, job *fsm.Job) bool {
	return s.takesWork() && !state.Draining(s.node) && !s.excluded(job)
}

// sessionTable holds the session of every node that has a lease, by node ID. It implements
// limitshare.Cluster, and is guarded by leadership.mu.
type sessionTable map[string]*session

// HasSession reports whether the node has a lease.
func (tab sessionTable) HasSession(node string) bool { return tab[node] != nil }

// ReportedShares yields every node, along with the shares of rate limits in its latest poll.
func (tab sessionTable) ReportedShares() iter.Seq2[string, []protocol.ShareUse] {
	return func(yield func(string, []protocol.ShareUse) bool) {
		for node, s := range tab {
			if !yield(node, s.shares) {
				return
			}
		}
	}
}

// IsLarge reports whether there are more than smallCluster nodes. The caller must hold mu.
func (tab sessionTable) IsLarge() bool { return len(tab) > smallCluster }

// AnyUnheard reports whether any node with an unexpired lease from a previous leader has not polled
// this leader yet.
func (tab sessionTable) AnyUnheard() bool {
	for _, s := range tab {
		if s.unheard {
			return true
		}
	}
	return false
}

// absent reports whether a node is down or does not accept work. The caller must hold mu.
func (tab sessionTable) absent(node string) bool {
	s := tab[node]
	return s == nil || !s.takesWork()
}

// wakeAll makes all waiting polls check for news. The caller must hold mu.
func (tab sessionTable) wakeAll() {
	for _, s := range tab {
		s.wake()
	}
}

// Wake makes one node's waiting polls check for news. The caller must hold mu.
func (tab sessionTable) Wake(node string) {
	if s := tab[node]; s != nil {
		s.wake()
	}
}

// reportOf returns the node's latest report about a lease, or nil if it is not running that lease.
func (s *session) reportOf(te fsm.TaskEpoch) *protocol.RunningTask {
	if h := s.running[te.Task]; h != nil && h.Epoch == te.Epoch {
		return h
	}
	return nil
}

// reportOf returns the latest report of a task's holder, or nil if there is none.
func (tab sessionTable) reportOf(t *fsm.Task) *protocol.RunningTask {
	if s := tab[t.Node]; s != nil {
		return s.reportOf(protocol.TaskEpochOf(t))
	}
	return nil
}

// isCurrent reports whether a task has not advanced since its holder reported h.
func isCurrent(h *protocol.RunningTask, t *fsm.Task) bool {
	return t.Line == h.Line && bytes.Equal(t.From, h.From)
}

// movedBytes returns the total bytes that a job's running tasks have read and written.
func (tab sessionTable) movedBytes(state *fsm.State, job string) (sum int64) {
	for t := range state.LeasedOf(job) {
		if h := tab.reportOf(t); h != nil {
			sum += h.Moved
		}
	}
	return sum
}

// unsettledWork returns the work that a task's holder has reported since the task's last advance.
func (tab sessionTable) unsettledWork(t *fsm.Task) (w Work) {
	if h := tab.reportOf(t); h != nil && isCurrent(h, t) {
		w = workDone(&h.Progress)
	}
	return w
}

// advance records the starting bound and the counts of one AdvanceTask.
type advance struct {
	from   []byte
	line   int64
	counts fsm.Counts
}

// advances holds, in order, a task's advances that its latest poll does not reflect. The last one
// may not be committed yet.
type advances []advance

// index returns the index of the advance that starts at the given lower bound, or len(s) if there
// is none.
func (s advances) index(from []byte, line int64) int {
	if i := slices.IndexFunc(s, func(st advance) bool { return st.line == line && bytes.Equal(st.from, from) }); i >= 0 {
		return i
	}
	return len(s)
}

// forgetAdvances drops the advances that the latest poll already reflects, and those of tasks that
// have ended.
func (s *session) forgetAdvances() {
	for te, known := range s.advances {
		i := len(known)
		if h := s.reportOf(te); h != nil {
			i = known.index(h.From, h.Line)
		}
		if i < len(known) {
			s.advances[te] = known[i:]
		} else {
			delete(s.advances, te)
		}
	}
}

// settledSince returns the counts that a task has settled since its holder reported h, which is not
// current. ok is false if they are unknown.
func (s *session) settledSince(t *fsm.Task, h *protocol.RunningTask) (c fsm.Counts, ok bool) {
	known := s.advances[protocol.TaskEpochOf(t)]
	first, end := known.index(h.From, h.Line), known.index(t.From, t.Line)
	for i := first; i < end; i++ {
		c = c.Add(known[i].counts)
	}
	return c, first < end
}

// liveProgress returns a task's completed but unsettled work, and its work in flight. An advance
// may cover only part of the progress that a poll reported. Keys are settled in order, so many
// completed objects can be waiting behind one large object that is still being copied.
func (tab sessionTable) liveProgress(t *fsm.Task) (c fsm.Counts, u transfer.InFlight) {
	h := tab.reportOf(t)
	switch {
	case h == nil:
		return c, u
	case isCurrent(h, t):
		return h.Progress, h.InFlight
	}
	settled, ok := tab[t.Node].settledSince(t, h)
	if !ok {
		return c, u
	}
	u = h.InFlight
	// These objects were still in flight at the time of the poll.
	if landed := settled.Beyond(h.Progress).BytesFound; landed > 0 {
		u.Kept, u.UnsizedBytes = max(0, h.Kept-landed), max(0, h.UnsizedBytes-landed)
		u.Worked = max(0, h.Worked+h.Kept-landed-u.Kept)
	}
	return h.Progress.Beyond(settled), u
}
