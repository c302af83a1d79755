package scheduler

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/request"
)

// progressTracker derives the live progress, rate and bottleneck of jobs from the nodes' polls.
type progressTracker struct {
	cfg      *LeaderConfig
	sessions sessionTable
	memos    memos[string, progressMemo] // by job ID
	balance  memos[string, balanceMemo]  // written by the balancer
}

type progressMemo struct {
	bottlenecks *bottleneckTimes // how long each bottleneck limited the latest pass
	highWater   highWaterMark    // highest progress of the latest pass
	current     *passProgress    // samples for the rate; nil unless the job is running
}

func (pg *progressTracker) forget(gone, stopped func(id string) bool) {
	for id, memo := range pg.memos {
		if gone(id) {
			delete(pg.memos, id)
		} else if memo.current != nil && stopped(id) {
			memo.current = nil
		}
	}
}

// passProgress holds this leader's observations of a running pass.
type passProgress struct {
	pass       uint64
	estimator  rateEstimator
	flow       protocol.Flow // total bytes observed so far
	reportedAt time.Duration // when a poll last reported on the job
	sampledAt  time.Duration
	polledAt   time.Duration // like reportedAt, but does not advance while no task is running
}

// minPause is how long no node must report on a job for that time to be left out of its ETA.
const minPause = 2*protocol.MaxWait + sampleStep

// recordPoll records that a node has reported on the job.
func (w *passProgress) recordPoll(f protocol.Flow, now time.Duration) {
	w.detectPause(now)
	w.flow = protocol.Flow{Sent: w.flow.Sent + max(0, f.Sent), Read: w.flow.Read + max(0, f.Read)}
	w.reportedAt, w.polledAt = now, now
}

// detectPause notices that the job has had no running task, because it waited for a node or for
// other jobs, or because the process was suspended.
func (w *passProgress) detectPause(now time.Duration) {
	if now-w.polledAt > minPause {
		w.estimator.paused = true
	}
}

// highWaterMark is the highest progress, in completed objects and their bytes, that has been
// observed for a pass. It keeps the displayed progress from going backward when an interrupted task
// loses its unsettled counts. That work is not really lost, because the next attempt finds the
// objects already copied.
type highWaterMark struct {
	pass protocol.JobKey
	Work
	copied Work // in the latest status while the job was running
}

// recordFlows adds the bytes that a poll reports to each job's totals. The caller must hold mu.
func (pg *progressTracker) recordFlows(s *session, req *protocol.SyncRequest) {
	add := func(job string, f protocol.Flow) {
		if memo := pg.memos[job]; memo != nil && memo.current != nil {
			memo.current.recordPoll(f, pg.cfg.Clock.Monotonic())
		}
	}
	pg.cfg.Machine.Read(func(state *fsm.State) {
		for id, f := range req.Flows {
			if _, failing := req.Failing[id]; failing {
				f = protocol.Flow{} // these bytes belong to failed objects
			}
			if s.unheard {
				continue
			}
			add(id, f)
			if job := state.Job(id); job != nil && job.Parent != "" {
				add(job.Parent, f)
			}
		}
		for i := range req.Running {
			h := &req.Running[i]
			t := state.Task(h.Task)
			switch {
			case t == nil:
			case s.unheard:
				// Work done under a previous leader must not count toward the rate, so restart the
				// samples.
				pg.memos.getOrCreate(t.Job).current = nil
			default:
				// the poll updates the counts even if no bytes were transferred
				add(t.Job, protocol.Flow{})
				if job := state.Job(t.Job); job != nil && job.Parent != "" {
					add(job.Parent, protocol.Flow{})
				}
			}
		}
	})
}

// sample records the progress of a running job, at most once per sampleStep.
func (pg *progressTracker) sample(state *fsm.State, job *fsm.Job, now time.Duration) {
	if job.State != fsm.Running {
		return
	}
	memo := pg.memos.getOrCreate(job.ID)
	if w := memo.current; w == nil || w.pass != job.Pass {
		memo.current = &passProgress{pass: job.Pass, reportedAt: now, polledAt: now}
	} else if now-w.sampledAt < sampleStep {
		return
	}
	memo.current.sampledAt = now
	pg.sampleBottleneck(state, job, now)
	st := Status{Job: job, Outages: pg.sessions.familyOutages(state, job)}
	st.Failing, st.FailingEverywhere = pg.failingOf(state, job)
	pg.addProgress(state, &st)
	st.addLimits(state, pg.cfg.Clock.Now())
	memo.current.observe(&st, now)
}

