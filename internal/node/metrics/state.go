package metrics

import (
	"cmp"
	"maps"
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler"
)

const (
	// maxJobs is the maximum number of jobs with per-job metrics. Unfinished jobs come first, then
	// failed jobs, newest first. All other jobs are aggregated.
	maxJobs       = 200
	maxJobClasses = 20 // error classes per job
	maxNodes      = 200
	maxKinds      = 40 // notification kinds
)

func states() []fsm.JobState {
	return []fsm.JobState{fsm.Pending, fsm.Running, fsm.Paused, fsm.Waiting, fsm.Succeeded, fsm.Failed, fsm.Canceled}
}

func taskKinds() []fsm.TaskKind {
	return []fsm.TaskKind{fsm.ScanTask, fsm.RangeTask, fsm.ListTask, fsm.RelistTask, fsm.PartsTask, fsm.FinishTask}
}

// stateSnapshot holds the parts of the state that a scrape needs. It can be used without the lock
// because jobs and notifications are immutable.
type stateSnapshot struct {
	jobs    []*fsm.Job
	health  map[string]scheduler.Health // by job ID; omits succeeded and canceled jobs
	tasks   map[fsm.KindHeld]int
	leases  map[string]int
	notices []*fsm.Notice
	dropped uint64
}

// collectState collects the metrics of the replicated state. It holds the state's lock only long
// enough to copy references.
func (c *collector) collectState(out output, leads bool) {
	var r stateSnapshot
	now := c.Now()
	c.State.Read(func(s *fsm.State) {
		r = stateSnapshot{s.Jobs(), map[string]scheduler.Health{}, s.TaskKinds(), s.LeaseCounts(), s.Notices(), s.NoticesDropped()}
		for _, job := range r.jobs {
			if urgency(job) < finished {
				r.health[job.ID] = scheduler.HealthOf(s, job, now)
			}
		}
	})
	c.collectJobs(out, r.jobs, r.health, leads)
	for _, kind := range taskKinds() {
		out.put(&tasks, float64(r.tasks[fsm.KindHeld{Kind: kind}]), string(kind), "pending")
		out.put(&tasks, float64(r.tasks[fsm.KindHeld{Kind: kind, Held: true}]), string(kind), "leased")
	}
	for i, node := range slices.Sorted(maps.Keys(r.leases)) {
		if i < maxNodes {
			out.put(&leases, float64(r.leases[node]), node)
		}
	}
	collectNotices(out, r.notices, r.dropped)
}

func collectNotices(out output, waiting []*fsm.Notice, dropped uint64) {
	counts := map[string]int{}
	for _, n := range waiting {
		kind := n.Kind
		if counts[kind] == 0 && len(counts) >= maxKinds {
			kind = otherName
		}
		counts[kind]++
	}
	for kind, n := range counts {
		out.put(&noticesWaiting, float64(n), kind)
	}
	if len(waiting) > 0 {
		out.putTime(&noticesOldest, waiting[0].At)
	}
	out.put(&noticesDropped, float64(dropped))
}

// collectJobs collects per-job metrics for up to maxJobs jobs, and aggregate metrics for the rest.
func (c *collector) collectJobs(out output, all []*fsm.Job, health map[string]scheduler.Health, leads bool) {
	counts := map[fsm.JobState]int{}
	for _, job := range all {
		counts[job.ShownState()]++
	}
	for _, state := range states() {
		out.put(&jobs, float64(counts[state]), string(state))
	}
	shown, others := selectJobs(all, health)
	for _, job := range shown {
		collectJob(out, job)
		collectHealth(out, job.ID, health[job.ID])
		collectWatch(out, job, c.Now())
		if leads && job.State == fsm.Running {
			c.collectRates(out, job.ID)
		}
	}
	var sum fsm.Counts
	for _, job := range others {
		sum = sum.Add(job.Counts)
	}
	out.put(&otherJobs, float64(len(others)))
	for _, o := range outcomes(sum) {
		out.put(&otherObjects, float64(o.n), o.name)
	}
	out.put(&otherBytes, float64(sum.BytesCopied), "copied")
	out.put(&otherBytes, float64(sum.BytesSkipped), "skipped")
}

