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

	InFlight int64 // bytes that have moved of objects that are not done
	Kept     int64 // bytes of such objects that had arrived before their tasks were interrupted; not in InFlight
}

// TaskNumbers count the tasks of a pass.
type TaskNumbers struct {
	Pending, Running, Failed, Done int64
}

// Rate is what is done per second: bytes that went to the destination, and objects settled.
type Rate struct {
	Bytes, Objects float64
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
		st.Counts = st.Job.Counts
		if r != nil {
			st.Counts = st.Counts.Add(r.live(state, id))
			st.Nodes = r.standings(state, st.Job)
			st.Moved, st.InFlight, st.Kept = r.moved(state, id), r.inFlight(state, id), r.kept(state, id)
			st.Bottleneck = r.bottleneckOf(state, st.Job)
			st.Outages = r.outagesOf(st.Job)
		}
		if st.Job.State == fsm.Paused {
			st.InFlight = checkpointed(state, id)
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
	st.ListingDone = st.Job.Pass > 0 && st.Job.Listing == 0
	l.addRates(r, &st)
	return st, true
}

// inFlight sums what a job's tasks have copied of objects that are not done. Listings are left out: they count pages.
func (r *leadership) inFlight(state *fsm.State, job string) (sum int64) {
	for _, s := range r.sessions {
		for id, h := range s.running {
			if t := state.Task(id); t != nil && t.Job == job && t.Epoch == h.Epoch && t.Kind != fsm.ScanTask && t.Kind != fsm.RelistTask {
				sum += h.InFlight
			}
		}
	}
	return sum
}

// checkpointed sums the verified parts of a job's unfinished uploads.
func checkpointed(state *fsm.State, job string) (sum int64) {
	for t := range state.TasksOf(job) {
		for _, c := range t.Checkpoints() {
			sum += c.Bytes
		}
	}
	return sum
}

// addRates derives rates and the ETA.
func (l *Leader) addRates(r *leadership, st *Status) {
	if st.Job.Started == 0 {
		return
	}
	overall := st.Job.RunTime(l.cfg.Clock.Now().UnixNano())
	st.Overall = rateOf(fsm.Counts{}, st.Counts, overall)
	if st.Job.State != fsm.Running {
		return
	}
	st.Rate = st.Overall
	first, span, flow := fsm.Counts{}, overall, st.Counts.BytesMoved+st.InFlight
	if r != nil {
		w, now := r.jobs.of(st.Job.ID).window, l.cfg.Clock.Monotonic()
		if w != nil && w.pass == st.Job.Pass && len(w.samples) > 0 && now-w.samples[0].at >= rateLeast && overall > rateSpan {
			first, span = w.samples[0].counts, now-w.samples[0].at
			st.Rate, flow = rateOf(first, st.Counts, span), w.flow-w.samples[0].flow
		}
	}
	if st.Job.Type == "copy" { // the bytes of a large object are counted when all of it has arrived
		st.Rate.Bytes = max(st.Rate.Bytes, perSecond(flow, span))
	}
	if span == overall && overall > rateSpan && st.Bandwidth > 0 { // the mean stands in for samples, and may be of a time with a higher limit
		st.Rate.Bytes = min(st.Rate.Bytes, float64(st.Bandwidth))
	}
	if st.ListingDone && len(st.Outages) == 0 {
		st.ETA = eta(first, st.Counts, flow, st.InFlight+st.Kept, st.Bandwidth, span)
	}
}

func rateOf(from, to fsm.Counts, span time.Duration) Rate {
	if span <= 0 {
		return Rate{}
	}
	s := span.Seconds()
	return Rate{
		Bytes:   max(0, float64(to.BytesMoved-from.BytesMoved)) / s,
		Objects: max(0, float64(to.Found()-from.Found())) / s,
	}
}

// eta is how long the rest takes at the recent pace; nil where nothing moves. Bytes of large objects are counted late, and bytes that need
// no copying never flow: whichever is more says how fast it goes.
func eta(first, now fsm.Counts, flow, inFlight, limit int64, span time.Duration) *time.Duration {
	rest := Work{Objects: now.Listed - now.Found(), Bytes: now.BytesListed - now.BytesFound - inFlight}
	moved := max(now.BytesMoved-first.BytesMoved, flow)
	done := Work{now.Found() - first.Found(), max(now.BytesFound-first.BytesFound, moved)}
	// Bytes that are skipped, or that a store copies by itself, are not limited. Their share of the rest is taken to be as it was.
	if moved <= 0 {
		limit = 0
	} else {
		limit = int64(min(float64(limit)*float64(done.Bytes)/float64(moved), 1<<62))
	}
	left, ok := TimeLeft(rest, done, span, limit)
	if !ok || done.units() == 0 {
		return nil
	}
	return &left
}

func perSecond(n int64, span time.Duration) float64 {
	if span <= 0 {
		return 0
	}
	return float64(n) / span.Seconds()
}