// observe passes a reading to the estimator. The reading is timed by the last poll, because with
// the current time the rate would sag between polls and jump at each one.
func (w *passProgress) observe(st *Status, now time.Duration) {
	w.detectPause(now)
	// After a pause, tasks first recover the work that they had not settled, and Done does not grow.
	if !w.estimator.working && st.Counts.Found() < st.Done.Objects {
		w.estimator.paused = true
	}
	if now-w.reportedAt > protocol.MaxWait+sampleStep {
		w.reportedAt = now // no task is running
	}
	w.estimator.add(w.reportedAt, st, w.flow)
}

// addProgress fills in a job's total work and its completed work, whether settled or not. The
// caller must hold mu. The receiver is nil on a node that is not the leader, which knows only the
// settled work.
func (pg *progressTracker) addProgress(state *fsm.State, st *Status) {
	job := st.Job
	st.Counts, st.ListingDone = job.Counts, job.Pass > 0 && job.Listing == 0
	var sessions sessionTable
	if pg != nil {
		sessions = pg.sessions
	}
	var underway transfer.InFlight
	listed := false // whether any remaining keys come from a list
	if job.State == fsm.Running || job.State == fsm.Paused {
		for t := range familyTasks(state, job, state.TasksOf) {
			counts, u := sessions.liveProgress(t)
			// the holder may not have read the checkpoints yet
			u.Kept = max(u.Kept, checkpointedBytes(t)-u.Worked)
			u.Worked += sharedBytesSent(t)
			// The holder of a retry task reports the remaining work only after it has read its
			// keys, and for a manifest it reports only one segment. Estimate the work in those
			// cases.
			if t.Retry && (t.Segment.Manifest || u.Redo == 0 && counts == fsm.Counts{}) {
				u.Redo = t.EndLine - t.Line
				u.RedoBytes = scaleBytes(job.Counts.BytesFound-job.Counts.BytesCopied-job.Counts.BytesSkipped, u.Redo, job.Counts.Failed+job.Counts.Filtered+job.Counts.Vanished)
			}
			ahead := aheadOf(state, job, t)
			if ahead != nil {
				counts = counts.Add(ahead.Counts.Beyond(counts))
			}
			if t.Leased() || ahead != nil { // The counts are large, and those of other tasks are zero.
				st.Counts = st.Counts.Add(counts)
			}
			underway = underway.Add(u)
			listed = listed || t.Kind == fsm.ListTask && !t.Delete && !t.Move && u.RedoBytes == 0
		}
	}
	pg.keepCopied(st)
	c := st.Counts
	st.InFlight, st.Kept = underway.Worked+underway.Kept, underway.Kept
	st.All = Work{max(c.Listed, c.Found()), max(c.BytesListed+underway.UnsizedBytes, c.BytesFound)}
	done := pg.maxDone(job, Work{c.Found(), c.BytesFound})
	done = Work{max(0, min(done.Objects, st.All.Objects)-underway.Redo), max(0, done.Bytes-underway.RedoBytes)}
	// If a list includes sizes, its listed bytes exceed the processed bytes. Otherwise, assume that
	// the remaining objects have the same mean size as those seen so far.
	seen := Work{done.Objects + underway.Unsized, done.Bytes + underway.UnsizedBytes}
	if listed && job.Counts.BytesListed <= job.Counts.BytesFound && seen.Objects < st.All.Objects {
		st.Guessed = true
		// Estimate only once an object is complete. Before that, the sample contains only large
		// objects.
		if done.Objects > 0 {
			st.All.Bytes = max(st.All.Bytes, scaleBytes(seen.Bytes, st.All.Objects, seen.Objects))
		}
	}
	st.Done = Work{done.Objects, min(done.Bytes+st.InFlight, st.All.Bytes)}
}

