package fsm

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// HealthLevel is the feature level from which the state stores the Health of jobs.
const HealthLevel = 4

// ClusterHealthLevel is the feature level from which the state also stores the Health of nodes and
// disks, and the waits of single buckets.
const ClusterHealthLevel = 5

// Health is the record from which a job's Condition is derived. Of jobs, only those that a user
// submitted have one. It outlives passes, and is immutable. Its times are 0 if the event has not
// happened. Nodes and disks have one in LastNotified, and use only Alert and Recovered.
type Health struct {
	Succeeded int64 `json:"succeeded,omitempty" level:"4"` // end of the last successful pass
	// Progressed is when a task last committed anything but failures, to the second.
	Progressed int64 `json:"progressed,omitempty" level:"4"`
	// Resumed is when an operator last submitted, resumed, retried or restarted the job.
	Resumed int64 `json:"resumed,omitempty" level:"4"`
	// Restoring is when a pass first ended with archived objects since the last success.
	Restoring int64 `json:"restoring,omitempty" level:"4"`
	// Unsubscribed is since when the job's subscription has not worked on any node.
	Unsubscribed int64 `json:"unsubscribed,omitempty" level:"4"`
	Recovered    int64 `json:"recovered,omitempty" level:"4"` // when the last alert was closed

	Failure *Failure   `json:"failure,omitempty" level:"4"` // nil if no pass has failed since the last success
	Wait    *Wait      `json:"wait,omitempty" level:"4"`    // nil unless the leader has recorded a wait
	Alert   *OpenAlert `json:"alert,omitempty" level:"4"`   // nil unless a problem has been reported

	// BucketWait is set while some buckets of the current pass are stuck, whatever the others do.
	BucketWait *Wait `json:"bucket_wait,omitempty" level:"5"`
	// StepFailure may belong to an earlier attempt; see Job.FailingStep.
	StepFailure *StepFailure `json:"step_failure,omitempty" level:"5"`
}

// Failure describes the passes that have failed since a job's last success.
type Failure struct {
	Since  int64 `json:"since,omitempty" level:"4"`  // the first failure, or the start of the wait before it
	Passes int64 `json:"passes,omitempty" level:"4"` // number of passes, not counting their retries
	// Final is set once one of the passes has failed with no automatic retry left.
	Final bool  `json:"final,omitempty" level:"4"`
	Cause Cause `json:"cause,omitzero" level:"4"` // of the latest failure
}

// Wait describes a period in which a job has had work to do, and has made no progress.
type Wait struct {
	Cause Cause `json:"cause,omitzero" level:"4"`
	Since int64 `json:"since,omitempty" level:"4"` // start of the period
	// Stuck and Queued are the nanoseconds up to At in which a fault kept the job from working, and in
	// which it waited for its turn. The time after At belongs to Cause.
	Stuck  int64 `json:"stuck,omitempty" level:"4"`
	Queued int64 `json:"queued,omitempty" level:"4"`
	At     int64 `json:"at,omitempty" level:"4"`
	// Mark is the most uncommitted work that the job's tasks have had. It keeps the next leader from
	// taking the same work for progress.
	Mark int64 `json:"mark,omitempty" level:"4"`
}

// OpenAlert records the notices about a job, node or disk that has not recovered yet.
type OpenAlert struct {
	Kinds []string `json:"kinds,omitempty" level:"4"` // the kinds of the notices, sorted
	At    int64    `json:"at,omitempty" level:"4"`    // time of the latest notice
	// Relapse is set if the alert was opened within RelapsePeriod of a recovery.
	Relapse bool `json:"relapse,omitempty" level:"4"`
}

// RelapsePeriod is how long a job must stay healthy after a recovery for a further problem to count
// as a new one.
const RelapsePeriod = time.Hour

// Has reports whether the alert, which may be nil, includes a notice of the given kind.
func (a *OpenAlert) Has(kind string) bool { return a != nil && slices.Contains(a.Kinds, kind) }

// Latest returns the time of the alert's latest notice, or 0 if a is nil.
func (a *OpenAlert) Latest() int64 { return cmp.Or(a, &OpenAlert{}).At }

// Condition summarizes a job's health. The values appear in the API and in metrics.
type Condition string

// The conditions.
const (
	ConditionOK      Condition = "ok"
	ConditionFailing Condition = "failing" // its passes end in failure
	ConditionStalled Condition = "stalled" // its tasks make no progress
	ConditionBlocked Condition = "blocked" // it needs a store, a node or an operator
	ConditionOverdue Condition = "overdue" // a pass or a change is late
)

