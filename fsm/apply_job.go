package fsm

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

func (s *State) submitJob(c SubmitJob) error {
	if !validJobID(c.ID) || len(c.Nonce) != nonceSize || !validType(c.Kind) {
		return invalid("invalid job ID %q, type %q or nonce length %d", c.ID, c.Kind, len(c.Nonce))
	}
	if err := cmp.Or(c.Limits.check(s.level), c.Origin.check()); err != nil {
		return err
	}
	// Compact the JSON, so that it has the same bytes as after a snapshot is restored.
	var spec bytes.Buffer
	if err := json.Compact(&spec, c.Spec); err != nil {
		return invalid("job spec is not valid JSON")
	}
	if old := s.jobs[c.ID]; old != nil {
		if bytes.Equal(old.Nonce, c.Nonce) {
			return nil
		}
		return ErrJobExists
	}
	if err := cmp.Or(s.checkSeals(spec.Bytes()), s.checkDerived(&c)); err != nil {
		return err
	}
	text, err := s.attachRemotes(spec.Bytes(), nil)
	if err != nil {
		return err
	}
	job := &Job{
		ID: c.ID, Nonce: c.Nonce, Spec: text, Limits: c.Limits, Type: c.Kind, Priority: c.Priority,
		State: Pending, Submitted: c.At, Origin: c.Origin, Derived: c.Derived,
	}
	job.ExcludesContents = s.excludesContents(job)
	if s.level >= 2 && bucketsOf(text).All {
		job.Buckets = &Buckets{}
	}
	if c.Doubted != 0 {
		job.Carried = []BacklogEntry{{Since: c.Doubted}}
		// Keep the entry across passes, because the new job's filter may exclude the unverified
		// keys.
		if s.level >= 2 {
			job.Carried[0].Kept = keptNext
		}
	}
	s.recordResumption(job, job, c.At)
	s.putJob(job)
	return nil
}

func (s *State) startPass(old *Job, c StartPass) error {
	if old.Pass == c.Pass && old.Started == c.At && old.State == Running {
		return nil
	}
	switch old.State {
	case Pending, Waiting, Succeeded, Failed:
	default:
		return ErrJobState
	}
	if c.Pass != old.Pass+1 {
		return invalid("pass %d cannot follow pass %d", c.Pass, old.Pass)
	}
	if old.IsParent() {
		return s.startParent(old, c)
	}
	if err := c.Ends.check(); err != nil {
		return err
	}
	if err := c.Survey.check(); err != nil {
		return err
	}
	s.extendFilled(old)
	if c.Ends != nil {
		s.locate(s.arrive(old, c.Ends, c.At), c.Ends)
		s.noteAttempt(s.jobs[old.ID])
		old = s.jobs[old.ID]
	}
	old = s.reopenMigration(old)
	job := old.nextPass(c)
	s.countPass(job)
	job.PassClock, job.SkewNanos, job.PrevStart = c.Clock, c.SkewNanos, old.PrevStart
	job.LeftBehind, job.ExcludesContents = c.LeftBehind, s.excludesContents(job)
	job.ACLsDue = s.level >= 7 && old.leavesACLsDue()
	s.inheritLedger(job, old)
	job.Survey = old.nextSurvey(c.Survey)
	if job.Ledger == nil { // Any losses were those of directories, which each pass reports again.
		job.Lost = nil
	}
	job.RefreshesProperties = job.PropertiesDue
	job.InAttempt = s.level >= 4 && s.jobs[old.Root()].OpenAttempt() != nil
	job.Unordered, job.Bucket = old.Unordered.next(), s.nextBucket(old)
	job.ProtectSince, job.AfterAttempt = s.jobs[old.Root()].Cutover().Ready, old.followsAttempt()
	job.FollowsSwitch = s.expectsApplications(s.jobs[old.Root()])
	if old.Parent != "" {
		job.Child = &Child{Bucket: old.Child.Bucket, State: BucketRunning, Began: true}
	}
	if old.RestoredPass >= c.Pass {
		job.RestoredPass = old.RestoredPass
	}
	if job.Limits.recurs() && job.Parent == "" {
		job.inheritPassStats(old)
		s.forgetDeletedObjects(job)
	}
	if old.State != Pending {
		job.PrevStart = old.PassClock
	}
	if s.level >= 1 {
		job.Past, job.Settled = old.pastPasses(), old.Settled
		job.Limits.Delete = old.heldUntilNow(s.level)
		job.Carried = s.backlog(old, true)
		job.PrevStart, job.PrevEnd, job.PrevWrote = old.passWindow(s.level)
	}
	s.adoptFindings(job)
	if s.level >= 2 && job.Limits.Delete.Apply {
		job.PrevHeld = old.knownHeld(job.Limits.Delete.Brought) + old.Grown
	}
	if s.level >= 3 && job.Limits.Delete.Apply && job.Limits.Watch.Enabled() {
		job.PrevDeleted = old.RecentDeletions + old.Counts.Deleted
	}
	delete(s.cuts, job.ID)
	s.addTask(job, &Task{Kind: ScanTask})
	s.putJob(job)
	s.revokeSharedDeletions(job)
	return nil
}