// scaleBytes estimates the total size of n objects by extrapolating from a sample. The parameters
// others and bytes are the sample's object count and total size.
func scaleBytes(bytes, n, others int64) int64 {
	return int64(min(float64(bytes)/float64(max(others, 1))*float64(n), 1<<62))
}

// maxDone raises the high-water mark of a running or paused pass to the given progress, and returns
// the mark. For any other job it returns the given progress unchanged.
func (pg *progressTracker) maxDone(job *fsm.Job, now Work) Work {
	if pg == nil || job.State != fsm.Running && job.State != fsm.Paused {
		return now
	}
	mark := pg.markOf(job)
	mark.Work = Work{max(mark.Objects, now.Objects), max(mark.Bytes, now.Bytes)}
	return mark.Work
}

// aheadOf returns the results beyond the bound of a task of job or of its family, or nil.
func aheadOf(state *fsm.State, job *fsm.Job, t *fsm.Task) *fsm.Ahead {
	if t.Job != job.ID {
		job = state.Job(t.Job)
	}
	return job.Ahead[t.ID]
}

// markOf returns the high-water mark of a job's pass.
func (pg *progressTracker) markOf(job *fsm.Job) *highWaterMark {
	mark := &pg.memos.getOrCreate(job.ID).highWater
	if pass := protocol.KeyOf(job, job.Pass); mark.pass != pass {
		*mark = highWaterMark{pass: pass}
	}
	return mark
}

// keepCopied keeps the copies that a running job has shown in its status while it is paused. Its tasks
// cannot commit them if a store is down, or if the job pauses itself.
func (pg *progressTracker) keepCopied(st *Status) {
	switch c := &st.Counts; {
	case pg == nil:
	case st.Job.State == fsm.Running:
		pg.markOf(st.Job).copied = Work{c.Copied, c.BytesCopied}
	case st.Job.State == fsm.Paused:
		shown := pg.markOf(st.Job).copied
		objects, bytes := max(0, shown.Objects-c.Copied), max(0, shown.Bytes-c.BytesCopied)
		*c = c.Add(fsm.Counts{Copied: objects, BytesCopied: bytes, BytesFound: bytes})
	}
}

// checkpointedBytes returns the total size of the verified parts of a task's uploads.
func checkpointedBytes(t *fsm.Task) (sum int64) {
	for _, c := range t.Checkpoints() {
		sum += c.Bytes
	}
	return sum
}

// sharedBytesSent returns the total size of the parts that other tasks have sent for a task's
// uploads. An object's last part is counted as a full part.
func sharedBytesSent(t *fsm.Task) (sum int64) {
	for _, u := range t.Uploads {
		for _, s := range u.Shares {
			if s.Result != nil && s.Result.Class == "" {
				sum += (s.End - s.First) * u.Part
			}
		}
	}
	return sum
}

// addRates fills in the rates and the ETA. The receiver is nil on a node that is not the leader.
func (pg *progressTracker) addRates(st *Status, clock protocol.Clock) {
	if st.Job.Started == 0 {
		return
	}
	overall := st.Job.RunTime(clock.Now().UnixNano())
	st.Overall = Rate{Bytes: perSecond(max(st.Counts.BytesMoved, st.Counts.BytesCopied), overall), Objects: perSecond(st.Counts.Found(), overall)}
	if st.Job.State != fsm.Running {
		return
	}
	if pg != nil {
		if w := pg.memos.getOrCreate(st.Job.ID).current; w != nil && w.pass == st.Job.Pass {
			if w.observe(st, clock.Monotonic()); w.estimator.age() >= sampleStep {
				st.Rate = w.estimator.rate()
				if left, ok := w.estimator.timeLeft(st); ok {
					st.ETA = &left
				}
				return
			}
		}
	}
	st.Rate = st.Overall
	if st.Bandwidth > 0 { // The average may include a period with a higher limit.
		st.Rate.Bytes = min(st.Rate.Bytes, float64(st.Bandwidth))
	}
}

// Outage describes an endpoint of a job that was reachable earlier but has stopped responding. The
// job's tasks wait for it to recover.
type Outage struct {
	Side     string // source or destination; "" if unknown
	Endpoint string // "" if only a preflight detected the outage
	Since    time.Time
	Reason   string
	Nodes    []string // IDs of the nodes that cannot reach the endpoint
	Buckets  []string // the source buckets whose children wait for the endpoint; set only for a parent
}

