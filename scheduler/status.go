package scheduler

import (
	"cmp"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/limitshare"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// Status is a job's live progress: the settled work, plus the work that running tasks have done but
// not settled yet.
type Status struct {
	Job         *fsm.Job // from the replicated state; must not be modified
	Counts      fsm.Counts
	ListingDone bool // whether Counts.Listed is final; until then it is a lower bound
	Tasks       TaskNumbers
	// Rate is the average over the last 10 s. It equals Overall if this leader has too few samples.
	Rate      Rate
	Overall   Rate           // average over the running time of the pass
	ETA       *time.Duration // nil if there is no estimate yet
	Bandwidth int64          // current limit in bytes per second across all nodes; 0 means no limit
	Requests  int64          // current limit in requests per second across all nodes; 0 means no limit
	// BandwidthOf and RequestsOf say where those limits are set: "job", "cluster", "nodes", or the
	// name of an endpoint.
	BandwidthOf, RequestsOf string
	// Moved is the total of bytes and pages that running tasks have handled. It changes whenever
	// the job makes progress.
	Moved int64
	// Outages lists the outages that the job is waiting for. It is nil if this node is not the
	// leader.
	Outages    []Outage
	Bottleneck Bottleneck // the current bottleneck, or the dominant one of a finished pass
	// Nodes holds each node's eligibility for an active job. It is nil if this node is not the
	// leader.
	Nodes []Eligibility

	// Failing lists the nodes on which the most recent objects have all failed. It is nil if this
	// node is not the leader. While it is not empty, ETA and Bottleneck are unset, and Rate
	// excludes the bytes of those nodes.
	Failing []Failing
	// FailingEverywhere is set if no node outside of Failing is making progress. Rate is then zero.
	FailingEverywhere bool

	// Waits explains why the job is waiting: no node is eligible, the node that has its directories
	// is unavailable, or its paths are ambiguous without a placement. It is "" if the job is not
	// waiting, or if this node is not the leader.
	Waits string
	// Health is the zero value for a child job. On the leader, it names the cause of even a short wait.
	Health Health
	// Hosts holds the IDs of the only nodes that can run the job, whether or not they are up. It is nil
	// if any node can, or if this node is not the leader.
	Hosts []string
	// Workers holds the cluster nodes that were assigned tasks of this pass, sorted by name.
	Workers []NamedNode

	// Done is the completed work, and All is the total. Done includes the job's Counts, the bytes
	// in InFlight, and objects that an interrupted task completed but that have not been counted
	// yet. It excludes failed objects that are waiting to be retried.
	Done, All Work
	Guessed   bool  // whether All.Bytes is an estimate, because the key list has no sizes
	InFlight  int64 // bytes already copied or verified for objects that are not complete
	Kept      int64 // the part of InFlight that had arrived before its task was interrupted
}

// TaskNumbers counts the tasks of a pass by state.
type TaskNumbers struct {
	Pending, Running, Failed, Done int64
}

// Status returns a job's status, or false if there is no such job. On a node that is not the
// leader, it includes only settled work.
func (l *Leader) Status(id string) (Status, bool) {
	r := l.established()
	var progress *progressTracker
	if r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		progress = r.progress
	}
	var st Status
	l.cfg.Machine.Read(func(state *fsm.State) {
		if st.Job = state.Job(id); st.Job == nil {
			return
		}
		progress.addProgress(state, &st)
		if r != nil {
			if key, active := r.activeJobs.activeKey(st.Job); active {
				st.Waits = r.chooser.waitReason(st.Job, key)
			}
			st.Nodes = r.preflight.eligibilities(state, st.Job, st.Waits != "")
			for _, owner := range taskOwners(state, st.Job) {
				st.Moved += r.sessions.movedBytes(state, owner.ID)
			}
			st.Bottleneck = r.progress.bottleneckOf(state, st.Job)
			st.Outages = r.sessions.outagesWithBuckets(state, st.Job)
			st.Failing, st.FailingEverywhere = r.progress.failingOf(state, st.Job)
			st.Health, st.Hosts = r.health.healthOf(state, st.Job), r.health.hostsOf(state, st.Job)
		} else {
			st.Health = HealthOf(state, st.Job, l.cfg.Clock.Now())
		}
		st.Tasks = TaskNumbers{Failed: st.Job.TasksLost, Done: st.Job.TasksDone}
		for _, owner := range taskOwners(state, st.Job) {
			counts := state.TaskCounts(owner.ID)
			st.Tasks.Pending += int64(counts.Pending + counts.PendingScans)
			st.Tasks.Running += int64(counts.Leased + counts.LeasedScans)
		}
	})
	if st.Job == nil {
		return Status{}, false
	}
	l.cfg.Machine.Read(func(state *fsm.State) { st.addLimits(state, l.cfg.Clock.Now()) })
	progress.addRates(&st, l.cfg.Clock)
	if l.cfg.WorkerName != nil { // An import runs on a single node, so do not list its workers.
		st.Workers = WorkersOf(st.Job, l.cfg.WorkerName)
	}
	// A job that is failing or waiting must not appear to make progress.
	if st.Waits != "" || len(st.Failing) > 0 {
		st.ETA = nil
	}
	if st.Waits != "" || st.FailingEverywhere {
		st.Rate = Rate{}
	}
	return st, true
}

// addLimits fills in the lowest limits that apply to the job.
func (st *Status) addLimits(state *fsm.State, now time.Time) {
	bandwidth, requests := limitshare.Lowest(state, st.Job, now)
	st.Bandwidth, st.BandwidthOf, st.Requests, st.RequestsOf = bandwidth.Rate, bandwidth.Of, requests.Rate, requests.Of
}

// NamedNode is a node's ID and its display name.
type NamedNode struct{ ID, Name string }

// WorkersOf returns the nodes that were assigned tasks of a job's current pass, sorted by name.
func WorkersOf(job *fsm.Job, nameOf func(id string) string) (workers []NamedNode) {
	for _, id := range job.Workers {
		workers = append(workers, NamedNode{id, nameOf(id)})
	}
	slices.SortStableFunc(workers, func(a, b NamedNode) int { return cmp.Compare(a.Name, b.Name) })
	return workers
}

// HeldWork is the progress of a leased task. All is an estimate of its total work, and is zero if
// that is unknown, as it is for a scan.
type HeldWork struct{ Done, All Work }

// Held returns the progress of the tasks that a node holds, by task ID. It returns nil if this node
// is not the leader.
func (l *Leader) Held(node string) map[uint64]HeldWork {
	r := l.established()
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	held := map[uint64]HeldWork{}
	l.cfg.Machine.Read(func(state *fsm.State) {
		for t := range state.LeasedBy(node) {
			held[t.ID] = r.heldWork(state, t)
		}
	})
	return held
}

// heldWork returns the progress of a leased task, which is its settled work plus its live progress.
// The state records settled work only for range tasks, so for a list task that figure comes from
// workMeter.
func (r *leadership) heldWork(state *fsm.State, t *fsm.Task) HeldWork {
	settled := Work{t.Objects, t.Bytes}
	if s := r.meter.usage[protocol.TaskEpochOf(t)]; s != nil && t.Kind == fsm.ListTask {
		settled = s.settled
	}
	live, left := r.sessions.unsettledWork(t), estimateLeft(state, t)
	return HeldWork{
		Done: settled.plus(live),
		All:  settled.plus(Work{max(left.Objects, live.Objects), max(left.Bytes, live.Bytes)}),
	}
}