// CauseCode identifies what a job waits for, or why it has failed. The values appear in the API and
// in metrics.
type CauseCode string

// The causes that need attention if they last.
const (
	CauseFailed      CauseCode = "failed"       // a pass has failed
	CausePaused      CauseCode = "paused"       // the job has paused itself
	CauseOutage      CauseCode = "outage"       // a store does not respond
	CauseNoNodes     CauseCode = "no_nodes"     // no node accepts work
	CausePlacement   CauseCode = "placement"    // no node is eligible, or the job's paths are ambiguous
	CauseNodeDown    CauseCode = "node_down"    // the node with the job's directories is unavailable
	CausePreflight   CauseCode = "preflight"    // nodes have not finished opening the stores
	CauseCannotOpen  CauseCode = "cannot_open"  // no node could open the stores
	CauseBucketSetup CauseCode = "bucket_setup" // the destination bucket is being set up
	CauseFeed        CauseCode = "feed"         // the subscription to events does not work
	CauseLateWriter  CauseCode = "late_writer"  // a revoked task has not stopped yet
	CauseLostSegment CauseCode = "lost_segment" // a list of keys may be on a node that is down
	CauseFileCall    CauseCode = "file_call"    // a call to a file system does not return
	CauseNoResponse  CauseCode = "no_response"  // requests in flight get no response
	CauseObjectsFail CauseCode = "objects_fail" // all recent objects have failed
	CauseResending   CauseCode = "resending"    // data is transferred, but none of it is new
	CauseBackoff     CauseCode = "backoff"      // failed tasks wait for their next attempt
	CauseCutoverStep CauseCode = "cutover_step" // see Job.FailingStep
	CauseUnknown     CauseCode = "unknown"
)

// The causes that are part of normal operation.
const (
	CauseWindow    CauseCode = "window"     // the job's time window is closed
	CauseMaxJobs   CauseCode = "max_jobs"   // the cluster runs as many jobs as it may
	CauseBusy      CauseCode = "busy"       // other jobs are using the task slots
	CauseRateLimit CauseCode = "rate_limit" // a rate limit leaves nothing for the job
	CauseArchive   CauseCode = "archive"    // archived objects are being restored
	CauseChanges   CauseCode = "changes"    // changes at the source have yet to be applied
	CauseApproval  CauseCode = "approval"   // a local command is asking its user
	CauseLongPass  CauseCode = "long_pass"  // the pass takes much longer than the previous one
)

// MaxCauseItems is the maximum length of each list in a Cause.
const MaxCauseItems = 10

// Cause is a CauseCode with its arguments, each of which is optional. The zero value means that
// there is no cause.
type Cause struct {
	Code     CauseCode  `json:"code,omitempty" level:"4"`
	Side     string     `json:"side,omitempty" level:"4"` // source or destination
	Endpoint string     `json:"endpoint,omitempty" level:"4"`
	Class    string     `json:"class,omitempty" level:"4"`  // error class of Detail
	Detail   string     `json:"detail,omitempty" level:"4"` // an error or a stored reason
	Nodes    []NodeName `json:"nodes,omitempty" level:"4"`
	Jobs     []string   `json:"jobs,omitempty" level:"4"` // the jobs that are in the way
	// Buckets names the first of a parent's buckets that have this cause, and MoreBuckets counts the rest.
	Buckets     []string `json:"buckets,omitempty" level:"4"`
	MoreBuckets int64    `json:"more_buckets,omitempty" level:"4"`
}

// Clipped returns the cause within the limits of the state.
func (c Cause) Clipped() Cause {
	c.Code, c.Side, c.Class = CauseCode(truncate(string(c.Code))), truncate(c.Side), truncate(c.Class)
	c.Endpoint, c.Detail = truncate(c.Endpoint), truncate(c.Detail)
	c.MoreBuckets += int64(max(0, len(c.Buckets)-MaxCauseItems))
	c.Jobs, c.Buckets = clipNames(c.Jobs, MaxCauseItems), clipNames(c.Buckets, MaxCauseItems)
	nodes := c.Nodes[:min(len(c.Nodes), MaxCauseItems)]
	c.Nodes = nil
	for _, n := range nodes {
		c.Nodes = append(c.Nodes, NodeName{truncate(n.ID), truncate(n.Name)})
	}
	return c
}

func clipNames(names []string, limit int) (clipped []string) {
	for _, name := range names[:min(len(names), limit)] {
		clipped = append(clipped, truncate(name))
	}
	return clipped
}