// outagesWithBuckets is like familyOutages, and names the buckets that each outage of a parent affects.
// The caller must hold mu.
func (tab sessionTable) outagesWithBuckets(state *fsm.State, job *fsm.Job) []Outage {
	all := tab.familyOutages(state, job)
	if len(all) == 0 || !job.IsParent() {
		return all
	}
	for _, child := range append(state.RunningChildren(job.ID), state.Followers(job)...) {
		for _, own := range tab.outagesOf(child) {
			i := slices.IndexFunc(all, func(o Outage) bool { return o.Side == own.Side && o.Endpoint == own.Endpoint })
			if i >= 0 && !slices.Contains(all[i].Buckets, child.Child.Bucket.Source) {
				all[i].Buckets = append(all[i].Buckets, child.Child.Bucket.Source)
			}
		}
	}
	return all
}

// outagesOf returns the outages that a job is waiting for, oldest first. The caller must hold mu.
func (tab sessionTable) outagesOf(job *fsm.Job) (out []Outage) {
	key, running := protocol.KeyOf(job, job.Pass), job.State == fsm.Running
	switch {
	case job.State == fsm.Paused || job.State == fsm.Canceled:
		return nil
	case !running: // the next pass may be waiting for a token service
		key = protocol.KeyOf(job, job.Pass+1)
	}
	add := func(o Outage) {
		i := slices.IndexFunc(out, func(p Outage) bool { return p.Side == o.Side && (p.Endpoint == o.Endpoint || o.Endpoint == "") })
		if i < 0 {
			out = append(out, o)
			return
		}
		if o.Since.Before(out[i].Since) {
			out[i].Since = o.Since
		}
		out[i].Nodes = append(out[i].Nodes, o.Nodes...)
	}
	for _, s := range tab {
		for _, o := range s.outages {
			for _, side := range o.Sides {
				if running && side.Job == job.ID {
					add(Outage{Side: side.Side, Endpoint: o.Endpoint, Since: o.Since, Reason: protocol.ErrorLine(o.Reason), Nodes: []string{s.node}})
				}
			}
		}
	}
	for _, s := range tab {
		if !s.hadOutage {
			continue
		}
		if p, known := s.preflights[key]; known && p.IsOutage() {
			add(Outage{Side: p.Side, Since: p.outageSince, Reason: p.Reason, Nodes: []string{s.node}})
		}
	}
	for i := range out {
		slices.Sort(out[i].Nodes)
		out[i].Nodes = slices.Compact(out[i].Nodes)
	}
	slices.SortFunc(out, func(a, b Outage) int { return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Side, b.Side)) })
	return out
}

// Failing describes the nodes on which a running job's most recent objects have all failed, at the
// same store and with the same error class. Objects is the total across those nodes, and Since is
// when the failures began on the first of them.
type Failing struct {
	transfer.Failing
	Nodes []string // node IDs, sorted
	Names []string // display names, in the order of Nodes
}

// failingOf returns the failure streaks of a running job, oldest first. everywhere is true if there
// is at least one, and no node that copies for the job is making progress. The caller must hold mu.
func (pg *progressTracker) failingOf(state *fsm.State, job *fsm.Job) (out []Failing, everywhere bool) {
	if job.State != fsm.Running {
		return nil, false
	}
	if job.IsParent() {
		return pg.childrenFailing(state, job)
	}
	failing, progress := map[string]transfer.Failing{}, false
	for t := range state.LeasedOf(job.ID) {
		s := pg.sessions[t.Node]
		if s == nil {
			continue
		}
		if f, ok := s.failing[job.ID]; ok {
			failing[t.Node] = f
		} else if t.Kind != fsm.ScanTask && t.Kind != fsm.RelistTask && !s.hasOutage(job.ID) {
			progress = true
		}
	}
	for _, node := range slices.Sorted(maps.Keys(failing)) {
		f := failing[node]
		i := slices.IndexFunc(out, func(o Failing) bool { return o.Side == f.Side && o.Class == f.Class })
		if i < 0 {
			out = append(out, Failing{Failing: f, Nodes: []string{node}, Names: []string{pg.cfg.nodeName(node)}})
			continue
		}
		o := &out[i]
		o.Objects, o.Nodes, o.Names = o.Objects+f.Objects, append(o.Nodes, node), append(o.Names, pg.cfg.nodeName(node))
		if f.Since.Before(o.Since) {
			o.Since = f.Since
		}
	}
	slices.SortStableFunc(out, func(a, b Failing) int { return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Side, b.Side)) })
	return out, len(out) > 0 && !progress
}

