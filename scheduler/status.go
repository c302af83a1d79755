package scheduler

import (
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// Status is where a job stands: what is settled, plus what running tasks did and have not settled yet.
type Status struct {
	Job         *fsm.Job // as the state has it; not to be changed
	Counts      fsm.Counts
	ListingDone bool // Counts.Listed is the total; before, a lower bound
	Tasks       TaskNumbers
	Rate        Rate           // over the last 10 s; since the pass started, where this leader has not seen enough yet
	Overall     Rate           // over the time in which the pass ran
	ETA         *time.Duration // nil while it cannot be told
	Bandwidth   int64          // bytes a second that the job may take now, over all nodes; 0 for no limit
	Requests    int64          // the same for requests
	// BandwidthOf and RequestsOf say whose limits these are: job, cluster, nodes, or the name of an endpoint.
	BandwidthOf, RequestsOf string
	Moved                   int64      // bytes and pages of running tasks so far; it changes while something happens
	Outages                 []Outage   // what the job waits for; nil where this node does not lead
	Bottleneck              Bottleneck // now, or for most of a pass that is over
	Nodes                   []Standing // of a job that is to be worked on, by node; nil where this node does not lead

	// Failing lists the nodes on which the latest objects all failed; it is nil where this node does not lead. While
	// there are any, ETA and Bottleneck are unset, and Rate leaves out their bytes.
	Failing []Failing
	// FailingEverywhere is set if no other node makes progress. Rate is then zero.
	FailingEverywhere bool

	// Waits is the reason why the job waits for an eligible node, for the node that has its
	// directories, or for a placement. It is "" otherwise, and where this node does not lead.
	Waits string
	// Workers holds the nodes of a cluster that were assigned tasks of this pass, sorted by name.
	Workers []NamedNode

	// Done needs no more work. Besides Counts it has InFlight, and the objects that interrupted tasks did and their next holders have yet to find.
	// What a retry has yet to try is not in it.
	Done, All Work
	Guessed   bool  // All.Bytes is an estimate, for a list tells no sizes
	InFlight  int64 // bytes that are copied or verified of objects that are not done
	Kept      int64 // of these, those that had arrived before their tasks were interrupted
}

// TaskNumbers count the tasks of a pass.
type TaskNumbers struct {
	Pending, Running, Failed, Done int64
}

// Status returns where a job stands, and false if there is no such job. On a node that does not lead it knows only what
// is settled.
func (l *Leader) Status(id string) (Status, bool) {
	l.mu.Lock()
	r := l.leadership
	l.mu.Unlock()
	if r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
	}
	var st Status
	l.cfg.Machine.Read(func(state *fsm.State) {
		if st.Job = state.Job(id); st.Job == nil {
			return
		}
		r.addProgress(state, &st)
		if r != nil {
			if key, active := r.activeKey(st.Job); active {
				st.Waits = r.waitReason(st.Job, key)
			}
			st.Nodes = r.standings(state, st.Job, st.Waits != "")
			st.Moved = r.moved(state, id)
			st.Bottleneck = r.bottleneckOf(state, st.Job)
			st.Outages = r.outagesOf(st.Job)
			st.Failing, st.FailingEverywhere = r.failingOf(state, st.Job)
		}
		counts := state.TaskCounts(id)
		st.Tasks = TaskNumbers{
			Pending: int64(counts.Pending + counts.PendingScans), Running: int64(counts.Leased + counts.LeasedScans),
			Failed: st.Job.TasksLost, Done: st.Job.TasksDone,
		}
	})
	if st.Job == nil {
		return Status{}, false
	}
	l.cfg.Machine.Read(func(state *fsm.State) { st.addLimits(state, l.cfg.Clock.Now()) })
	l.addRates(r, &st)
	if l.cfg.Called != nil { // An import has no nodes to name.
		st.Workers = WorkersOf(st.Job, l.cfg.Called)
	}
	st.discountFailures()
	if st.Waits != "" {
		st.ETA, st.Rate = nil, Rate{}
	}
	return st, true
}

// addRates derives rates and the ETA.
func (l *Leader) addRates(r *leadership, st *Status) {
	if st.Job.Started == 0 {
		return
	}
	overall := st.Job.RunTime(l.cfg.Clock.Now().UnixNano())
	st.Overall = Rate{Bytes: perSecond(max(st.Counts.BytesMoved, st.Counts.BytesCopied), overall), Objects: perSecond(st.Counts.Found(), overall)}
	if st.Job.State != fsm.Running {
		return
	}
	if r != nil {
		if w := r.jobs.of(st.Job.ID).window; w != nil && w.pass == st.Job.Pass {
			if w.take(st, l.cfg.Clock.Monotonic()); w.gauge.age() >= sampleStep {
				st.Rate = w.gauge.rate()
				if left, ok := w.gauge.timeLeft(st); ok {
					st.ETA = &left
				}
				return
			}
		}
	}
	st.Rate = st.Overall
	if st.Bandwidth > 0 { // the mean may be of a time with a higher limit
		st.Rate.Bytes = min(st.Rate.Bytes, float64(st.Bandwidth))
	}
}