// HealthRecord returns the job's Health. If none is stored, because the job has not changed since
// the state reached HealthLevel, it derives one from the results of the job's passes.
func (j *Job) HealthRecord() Health {
	if j.Health != nil {
		return *j.Health
	}
	h := Health{Resumed: max(j.Submitted, j.Redone), Restoring: j.Awaiting}
	state := j.State
	if j.Held != nil {
		state = j.Held.State
	}
	succeeded := cmp.Or(j.Proof, &Proof{})
	for _, p := range j.Past {
		if p.Started == succeeded.Began {
			h.Succeeded = p.Ended
		}
	}
	switch failed := state == Failed && !j.Abandoned || j.Retried != 0; {
	case state == Succeeded || state == Waiting:
		h.Succeeded, h.Restoring = j.Finished, 0
	case j.Awaited() > 0 && j.Awaited() == j.Counts.Failed && (j.RetryAt != 0 || state != Failed):
	case failed || j.PrevFailed:
		h.Failure = &Failure{
			Since: cmp.Or(j.Ended, j.Finished, j.Started), Passes: 1, Final: j.State == Failed && j.RetryAt == 0,
			Cause: j.failureCause(),
		}
		if j.PrevFailed && len(j.Past) > 0 {
			h.Failure.Since, h.Failure.Passes = j.Past[len(j.Past)-1].Ended, int64(j.Pass-succeeded.Pass)
			if !failed {
				h.Failure.Passes--
			}
		}
	}
	return h
}

// failureCause returns the cause of the failure of a job's pass, with its most common error class.
func (j *Job) failureCause() Cause {
	c := Cause{Code: CauseFailed}
	if j.State != Failed {
		return c
	}
	c.Detail, _, _ = strings.Cut(j.Reason, ", to be retried at ")
	if j.Class != "" { // The pass could not start, so the counts belong to an earlier one.
		c.Class = j.Class
		return c
	}
	for class, n := range j.Classes {
		if most := j.Classes[c.Class]; n > most || n == most && class < c.Class {
			c.Class = class
		}
	}
	if c.Class == "" && j.TasksLost == 0 && j.Counts.DeadLinks > 0 {
		c.Class = DeadLinkClass
	}
	if len(j.LostRanges) > 0 {
		c.Class, c.Detail = cmp.Or(c.Class, j.LostRanges[0].Class), truncate(c.Detail+"; "+j.LostRanges[0].Reason)
	}
	return c
}

// ownHealth gives job a modifiable copy of the record of old, and returns it. It returns nil if the
// job has no record to maintain. The caller must own job, and store it afterwards.
func (s *State) ownHealth(job, old *Job) *Health {
	if s.level < HealthLevel || job.Parent != "" {
		return nil
	}
	job.Health = new(old.HealthRecord())
	return job.Health
}

// recordResumption notes that an operator has told a job to work. The caller must own job.
func (s *State) recordResumption(job, old *Job, at int64) {
	h := s.ownHealth(job, old)
	if h == nil {
		return
	}
	h.Resumed, h.Wait, h.BucketWait = at, nil, nil
	if job.Incarnation != old.Incarnation {
		h.Failure, h.Restoring = nil, 0
	}
	// Reaching a limit is no fault, so there is nothing to recover from.
	if old.Class == StopAfterClass && h.Alert != nil && len(h.Alert.Kinds) == 1 {
		h.Alert = nil
	}
}

// recordProgress notes an advance of one of job's tasks in the record of the job that a user
// submitted. The caller must own job, and store it afterwards.
func (s *State) recordProgress(job *Job, c *AdvanceTask) {
	root := s.jobs[job.Root()]
	if s.level < HealthLevel || !c.progresses(job) {
		return
	}
	if job.IsFollower() && (!root.Rests() || root.NextAt != 0 && root.NextAt <= c.At) {
		return // Changes must not hide a pass that is stuck.
	}
	if h := root.Health; h != nil && h.Wait == nil && h.Progressed/int64(time.Second) == c.At/int64(time.Second) {
		return
	}
	if job.Parent != "" {
		job = clone(root)
		defer s.storeJob(job)
	}
	h := s.ownHealth(job, root)
	h.Progressed, h.Wait = c.At, nil
}

// progresses reports whether an advance has any result other than failures. Differences are the
// results of a verify job, and a request to restore an archived object is a step toward its copy.
func (c *AdvanceTask) progresses(job *Job) bool {
	switch {
	case c.Parts != nil:
		return c.Parts.Class == ""
	case c.Failed == nil && c.Counts.Failed <= 0, Accomplished(c.Counts) > 0:
		return true
	case job.Type == TypeVerify:
		return c.Classes[missingClass]+c.Classes[differsClass] > 0
	}
	return job.Limits.AwaitArchived && c.Classes[ArchivedClass] > 0
}