// Bottleneck identifies what limits a job's speed. The zero value means that it is unknown.
type Bottleneck = request.Bottleneck

// maxBottlenecks is the maximum number of distinct bottlenecks that are tracked for one pass.
const maxBottlenecks = 64

// bottleneckTimes records how long each bottleneck has limited a pass, as observed by this leader.
type bottleneckTimes struct {
	pass      protocol.JobKey
	sampledAt time.Duration
	by        map[Bottleneck]time.Duration
}

// bottleneckNow returns the bottleneck reported by a majority of the nodes that hold the job's
// tasks. A job that is failing on any node has no bottleneck, because the time spent on failures
// would be blamed on a limit. The caller must hold mu.
func (pg *progressTracker) bottleneckNow(state *fsm.State, job *fsm.Job) Bottleneck {
	if job.IsParent() {
		return pg.childrenBottleneck(state, job)
	}
	if failing, _ := pg.failingOf(state, job); len(failing) > 0 {
		return Bottleneck{}
	}
	nodes, votes := map[string]bool{}, map[Bottleneck]int{}
	for t := range state.LeasedOf(job.ID) {
		if s := pg.sessions[t.Node]; s != nil && !nodes[t.Node] && !s.hasOutage(job.ID) {
			votes[s.bottlenecks[job.ID]]++
		}
		nodes[t.Node] = true
	}
	b := majority(votes, len(nodes))
	if memo := pg.balance[job.ID]; memo != nil && memo.holdUp.Node != "" {
		b.Node = memo.holdUp.Node
		if memo.holdUp.Cause != "" || b.Cause == "" {
			return Bottleneck{Cause: cmp.Or(memo.holdUp.Cause, request.ByNode), Node: b.Node}
		}
	}
	return b
}

// majority returns the bottleneck that more than half of the nodes report, or the zero value if
// there is none. If only the combination of reports that differ in Capped has a majority, it
// returns that bottleneck with Capped unset.
func majority[N int | time.Duration](votes map[Bottleneck]N, all N) Bottleneck {
	for b := range votes {
		plain, capped := b, b
		plain.Capped, capped.Capped = false, true
		switch {
		case 2*votes[capped] > all:
			return capped
		case 2*(votes[plain]+votes[capped]) > all:
			return plain
		}
	}
	return Bottleneck{}
}

// sampleBottleneck attributes the time since a running job's last sample to its current bottleneck.
// The caller must hold mu.
func (pg *progressTracker) sampleBottleneck(state *fsm.State, job *fsm.Job, now time.Duration) {
	h, pass := pg.memos.getOrCreate(job.ID).bottlenecks, protocol.KeyOf(job, job.Pass)
	if h == nil || h.pass != pass {
		h = &bottleneckTimes{pass: pass, sampledAt: now, by: map[Bottleneck]time.Duration{}}
		pg.memos.getOrCreate(job.ID).bottlenecks = h
	}
	if b := pg.bottleneckNow(state, job); len(h.by) < maxBottlenecks || h.by[b] > 0 {
		h.by[b] += min(now-h.sampledAt, rateSpan) // a longer gap means that the job was paused
	}
	h.sampledAt = now
}

// bottleneckOf returns the current bottleneck of a running job, or the one that limited a finished
// pass for most of its duration. The caller must hold mu.
func (pg *progressTracker) bottleneckOf(state *fsm.State, job *fsm.Job) Bottleneck {
	if job.State == fsm.Running {
		return pg.bottleneckNow(state, job)
	}
	if h := pg.memos.getOrCreate(job.ID).bottlenecks; h != nil && h.pass == protocol.KeyOf(job, job.Pass) && job.Finished > job.Started {
		return majority(h.by, time.Duration(job.Finished-job.Started))
	}
	return Bottleneck{}
}