// leavesACLsDue reports whether the next pass needs Job.ACLsDue.
func (j *Job) leavesACLsDue() bool {
	ranBelowLevel7 := j.Pass > 0 && !j.ExcludesContents
	return ranBelowLevel7 || j.ACLsDue
}

// nextPass returns the part of a job's next pass that all roles have in common.
func (j *Job) nextPass(c StartPass) *Job {
	job := j.after(perPass)
	job.State, job.Pass, job.Started, job.PassGeneration = Running, c.Pass, c.At, j.Generation
	return job
}

func (s *State) finishPass(old *Job, c FinishPass) error {
	switch {
	case old.Pass == c.Pass && old.Rests():
		return nil
	case old.State != Running || old.Pass != c.Pass:
		return ErrJobState
	case old.Unfinished > 0:
		return ErrUnfinished
	case old.IsParent():
		s.finishParent(old, c)
		return nil
	case old.Unordered.Misled:
		return s.restartMisled(old, c.At)
	case old.Parent != "" && (c.RetryAt != 0 || c.NextAt != 0):
		return ErrChildJob
	}
	if goesOn, err := s.recoverLostSegments(old, c.At); goesOn {
		return err
	}
	// Results from two generations prove nothing, and must not decide what is deleted. A pass with
	// failures deletes nothing anyway, and is replaced once they have been retried.
	if old.passOutdated() && old.waitsOnly(s.level) {
		return s.replacePass(old, old.outdatedReason(), c.At)
	}
	if s.level >= 8 && old.tasksMissedKeys() {
		return s.relist(old, replacedForOmission, c.At)
	}
	if old.needsRelisting() {
		return s.relist(old, replacedForRetry, c.At)
	}
	if s.retryChanging(old) || s.retryPostponed(old) {
		return nil
	}
	old = s.account(old, c.At)
	job := clone(old)
	job.Live = s.sourceIsLive(job)
	s.recountLosses(job)
	if s.beginDeletes(job, c.At) || s.beginFinishing(job, c) {
		s.putJob(job)
		return nil
	}
	job.Finished = c.At
	if s.level >= 1 && job.Ended == 0 {
		job.Ended = c.At
	}
	job.decideOutcome(c, s.level)
	job.NextAt, job.Settled = max(c.NextAt, 0), job.Settled || c.Settled
	if s.beginClosing(old, job) {
		return nil
	}
	s.endClosing(job)
	s.recordProof(job)
	s.settleFindings(job)
	job.endWatchedPass()
	job.updateRestState()
	s.recordPassEnd(job, old)
	s.notifyPassEnd(job)
	s.putJob(job)
	s.saveBaseline(job)
	return nil
}

