package fsm

// Proof records what a successful pass has shown: that the destination had everything that the job
// selected at the source when the pass began. It is immutable.
type Proof struct {
	// Generation is the Job.Generation under which the whole pass ran.
	Generation uint64 `json:"generation,omitempty" level:"3"`
	Pass       uint64 `json:"pass,omitempty" level:"3"`
	Began      int64  `json:"began,omitempty" level:"3"` // start of the pass, by the leader's clock
	// Ends is nil for a parent, and for a pass that began below level 3.
	Ends *Ends `json:"ends,omitempty" level:"3"`
	// Changed is the number of objects that kept changing during the pass or were not moved, and
	// that the leader has not yet added to the job's queue of changes.
	Changed int64 `json:"changed,omitempty" level:"3"`
	// Trial is set if another job has kept the pass from deleting objects that the source no longer has.
	Trial *Trial `json:"trial,omitempty" level:"4"`
}

// Doubt is a reason why a job has not proven that its destination equals its source. The values
// appear in the API. Package internal/doubt has the table of what each one means.
type Doubt string

// The doubts, in the order in which a Verdict lists them.
const (
	DoubtCanceled    Doubt = "canceled"
	DoubtPaused      Doubt = "paused"
	DoubtDifferences Doubt = "differences" // a verify job found differences
	DoubtFailed      Doubt = "failed"      // the last pass failed
	DoubtUnfinished  Doubt = "unfinished"  // a pass has yet to finish
	DoubtOutdated    Doubt = "outdated"    // the proof belongs to an earlier generation
	// DoubtRetryMissed means that Counts.RetryMissed is not 0.
	DoubtRetryMissed Doubt = "retry_missed"
	// DoubtNothingCompared means that a verify job has selected no object.
	DoubtNothingCompared Doubt = "nothing_compared"
	// DoubtNoDestination is like DoubtNothingCompared, if the destination directory does not exist either.
	DoubtNoDestination Doubt = "no_destination"

	DoubtNoEvents     Doubt = "no_events"      // changes at the source would go unnoticed
	DoubtGap          Doubt = "gap"            // changes may have been missed
	DoubtStuck        Doubt = "stuck"          // changes keep failing, or deletions are held
	DoubtPending      Doubt = "pending"        // known changes have not been applied
	DoubtConflicts    Doubt = "conflicts"      // a cutover protects objects that differ
	DoubtKeptByOption Doubt = "kept_by_option" // update or compare: missing kept objects that differ
	DoubtNotCompared  Doubt = "not_compared"   // compare: missing skipped objects that may differ
	DoubtUnmoved      Doubt = "unmoved"        // a move has not moved all copied objects
	// DoubtKeptByPatterns means that a veto kept objects that the job's own patterns would delete.
	DoubtKeptByPatterns Doubt = "kept_by_patterns"
	// DoubtMoving means that objects were not deleted, because a move to the destination was at work.
	DoubtMoving Doubt = "moving"
	// DoubtContested means that the job's own copies were not deleted, because another job may need them.
	DoubtContested Doubt = "contested"
	// The next ten doubts apply only to an attempt to finish a migration.
	DoubtTooNew      Doubt = "too_new"      // see Job.AgeLimits
	DoubtUndeleted   Doubt = "undeleted"    // see Proof.Trial
	DoubtUndecided   Doubt = "undecided"    // see Bucket.Undecided
	DoubtUnchecked   Doubt = "unchecked"    // the check has yet to pass, or the users to be installed
	DoubtCheckFailed Doubt = "check_failed" // the check could not compare all objects
	DoubtUsers       Doubt = "users"        // see Job.UsersProblem
	DoubtRevives     Doubt = "revives"      // see Job.WouldRevive
	DoubtNoObjects   Doubt = "no_objects"   // see Job.SourceMayBeMistyped
	DoubtLostACLs    Doubt = "lost_acls"    // see Job.LostACLs
	// DoubtNothingSelected means that Job.FiltersMayBeMistyped is true.
	DoubtNothingSelected Doubt = "nothing_selected"
	// DoubtNoLeader is added by a node whose copy of a watching job may be out of date.
	DoubtNoLeader Doubt = "no_leader"
)

