package scheduler

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// activeJobs tracks the passes that nodes should work on: those that are running, due or requested.
// It implements limitshare.Jobs.
type activeJobs struct {
	mu       *sync.Mutex
	wake     signal
	sessions sessionTable
	policy   *passPolicy

	requested map[string]*passRequest // by job ID
	jobIndex  jobIndex
}

// activeKey returns the key of the job's running or next pass, and false if the job has no active
// pass.
func (aj *activeJobs) activeKey(job *fsm.Job) (protocol.JobKey, bool) {
	switch {
	case job.State == fsm.Running:
		return protocol.KeyOf(job, job.Pass), true
	case job.State == fsm.Pending, aj.requested[job.ID] != nil, aj.policy.passDue(job):
		return protocol.KeyOf(job, job.Pass+1), true
	}
	return protocol.JobKey{}, false
}

// IsActive reports whether the job has an active pass. The caller must hold mu.
func (aj *activeJobs) IsActive(job *fsm.Job) bool {
	_, ok := aj.activeKey(job)
	return ok
}

// jobIndex caches the few active jobs that every poll must examine. It is rebuilt once per log
// entry, because polls are much more frequent than entries.
type jobIndex struct {
	at         uint64 // Raft index at which the cache was built
	notRunning []*fsm.Job
	limited    []*fsm.Job // jobs with a bandwidth or request limit
	following  []*fsm.Job // jobs that need a subscription
	closing    bool       // whether any job waits for the last work on its bucket
}

// index returns the jobIndex for the given state. The caller must hold mu.
func (aj *activeJobs) index(state *fsm.State) *jobIndex {
	x := &aj.jobIndex
	if x.at == state.Index() {
		return x
	}
	*x = jobIndex{at: state.Index()}
	for _, job := range state.Active() {
		x.closing = x.closing || job.BucketClosing()
		if job.Listening() {
			x.following = append(x.following, job)
		}
		if job.State != fsm.Running {
			x.notRunning = append(x.notRunning, job)
		}
		if slices.ContainsFunc(protocol.LimitsOf(job), func(l protocol.JobLimit) bool { return len(l.Table) > 0 }) {
			x.limited = append(x.limited, job)
		}
	}
	return x
}

// list returns the state's active jobs and the jobs with a requested pass, ordered by ID. The
// caller must hold mu.
func (aj *activeJobs) list(state *fsm.State) []*fsm.Job {
	jobs := state.Active()
	ordered := len(jobs)
	for id := range aj.requested {
		if job := state.Job(id); job != nil && !slices.Contains(jobs[:ordered], job) {
			jobs = append(jobs, job)
		}
	}
	if len(jobs) == ordered {
		return jobs
	}
	slices.SortFunc(jobs, func(a, b *fsm.Job) int { return cmp.Compare(a.ID, b.ID) })
	return jobs
}

// Limited returns the active jobs that have a bandwidth or request limit. The caller must hold mu.
func (aj *activeJobs) Limited(state *fsm.State) []*fsm.Job { return aj.index(state).limited }

// passRequest tracks the callers of RequestPass that are waiting for a job's next pass to start.
type passRequest struct {
	waiters int
	failed  chan struct{} // closed when err is set
	err     error
}

// PreflightError reports why no node can work on a job.
type PreflightError struct {
	Class     string // error class from package store
	Reason    string
	Diagnosis *fsm.Diagnosis // the facts of Reason; may be nil
}

// Diagnose returns e.Diagnosis, for protocol.DiagnosisOf.
func (e *PreflightError) Diagnose() *fsm.Diagnosis { return e.Diagnosis }

// Error returns the reason.
func (e *PreflightError) Error() string { return e.Reason }

// RequestPass starts the next pass of a pending or finished job as soon as a node has passed its
// preflight check, and returns the updated job. If the check fails on every node, it returns a
// *PreflightError, and a pending job is paused with the same reason.
//
// The parameter last is the job's pass number as the caller last saw it. If a later pass has
// already started, for example because the leader starts pending jobs automatically, RequestPass
// just returns the job.
func (l *Leader) RequestPass(ctx context.Context, id string, last uint64) (*fsm.Job, error) {
	r, err := l.awaitLeadership(ctx, protocol.MaxWait)
	if err != nil {
		return nil, err
	}
	before := readJob(l.cfg.Machine, id)
	switch {
	case before == nil:
		return nil, fmt.Errorf("start a pass of job %q: %w", id, fsm.ErrNoJob)
	case before.Pass > last:
		return before, nil
	case before.State == fsm.Running || before.State == fsm.Paused && before.Pass > 0 || before.State == fsm.Canceled:
		return nil, fmt.Errorf("start a pass of job %q: %w (%s)", id, fsm.ErrJobState, before.State)
	}
	req := r.activeJobs.request(id)
	defer r.activeJobs.withdraw(id, req)
	for {
		changed := l.cfg.Machine.Changed()
		job := readJob(l.cfg.Machine, id)
		switch {
		case job == nil || protocol.KeyOf(job, 0) != protocol.KeyOf(before, 0):
			return nil, fmt.Errorf("start a pass of job %q: %w", id, fsm.ErrNoJob)
		case job.Pass > last:
			return job, nil
		case job.State == fsm.Paused:
			return nil, &PreflightError{Class: job.Class, Reason: job.Reason, Diagnosis: job.Diagnosis}
		}
		select {
		case <-changed:
		case <-req.failed:
			return nil, req.err
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-r.batch.stopped:
			return nil, protocol.ErrNotLeader
		}
	}
}

func (aj *activeJobs) request(id string) *passRequest {
	aj.mu.Lock()
	defer aj.mu.Unlock()
	req := aj.requested[id]
	if req == nil {
		req = &passRequest{failed: make(chan struct{})}
		aj.requested[id] = req
	}
	req.waiters++
	aj.sessions.wakeAll()
	aj.wake.send()
	return req
}

func (aj *activeJobs) withdraw(id string, req *passRequest) {
	aj.mu.Lock()
	defer aj.mu.Unlock()
	if req.waiters--; req.waiters == 0 && aj.requested[id] == req {
		delete(aj.requested, id)
	}
}

// failRequest returns err to the callers that are waiting for a requested pass. It also drops the
// pass's preflights, so that the next request checks the source and destination again.
func (aj *activeJobs) failRequest(job string, key protocol.JobKey, err error) {
	if req := aj.requested[job]; req != nil {
		req.err = err
		close(req.failed)
		delete(aj.requested, job)
	}
	for _, s := range aj.sessions {
		delete(s.preflights, key)
	}
}