func failedReason(j *Job) string {
	if n := j.Awaited(); n > 0 && j.RetryAt != 0 {
		reason := fmt.Sprintf("waiting for %d archived objects to be restored, looked for again at %s", n, time.Unix(0, j.RetryAt).UTC().Format(time.RFC3339))
		if more := j.Counts.Failed - n; more > 0 {
			reason += fmt.Sprintf("; %d other objects failed", more)
		}
		return reason
	}
	reason := fmt.Sprintf("%d objects failed, %d ranges were given up", j.Counts.Failed, j.TasksLost)
	if more := j.TasksLost - int64(len(j.LostRanges)); more > 0 {
		reason += fmt.Sprintf(", %d of these are not recorded and need another pass", more)
	}
	if j.RetryAt != 0 {
		reason += ", to be retried at " + time.Unix(0, j.RetryAt).UTC().Format(time.RFC3339)
	}
	return reason
}

func (s *State) pauseJob(old *Job, c PauseJob) error {
	switch {
	case old.Suspended():
	case old.State == Paused:
		return nil
	case c.Class == WindowClass && old.State != Running, c.Class == StopAfterClass && old.StopReached(c.At) == "":
		return nil // another command has made the leader's decision obsolete
	case old.State != Running && old.State != Pending && !old.Scheduled():
		return ErrJobState
	}
	job := clone(old)
	if old.Rests() {
		job.Held, job.RetryAt = &Held{old.State, old.Reason, old.Class, old.RetryAt, old.Diagnosis}, 0
	}
	s.pause(job, c.Reason, c.Class, c.At)
	job.Diagnosis = c.Diagnosis.clipped()
	s.notifyPause(job, c.At)
	s.putJob(job)
	return nil
}

// pause marks a job as paused and releases its tasks. The tasks keep their progress.
func (s *State) pause(job *Job, reason, class string, at int64) {
	if s.level >= 1 && job.State == Running {
		job.IdleSince = at
	}
	job.State, job.Reason, job.Class = Paused, truncate(reason), truncate(class)
	s.releaseAll(job)
}

func (s *State) releaseAll(job *Job) {
	for _, t := range slices.Collect(s.LeasedOf(job.ID)) {
		s.release(t)
	}
}

func (s *State) continueJob(old *Job, c ContinueJob) error {
	if old.State.Ended(false) {
		return ErrJobState
	}
	if c.Window && !old.Suspended() {
		return nil
	}
	job := clone(old)
	if c.Renew || old.Class == StopAfterClass {
		s.renewStopAfter(job, c.At)
		s.putJob(clone(job))
	}
	if old.State != Paused || old.Suspended() && !c.Window {
		return nil
	}
	if !c.Window {
		s.recordResumption(job, old, c.At)
	}
	if held := old.Held; held != nil {
		job.State, job.Reason, job.Class, job.RetryAt, job.Held = held.State, held.Reason, held.Class, held.RetryAt, nil
		job.Diagnosis = held.Diagnosis
		job.updateRestState()
		s.putJob(job)
		return nil
	}
	job.State, job.Reason, job.Class = Running, "", ""
	if job.Pass == 0 || job.IsParent() && job.Buckets.Stale {
		job.State = Pending
	}
	if job.IdleSince != 0 {
		job.Idle, job.IdleSince = job.Idle+max(0, c.At-job.IdleSince), 0
	}
	if !c.Window {
		job.Tolerated = job.Counts.Failed - job.Awaited()
	}
	s.putJob(job)
	return nil
}

func (s *State) cancelJob(old *Job, c CancelJob) error {
	switch old.State {
	case Canceled:
		return nil
	case Succeeded, Failed:
		if !old.Scheduled() {
			return ErrJobState
		}
	}
	job := clone(old)
	job.NextAt, job.RetryAt, job.Held = 0, 0, nil
	s.abandonRepair(old)
	if s.level >= 1 {
		// Save the backlog, because the job may later be restarted from scratch.
		job.Carried = s.backlog(old, true)
	}
	job.State, job.Reason, job.Class, job.Finished = Canceled, truncate(c.Reason), "", c.At
	if job.IsParent() {
		s.cancelParent(job, c.At)
		return nil
	}
	job.Listing, job.Unfinished = 0, 0
	s.settleAhead(job)
	s.dropTasks(job.ID)
	s.putJob(job)
	return nil
}