// Verdict states whether a job's destination equals its source. Exit codes,
// "in sync" and "safe to switch" are all derived from it.
type Verdict struct {
	Proof  *Proof // nil if no pass has succeeded
	Doubts []Doubt
}

// Proven reports whether the verdict is positive.
func (v Verdict) Proven() bool { return v.Proof != nil && len(v.Doubts) == 0 }

// Verdict returns a positive verdict only for a job that has a proof of its current generation, and
// nothing outstanding since. Apply must not call it, so that it can become stricter without a new
// level.
func (j *Job) Verdict() Verdict {
	v := Verdict{Proof: j.lastProof()}
	v.addPassDoubts(j)
	if j.Watching() {
		v.addWatchDoubts(j.Watch)
	}
	v.addObjectDoubts(j)
	v.addMigrationDoubts(j)
	return v
}

func (v *Verdict) addIf(d Doubt, applies bool) {
	if applies {
		v.Doubts = append(v.Doubts, d)
	}
}

// addPassDoubts adds the reasons why the job has no successful pass with its current options.
func (v *Verdict) addPassDoubts(j *Job) {
	v.addIf(DoubtCanceled, j.State == Canceled)
	v.addIf(DoubtPaused, j.State == Paused)
	v.addIf(DoubtDifferences, j.isKnownToDiffer())
	v.addIf(DoubtFailed, j.passFailed())
	// The proof of a watching job stays valid during later passes, because it applies all changes.
	proofHolds := j.Watching() || j.Rests()
	if v.Proof == nil || !proofHolds {
		v.addIf(DoubtUnfinished, len(v.Doubts) == 0) // The doubts above are more specific.
		return
	}
	selectsUncheckedKeys := j.Unseen && !j.Abandoned
	v.addIf(DoubtOutdated, v.Proof.Generation != j.Generation || selectsUncheckedKeys)
	v.addIf(DoubtRetryMissed, j.Rests() && j.Counts.RetryMissed > 0)
	if len(v.Doubts) == 0 && j.comparedNothing() {
		lacksDestination := j.Places != nil && hasKey(j.Places.Destination, "missing")
		v.addIf(DoubtNoDestination, lacksDestination)
		v.addIf(DoubtNothingCompared, !lacksDestination)
	}
}

// comparedNothing reports whether a user's verify job has found no object to compare. An empty bucket
// among others is no cause for doubt, and a migration has its own doubts about an empty source.
func (j *Job) comparedNothing() bool {
	switch {
	case j.Type != TypeVerify, j.Counts.Skipped > 0, j.Parent != "":
		return false
	case j.Derived != nil && j.ID == CheckID(j.Derived.Job):
		return false
	}
	return !j.migratesEmptySource()
}

// isKnownToDiffer reports whether a verify job has found differences: this job itself, one at the
// destination of this watching job, or this job's check.
func (j *Job) isKnownToDiffer() bool {
	disputed := j.Watching() && j.Watch.Disputed
	return j.Differences() > 0 || disputed || j.FailedCheck().foundDifferences()
}

// foundDifferences reports whether a check, which may be nil, has shown that the two sides differ.
func (c *Check) foundDifferences() bool { return c != nil && c.Wrong+c.Extra > 0 }

// passFailed reports whether the job's pass has ended with work left undone.
func (j *Job) passFailed() bool {
	// At level 0, a pass succeeds although it found nothing or objects kept changing. A parent fails with any
	// child that has missed a change, and its counts include those that are left to the watch.
	missedChanges := !j.IsParent() && j.missedChanges() > 0
	incomplete := j.FoundNothing() || j.Counts.Failed+j.TasksLost > 0 || missedChanges
	return j.State == Failed || j.Rests() && incomplete
}