// selectJobs splits jobs into those that get per-job metrics and those that are aggregated.
func selectJobs(all []*fsm.Job, health map[string]scheduler.Health) (shown, others []*fsm.Job) {
	rank := func(j *fsm.Job) int {
		if h := health[j.ID]; h.Sick() && (j.State != fsm.Failed || j.Scheduled()) {
			return -1 // Its alert depends on its metrics.
		}
		return urgency(j)
	}
	ranked := slices.Clone(all)
	slices.SortStableFunc(ranked, func(a, b *fsm.Job) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(b.Submitted, a.Submitted))
	})
	n := 0
	for n < min(len(ranked), maxJobs) && urgency(ranked[n]) < finished {
		n++
	}
	return ranked[:n], ranked[n:]
}

// finished is the lowest priority for per-job metrics. Succeeded and canceled jobs have it, and get
// no such metrics.
const finished = 3

func urgency(j *fsm.Job) int {
	if j.Watching() {
		return 0
	}
	switch j.State {
	case fsm.Running:
		return 0
	case fsm.Pending, fsm.Paused, fsm.Waiting:
		return 1
	case fsm.Failed:
		return 2
	}
	return finished
}

func collectJob(out output, job *fsm.Job) {
	out.put(&jobState, 1, job.ID, string(job.ShownState()))
	out.putTime(&jobStarted, job.Started, job.ID)
	out.putTime(&jobFinished, job.Finished, job.ID)
	for _, o := range outcomes(job.Counts) {
		out.put(&jobObjects, float64(o.n), job.ID, o.name)
	}
	out.put(&jobListed, float64(job.Counts.Listed), job.ID)
	out.put(&jobVerified, float64(job.Counts.Verified), job.ID)
	out.put(&jobBytes, float64(job.Counts.BytesCopied), job.ID, "copied")
	out.put(&jobBytes, float64(job.Counts.BytesSkipped), job.ID, "skipped")
	out.put(&jobMoved, float64(job.Counts.BytesMoved), job.ID)
	out.put(&jobListedSize, float64(job.Counts.BytesListed), job.ID)
	if job.Limits.Move {
		out.put(&jobSourceObjects, float64(job.Counts.Moved), job.ID, "moved")
		out.put(&jobSourceObjects, float64(job.Counts.Unmoved), job.ID, "unmoved")
		out.put(&jobFreed, float64(job.Counts.BytesFreed), job.ID)
	}
	rest := int64(0)
	for i, class := range slices.Sorted(maps.Keys(job.Classes)) {
		if i < maxJobClasses {
			out.put(&jobFailures, float64(job.Classes[class]), job.ID, labelOf(class))
		} else {
			rest += job.Classes[class]
		}
	}
	if rest > 0 {
		out.put(&jobFailures, float64(rest), job.ID, otherName)
	}
}

func collectHealth(out output, id string, h scheduler.Health) {
	out.put(&jobCondition, 1, id, string(h.Condition))
	if h.Cause.Code != "" {
		out.put(&jobCause, 1, id, string(h.Cause.Code))
	}
	out.putTime(&jobSucceeded, h.Succeeded, id)
	out.putTime(&jobProgressed, h.Progressed, id)
	out.putTime(&jobDue, h.Due, id)
}

// collectRates collects a running job's rates and ETA, which only the leader knows. They are gauges
// because, unlike the object counts, they can decrease.
func (c *collector) collectRates(out output, id string) {
	st, ok := c.Status(id)
	if !ok {
		return
	}
	out.put(&jobByteRate, st.Rate.Bytes, id)
	out.put(&jobObjectRate, st.Rate.Objects, id)
	if st.ETA != nil {
		out.put(&jobLeft, st.ETA.Seconds(), id)
	}
}

// outcome is the number of objects with a particular outcome.
type outcome struct {
	name string
	n    int64
}

// outcomes returns the object count for each outcome. Their sum is the number of processed objects.
func outcomes(c fsm.Counts) []outcome {
	return []outcome{
		{"copied", c.Copied}, {"skipped", c.Skipped}, {"filtered", c.Filtered}, {"vanished", c.Vanished}, {"changed", c.Changed},
		{"failed", c.Failed},
	}
}