// Accomplished returns the number of objects in c that were listed, or processed without a failure.
func Accomplished(c Counts) int64 {
	return c.Listed + c.Found() - c.Failed + c.Extra + c.Deleted + c.Moved
}

// recordFailure notes that a pass has failed or could not start. The caller must own job.
func (s *State) recordFailure(job, old *Job, newPass bool, at int64) {
	h := s.ownHealth(job, old)
	if h == nil {
		return
	}
	since := at
	if h.Wait != nil { // A pass that waits and then fails must not restart the time until it is reported.
		since = h.Wait.Since
	}
	h.Wait, h.BucketWait = nil, nil
	if s.awaitsOnlyArchives(job) {
		h.Restoring = cmp.Or(h.Restoring, at)
		return
	}
	f := clone(cmp.Or(h.Failure, &Failure{Since: since}))
	if newPass || f.Passes == 0 {
		f.Passes++
	}
	f.Final, f.Cause = f.Final || job.RetryAt == 0, job.failureCause()
	h.Failure = f
}

// awaitsOnlyArchives reports whether a failed pass lacks nothing but objects that are being restored.
func (s *State) awaitsOnlyArchives(job *Job) bool {
	if job.RetryAt == 0 || job.Awaited() == 0 || job.Awaited() < job.Counts.Failed || job.TasksLost > 0 {
		return false
	}
	return !slices.ContainsFunc(s.Children(job.ID), func(child *Job) bool {
		return child.Child.State == BucketFailed && (!child.Child.Began || child.Awaited() == 0)
	})
}

// recordPassEnd notes the result of a pass. The caller must own job.
func (s *State) recordPassEnd(job, old *Job) {
	if job.State == Failed {
		s.recordFailure(job, old, old.Ended == 0, job.Finished)
	} else if h := s.ownHealth(job, old); h != nil {
		h.Succeeded, h.Failure, h.Wait, h.Restoring = job.Finished, nil, nil, 0
		h.BucketWait = nil
	}
}

// recordFeed notes the new state of a job's subscription. The caller must own job.
func (s *State) recordFeed(job, old *Job) {
	h := s.ownHealth(job, old)
	if h == nil {
		return
	}
	if feed := job.Watch.Feed; feed.State == FeedLive || feed.State == FeedPolling {
		h.Unsubscribed = 0
	} else {
		h.Unsubscribed = cmp.Or(h.Unsubscribed, feed.Since)
	}
}

// SetWait records what a job waits for. A nil Wait means that the job is making progress again.
type SetWait struct {
	Job   string `json:"job,omitempty" level:"4"`
	Nonce []byte `json:"nonce,omitempty" level:"4"`
	Wait  *Wait  `json:"wait,omitempty" level:"4"`
}

func (s *State) setWait(old *Job, c SetWait) error {
	job := clone(old)
	s.ownHealth(job, old).Wait = c.Wait.clipped()
	s.putJob(job)
	return nil
}

// SetBucketWait sets or, if Wait is nil, clears a job's Health.BucketWait. It has no effect unless the
// job is running.
type SetBucketWait struct {
	Job   string `json:"job,omitempty" level:"5"`
	Nonce []byte `json:"nonce,omitempty" level:"5"`
	Wait  *Wait  `json:"wait,omitempty" level:"5"`
}

func (s *State) setBucketWait(old *Job, c SetBucketWait) error {
	job := clone(old)
	h := s.ownHealth(job, old)
	if h == nil {
		return ErrChildJob
	}
	if job.State == Running {
		h.BucketWait = c.Wait.clipped()
		s.putJob(job)
	}
	return nil
}

// clipped returns a copy of w within the limits of the state, or nil if w is nil.
func (w *Wait) clipped() *Wait {
	if w == nil {
		return nil
	}
	w = clone(w)
	w.Cause = w.Cause.Clipped()
	return w
}

// raiseAlert notes a notice about a problem. The caller must own h.
func (h *Health) raiseAlert(kind string, at int64) {
	a := clone(cmp.Or(h.Alert, &OpenAlert{Relapse: h.Recovered != 0 && at-h.Recovered < int64(RelapsePeriod)}))
	a.Kinds, a.At = union(a.Kinds, []string{kind}, maxClasses), at
	h.Alert = a
}

// closeAlert notes a notice about a recovery, and returns the kinds of the notices that it answers.
// The caller must own h.
func (h *Health) closeAlert(at int64) []string {
	kinds := h.Alert.Kinds
	h.Alert, h.Recovered = nil, at
	return kinds
}