// addWatchDoubts adds the reasons why a watching job may lack changes since its last pass.
func (v *Verdict) addWatchDoubts(w *Watch) {
	writesStopped := w.Cutover.Stage != ""
	v.addIf(DoubtNoEvents, w.Feed.State != FeedLive && !writesStopped)
	v.addIf(DoubtGap, w.Gap != nil)
	queued := len(w.Batches) > 0
	leftByPass := v.Proof != nil && v.Proof.Changed > 0
	stuck := queued && w.Queue.Failing+w.Queue.Held > 0
	v.addIf(DoubtStuck, stuck)
	v.addIf(DoubtPending, !stuck && (queued || leftByPass))
}

// addObjectDoubts adds the reasons that come from objects that the job has deliberately left alone.
func (v *Verdict) addObjectDoubts(j *Job) {
	conflicts, kept := j.Counts.Conflicts, j.Counts.Kept
	if j.Watching() {
		conflicts, kept = j.Watch.Differing.Conflicts, j.Watch.Differing.Kept
	}
	checked := j.passedCheck() // The check has compared the objects that the job's options kept or skipped.
	if checked {
		kept = 0
	}
	vetoed := kept > 0 && j.keepsOnlyByVeto()
	v.addIf(DoubtConflicts, conflicts > 0)
	v.addIf(DoubtKeptByOption, kept > 0 && !vetoed)
	v.addIf(DoubtNotCompared, !checked && j.skippedWithoutComparing())
	v.addIf(DoubtUnmoved, j.leavesObjects())
	v.addIf(DoubtKeptByPatterns, vetoed)
	v.addIf(DoubtMoving, j.Counts.Withheld > 0)
	v.addIf(DoubtContested, j.Contested() > 0)
}

// passedCheck reports whether the check of an attempt has followed the latest pass of a job that does not
// watch, and has found both sides equal.
func (j *Job) passedCheck() bool {
	c := j.Check
	if c == nil || j.Limits.Watch.Enabled() {
		return false
	}
	return c.Passed && c.Attempt != 0 && c.Pass == j.Pass
}

// Contested returns Counts.Contested or, for a watching job, Watch.Contested.
func (j *Job) Contested() int64 {
	if j.Watching() {
		return j.Watch.Contested
	}
	return j.Counts.Contested
}

// skippedWithoutComparing reports whether compare: missing has skipped objects that may differ.
func (j *Job) skippedWithoutComparing() bool {
	if j.Type != TypeCopy || j.Limits.Watch.Enabled() {
		return false
	}
	return j.Counts.Skipped > 0 && j.comparesOnlyKeys()
}

// addMigrationDoubts adds the reasons that keep an attempt from finishing a migration.
func (v *Verdict) addMigrationDoubts(j *Job) {
	attempt, failed, usersBlocked := j.OpenAttempt(), j.FailedCheck(), j.UsersProblem() != ""
	if attempt != nil {
		v.addIf(DoubtTooNew, len(j.AgeLimits()) > 0)
		v.addIf(DoubtUndeleted, v.Proof != nil && v.Proof.Trial != nil)
		v.addIf(DoubtRevives, j.WouldRevive())
		v.addIf(DoubtNoObjects, j.SourceMayBeMistyped())
		v.addIf(DoubtNothingSelected, j.FiltersMayBeMistyped())
		v.addIf(DoubtLostACLs, j.LostACLs() > 0)
		usersDue := j.awaitsUsers() && !usersBlocked
		v.addIf(DoubtUnchecked, j.awaitsCheck(attempt) || usersDue)
	}
	if attempt != nil || j.Completed() {
		v.addIf(DoubtUndecided, j.hasUndecidedBucket())
	}
	v.addIf(DoubtCheckFailed, failed != nil && !failed.foundDifferences())
	v.addIf(DoubtUsers, usersBlocked)
}

// hasUndecidedBucket reports whether Bucket.Undecided is set for the job or one of its children.
func (j *Job) hasUndecidedBucket() bool {
	if j.IsParent() && j.Buckets.Undecided > 0 {
		return true
	}
	return j.Bucket != nil && j.Bucket.Undecided
}