func (s *State) removeJob(old *Job, c RemoveJob) error {
	if old.State == Running {
		return ErrJobState
	}
	if !s.roomToLeave(old, !c.Automatic) {
		return ErrRecordsFull
	}
	for _, follower := range s.Followers(old) {
		s.dropFollower(follower)
	}
	s.abandonRepair(old)
	for _, job := range s.family(old) {
		s.leave(job, !c.Automatic)
	}
	s.dropChildren(old.ID)
	s.dropTasks(old.ID)
	s.dropJob(old.ID)
	s.forgetPredecessors()
	return nil
}

func (s *State) redoJob(old *Job, c RedoJob) error {
	if old.Redone == c.At && old.Redone != 0 {
		return nil
	}
	if old.State == Running || old.State == Pending {
		return ErrJobState
	}
	if old.Cutover().Stage == CutoverReady {
		return ErrSafeToSwitch
	}
	job := s.redone(old, c.At)
	s.recordResumption(job, old, c.At)
	if c.Paused {
		job.State, job.Reason, job.Class = Paused, "started afresh, to begin when it is continued", OperatorClass
	}
	if job.IsParent() {
		s.redoParent(job)
		return nil
	}
	s.putJob(job)
	return nil
}

// redone drops the tasks of a job and returns its next incarnation, which the caller must store.
func (s *State) redone(old *Job, at int64) *Job {
	if s.level >= 4 {
		s.extendFilled(old)
	}
	job := old.after(perIncarnation)
	job.State, job.Incarnation, job.Redone = Pending, old.Incarnation+1, at
	s.inheritLedger(job, old)
	job.Buckets, job.Bucket = old.newBuckets(), s.nextBucket(old)
	job.Watch, job.SourceDirs = old.restartedWatch(0, at), old.acceptedDirs()
	if s.level >= 1 {
		job.Carried = s.backlog(old, true)
		job.Limits.Delete = old.heldUntilNow(s.level)
	}
	s.dropTasks(old.ID)
	return job
}

// dropTasks removes all tasks and cuts of a job.
func (s *State) dropTasks(job string) {
	s.keepUnsettled(job, s.unsettled(job)...)
	for _, t := range slices.Collect(s.TasksOf(job)) {
		s.dropTask(t)
	}
	delete(s.cuts, job)
}

func (s *State) foldSegments(old *Job, c FoldSegments) error {
	if err := checkSegment(&c.Manifest); err != nil {
		return err
	}
	if !c.Manifest.Manifest || c.Count < 1 {
		return invalid("a fold needs a manifest and at least one segment (segment count: %d)", c.Count)
	}
	job := clone(old)
	list := &job.Audit
	if c.Failed {
		list = &job.Failed
	}
	if c.DeadLinks {
		list = &job.DeadLinks
	}
	if c.ToDelete {
		list = &job.ToDelete
	}
	if c.Sightings {
		list = &job.Sightings
	}
	if c.Moved {
		list = &job.Moved
	}
	if len(*list) > 0 && bytes.Equal((*list)[0].Name, c.Manifest.Name) {
		return nil
	}
	if len(*list) < c.Count || !bytes.Equal((*list)[0].Name, c.First) {
		return ErrStaleFrom
	}
	*list = append([]Segment{c.Manifest}, (*list)[c.Count:]...)
	s.putJob(job)
	return nil
}

// addTask assigns an ID to a new task, stores the task and counts it in job. The caller must store
// job afterwards.
func (s *State) addTask(job *Job, t *Task) {
	s.lastTask++
	t.ID, t.Job = s.lastTask, job.ID
	if job.RestoredPass != 0 {
		t.Grants = max(t.Grants, 1)
	}
	job.Unfinished++
	job.Finishing = t.Kind == FinishTask
	if t.Kind == ScanTask {
		job.Listing++
	}
	s.putTask(t)
}

// endTask removes a task from the state and from the counts in job. The caller must store job
// afterwards.
func (s *State) endTask(job *Job, t *Task) {
	job.Unfinished--
	if t.Kind == ScanTask {
		job.Listing--
	}
	s.dropTask(t)
	s.dropShares(job, t.Uploads)
}
