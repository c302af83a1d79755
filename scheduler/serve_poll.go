package scheduler

import (
	"context"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// poll fills in the response as soon as there is news for the worker, or when the request's wait
// time expires.
func (sv *syncServer) poll(ctx context.Context, s *session, req *protocol.SyncRequest, resp *protocol.SyncResponse) error {
	timer := time.NewTimer(min(req.Wait, sv.maxWait(s)))
	defer timer.Stop()
	final := req.Wait == 0 || len(req.Commands) > 0
	sv.setWaiting(s, req.Seq, true)
	defer sv.setWaiting(s, req.Seq, false)
	for {
		done, news := sv.respond(s, req, resp, final)
		if done {
			return nil
		}
		select {
		case <-news:
		case <-timer.C:
			final = true
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-sv.batch.stopped:
			return protocol.ErrNotLeader
		}
	}
}

// maxWait returns how long a node's poll may wait, which determines when the node reports again.
func (sv *syncServer) maxWait(s *session) time.Duration {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	wait := protocol.MaxWait
	sv.cfg.Machine.Read(func(state *fsm.State) {
		wait = feedPollWait(state, s)
		if sv.balancer.needsReports(state, s) {
			wait = min(wait, reportEvery+4*roundDelay(len(sv.sessions), state.CountActive()))
		}
	})
	return wait
}

func (sv *syncServer) setWaiting(s *session, seq uint64, waiting bool) {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	if s.seq == seq {
		s.waiting = waiting
	}
	if waiting {
		sv.wake.send()
	}
}

// respond fills in the response if there is new information for the worker, or if final is set.
// Otherwise it returns a channel to wait on. Information that has already been sent does not count,
// because a worker that is slow to stop a task would otherwise poll in a tight loop.
func (sv *syncServer) respond(s *session, req *protocol.SyncRequest, resp *protocol.SyncResponse, final bool) (done bool, news <-chan struct{}) {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	if sv.sessions[s.node] != s || s.seq != req.Seq {
		return true, nil // a newer process or a newer poll has replaced this one
	}
	resp.OpenedVersion = s.opened.version
	a, yields := *resp, sv.yieldsOf(s)
	a.Split, a.HandOffs = sv.splitter.unsentFor(s)
	shared := false
	sv.cfg.Machine.Read(func(state *fsm.State) {
		a.Assignments = sv.assignmentsOf(state, s)
		a.Drop = dropsOf(state, s)
		a.Preflight = sv.preflight.requestsFor(state, s)
		a.Close, a.Renew = sv.reviewOpened(state, s)
		a.Shares, shared = sv.limits.SharesFor(state, s.node)
		a.StartFeeds, a.StopFeeds = sv.reviewFeeds(state, s)
		a.CheckFeeds = feedChecks(state, s)
		a.Shared = sv.sharedUploadsOf(state, s)
	})
	if !final && !shared && resp.OpenedVersion == req.OpenedVersion && !s.hasNews(&a, yields) {
		return false, s.wakeup
	}
	sv.markSent(s, &a, yields)
	a.Yield, a.Abandon = taskIDs(yields), sv.balancer.abandoned(yields)
	a.Interrupt = sv.interrupter.among(yields)
	sv.cfg.Machine.Read(func(state *fsm.State) { a.Paces = sv.balancer.paces(state, s.node) })
	*resp = a
	return true, nil
}

func (s *session) hasNews(a *protocol.SyncResponse, yields []fsm.TaskEpoch) bool {
	switch {
	case len(a.Assignments)+len(a.Preflight)+len(a.Split) > 0: // There is work.
		return true
	case len(a.StartFeeds)+len(a.StopFeeds)+len(a.CheckFeeds) > 0:
		return true
	case !slices.Equal(s.uploadsSent, summarizeUploads(a.Shared)):
		return true
	case slices.ContainsFunc(a.Renew, func(j fsm.Job) bool { return s.renewSent[protocol.KeyOf(&j, j.Pass)] < j.Revision }):
		return true
	case slices.ContainsFunc(a.Drop, func(te fsm.TaskEpoch) bool { return !s.dropSent[te] }):
		return true
	}
	return slices.ContainsFunc(yields, func(te fsm.TaskEpoch) bool { return !s.yieldSent[te] })
}

// markSent records the contents of a response in the session.
func (sv *syncServer) markSent(s *session, a *protocol.SyncResponse, yields []fsm.TaskEpoch) {
	for i := range a.Assignments {
		s.delivered[protocol.TaskEpochOf(&a.Assignments[i].Task)] = s.seq
	}
	for _, te := range a.Drop {
		s.dropSent[te] = true
	}
	for _, te := range yields {
		s.yieldSent[te] = true
	}
	for i := range a.Renew {
		s.renewSent[protocol.KeyOf(&a.Renew[i], a.Renew[i].Pass)] = a.Renew[i].Revision
	}
	s.uploadsSent = summarizeUploads(a.Shared)
	sv.splitter.markSent(a.Split)
	sv.limits.MarkSent(s.node, a.Shares)
	now := sv.cfg.Clock.Monotonic()
	for _, p := range a.Preflight {
		if !p.Bucket {
			s.preflightAsked[p.Key], s.swept = now, false
		}
	}
}

// maxBacklogBytes limits the total size of Job.Carried across the assignments in one response.
// Assignments that do not fit are sent in the next response.
const maxBacklogBytes = 2 << 20

// segmentBytes is the most that a segment of Job.Filled usually adds to that size.
const segmentBytes = 320

// jobInfo returns a copy of a job without the large fields that workers do not need. For an
// assignment, the caller must fill in Carried, Filled, Ledger and Lost.
func jobInfo(j *fsm.Job) fsm.Job {
	info := *j
	info.DeadLinks, info.Journal = nil, nil
	info.Failed, info.Audit, info.ToDelete, info.LostRanges, info.Classes, info.Carried = nil, nil, nil, nil, nil, nil
	info.Folders, info.Unanswered, info.Moved, info.Sightings, info.Ahead = nil, nil, nil, nil, nil
	info.Origin, info.Workers, info.Ledger, info.NextBuckets, info.ChangeRecords = nil, nil, nil, nil, nil
	info.Proof, info.Ends, info.Lost, info.FollowedLost, info.Health = nil, nil, nil, nil, nil
	if j.BucketClosing() { // Rules that depend on a lost property are withheld.
		info.Lost = j.Lost
	}
	if j.Limits.Move && j.Ends != nil { // It shows whether a source that is gone was one object.
		info.Ends = &fsm.Ends{Source: j.Ends.Source}
	}
	if j.Watch != nil {
		info.Watch = &fsm.Watch{Feed: j.Watch.Feed, Cutover: j.Watch.Cutover}
	}
	return info
}

// assignmentsOf returns the tasks that are leased to the node but have not been delivered to it
// yet.
func (sv *syncServer) assignmentsOf(state *fsm.State, s *session) (out []protocol.Assignment) {
	carried := 0
	for t := range state.LeasedBy(s.node) {
		if _, sent := s.delivered[protocol.TaskEpochOf(t)]; sent {
			continue
		}
		if job := state.Job(t.Job); job != nil {
			info := jobInfo(job)
			info.Carried, info.Filled = job.Doubts(), state.FilledFor(job)
			info.Ledger, info.Lost = state.LedgerFor(job), job.Lost
			carried += fsm.BacklogSize(info.Carried) + len(info.Ledger.Segments())*segmentBytes
			if t.Kind == fsm.FinishTask {
				info.Audit = job.RecordsToFinish()
				carried += len(info.Audit) * segmentBytes
			}
			info.Sharing = state.SharingFor(job)
			carried += info.Sharing.Segments() * segmentBytes
			info.SwitchVersions = state.SwitchVersionsFor(job)
			for _, v := range info.SwitchVersions {
				carried += len(v.Filling.Records) * segmentBytes
			}
			for _, f := range info.Filled {
				carried += len(f.Records) * segmentBytes
			}
			if carried > maxBacklogBytes && len(out) > 0 {
				break
			}
			confirms := t.Kind == fsm.ScanTask && sv.places.confirmsScans(job, s.node)
			markers := state.MarkerRuleFor(job)
			out = append(out, protocol.Assignment{Task: *t, Job: info, ConfirmsDirs: confirms, Markers: markers})
		}
	}
	return out
}

// dropsOf returns the tasks that the worker is running but no longer holds a lease for.
func dropsOf(state *fsm.State, s *session) (out []fsm.TaskEpoch) {
	for id, h := range s.running {
		if !s.holds(state.Task(id), h.Epoch) {
			out = append(out, fsm.TaskEpoch{Task: id, Epoch: h.Epoch})
		}
	}
	return out
}

// yieldsOf returns the node's tasks that have been asked to give up their slots. The caller must
// hold mu.
func (sv *syncServer) yieldsOf(s *session) (out []fsm.TaskEpoch) {
	for te, node := range sv.yielding {
		if node == s.node {
			out = append(out, te)
		}
	}
	return out
}

func taskIDs(tasks []fsm.TaskEpoch) (ids []uint64) {
	for _, te := range tasks {
		ids = append(ids, te.Task)
	}
	slices.Sort(ids)
	return ids
}

// openedJobs is the leader's copy of the list of jobs that a worker has open. The list is long and
// rarely changes, so polls carry it only until a response acknowledges its version.
type openedJobs struct {
	keys      []protocol.JobKey
	revisions []uint64 // nil if the worker does not report revisions
	version   uint64   // 0 if the worker always sends the list
	currentAt uint64   // value of JobsChangedAt when all jobs were last found running and up to date
}

// setOpened records the list of open jobs in a poll. If the poll omits a list that this session
// never received, the version in the response prompts the worker to resend it.
func (s *session) setOpened(req *protocol.SyncRequest) {
	if req.OpenedOmitted {
		return
	}
	s.opened = openedJobs{keys: req.Opened, version: req.OpenedVersion}
	if len(req.Revisions) == len(req.Opened) {
		s.opened.revisions = req.Revisions
	}
	deleteKeys(s.renewSent, func(key protocol.JobKey) bool { return !slices.Contains(req.Opened, key) })
}

// reviewOpened returns the worker's open jobs that have no more work for it, and the running ones
// whose spec has changed since they were opened.
func (sv *syncServer) reviewOpened(state *fsm.State, s *session) (finished []protocol.JobKey, outdated []fsm.Job) {
	o := &s.opened
	if o.currentAt != 0 && o.currentAt == state.JobsChangedAt() {
		return nil, nil
	}
	current := 0
	for i, key := range o.keys {
		switch job := state.Job(key.ID); {
		case job == nil || !s.eligible(job):
			finished = append(finished, key)
		case !key.IsRunning(job):
			if active, ok := sv.activeJobs.activeKey(job); !ok || active != key {
				finished = append(finished, key)
			}
		case o.revisions != nil && o.revisions[i] < job.Revision:
			outdated = append(outdated, jobInfo(job))
		default:
			current++
		}
	}
	if current == len(o.keys) {
		o.currentAt = state.JobsChangedAt()
	}
	return finished, outdated
}

// uploadSummary counts the part ranges that an upload has delegated to other tasks: in total,
// finished and waiting. If any count changes, the task that owns the upload is notified
// immediately.
type uploadSummary struct {
	task                uint64
	shares, ended, wait int
}

// sharedUploadsOf returns the uploads of a node's tasks for which other tasks are sending parts.
func (sv *syncServer) sharedUploadsOf(state *fsm.State, s *session) (out []protocol.SharedUpload) {
	for t := range state.LeasedBy(s.node) {
		for _, u := range t.Uploads {
			if len(u.Shares) == 0 {
				continue
			}
			su := protocol.SharedUpload{Task: t.ID, Epoch: t.Epoch, Key: u.Key, ID: u.ID}
			for _, sh := range u.Shares {
				part := state.Task(sh.Task)
				waits := part != nil && !part.Leased() && sv.balancer.taker(part) == "" // The owner would be slower than a taker.
				su.Shares = append(su.Shares, protocol.ShareView{Share: sh, Waits: waits})
			}
			out = append(out, su)
		}
	}
	return out
}

// summarizeUploads returns the summary of each shared upload.
func summarizeUploads(shared []protocol.SharedUpload) (marks []uploadSummary) {
	for i := range shared {
		m := uploadSummary{task: shared[i].Task, shares: len(shared[i].Shares)}
		for _, sh := range shared[i].Shares {
			if sh.Result != nil {
				m.ended++
			}
			if sh.Waits {
				m.wait++
			}
		}
		marks = append(marks, m)
	}
	return marks
}