// lastProof returns j.Proof, or its equivalent if the last pass succeeded below level 3.
func (j *Job) lastProof() *Proof {
	switch {
	case j.Proof != nil:
		return j.Proof
	case j.State == Succeeded || j.State == Waiting:
		return &Proof{Pass: j.Pass, Began: j.Started}
	case j.Watching() && j.Watch.LastPass.Ended != 0 && j.Pass > 1:
		return &Proof{Began: j.Watch.LastPass.Started}
	}
	return nil
}

// The error classes with which a verify job reports differences.
const missingClass, differsClass = "missing", "differs"

// Differences returns the number of missing, different and destination-only objects that a verify
// job has found. It is 0 for other jobs.
func (j *Job) Differences() int64 {
	if j.Type != TypeVerify {
		return 0
	}
	return j.wrongObjects() + j.Counts.Extra
}

// InSync reports whether a job that follows events has a positive verdict.
func (j *Job) InSync() bool {
	return j.Following() && j.Watch.Feed.State == FeedLive && j.Verdict().Proven()
}

// InStep reports whether a copy job has a positive verdict, which holds for the start of its last
// pass.
func (j *Job) InStep() bool { return j.Type == TypeCopy && j.Rests() && j.Verdict().Proven() }

// keepsOnlyByVeto reports whether a veto is the only possible cause of the job's Counts.Kept.
func (j *Job) keepsOnlyByVeto() bool {
	keepsByOption := j.comparesOnlyKeys() || j.onlyUpdates()
	return j.hasExcludingPatterns() && j.Limits.Delete.Apply && !keepsByOption
}

// newGeneration invalidates a job's proof and its unfinished pass. The caller must own job.
func (s *State) newGeneration(job *Job) {
	if s.level < 3 {
		return
	}
	job.Generation = s.index
	if job.IsParent() && job.Pass > 0 {
		job.Buckets = clone(job.Buckets)
		job.Buckets.Stale = true
	}
}

// passOutdated reports whether the job has had a new generation since its pass began.
func (j *Job) passOutdated() bool { return j.Pass > 0 && j.PassGeneration != j.Generation }

// recordProof is called when a pass has ended. The caller must own job.
func (s *State) recordProof(job *Job) {
	s.noteDerivedCheck(job)
	s.noteRepair(job)
	if s.level < 3 || job.State != Succeeded {
		return
	}
	job.Proof = &Proof{Generation: job.PassGeneration, Pass: job.Pass, Began: job.Started, Ends: job.Ends}
	if s.level >= 4 && job.Parent == "" && job.Counts.Extra > job.Counts.Deleted {
		job.Proof.Trial = s.trialOf(job, true)
	}
	job.PropertiesDue = job.PropertiesDue && (!job.RefreshesProperties || job.Counts.Conflicts > 0)
	job.ACLsDue = false
	if !job.Watching() {
		return
	}
	job.Proof.Changed = job.Counts.Changed + job.Counts.Unmoved
	job.Watch = clone(job.Watch)
	differing := Differing{Conflicts: job.Counts.Conflicts, Kept: job.Counts.Kept}
	contested := job.Counts.Contested
	if was := job.Watch.Differing; was.Latest >= job.Started { // The pass may have seen that key earlier.
		differing = Differing{max(was.Conflicts, differing.Conflicts), max(was.Kept, differing.Kept), was.Latest}
		contested = max(contested, job.Watch.Contested)
	}
	job.Watch.Differing, job.Watch.Contested = differing, contested
}

// noteDirectory records the destination directory that a task has written to. If an earlier task of
// the pass wrote to another one, its objects are no longer at the destination.
func (s *State) noteDirectory(job *Job, directory string) {
	if directory == "" || directory == job.Directory {
		return
	}
	if job.Directory != "" {
		s.newGeneration(job)
		job.Unseen = true
	}
	job.Directory = truncate(directory)
}
