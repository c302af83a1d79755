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
// appear in the API.
type Doubt string

// The doubts, in the order in which a Verdict lists them.
const (
	DoubtCanceled     Doubt = "canceled"
	DoubtPaused       Doubt = "paused"
	DoubtDifferences  Doubt = "differences"    // a verify job found differences
	DoubtFailed       Doubt = "failed"         // the last pass failed
	DoubtUnfinished   Doubt = "unfinished"     // a pass has yet to finish
	DoubtOutdated     Doubt = "outdated"       // the proof belongs to an earlier generation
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
	// The next seven doubts apply only to an attempt to finish a migration.
	DoubtTooNew      Doubt = "too_new"      // see Job.AgeLimits
	DoubtUndeleted   Doubt = "undeleted"    // see Proof.Trial
	DoubtUndecided   Doubt = "undecided"    // see Bucket.Undecided
	DoubtUnchecked   Doubt = "unchecked"    // the check has yet to pass, or the users to be installed
	DoubtCheckFailed Doubt = "check_failed" // the check could not compare all objects
	DoubtUsers       Doubt = "users"        // see Job.UsersProblem
	DoubtNoObjects   Doubt = "no_objects"   // see Job.SourceMayBeMistyped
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
	doubt := func(d Doubt, applies bool) {
		if applies {
			v.Doubts = append(v.Doubts, d)
		}
	}
	watching, c, failed := j.Watching(), j.Counts, j.FailedCheck()
	refuted := failed != nil && failed.Wrong+failed.Extra > 0
	doubt(DoubtCanceled, j.State == Canceled)
	doubt(DoubtPaused, j.State == Paused)
	doubt(DoubtDifferences, j.Differences() > 0 || watching && j.Watch.Disputed || refuted)
	// At level 0, a pass succeeds although it found nothing or objects kept changing.
	incomplete := j.FoundNothing() || c.Failed+j.TasksLost+j.missedChanges() > 0
	doubt(DoubtFailed, j.State == Failed || j.Rests() && incomplete)
	// The proof of a watching job stays valid during later passes, because it applies all changes.
	unproven := v.Proof == nil || !watching && !j.Rests()
	doubt(DoubtUnfinished, unproven && len(v.Doubts) == 0)
	doubt(DoubtOutdated, !unproven && (v.Proof.Generation != j.Generation || j.Unseen && !j.Abandoned))
	if watching {
		w := j.Watch
		doubt(DoubtNoEvents, w.Feed.State != FeedLive && w.Cutover.Stage == "") // a cutover stops the writes
		doubt(DoubtGap, w.Gap != nil)
		stuck := len(w.Batches) > 0 && w.Queue.Failing+w.Queue.Held > 0
		doubt(DoubtStuck, stuck)
		doubt(DoubtPending, !stuck && (len(w.Batches) > 0 || v.Proof != nil && v.Proof.Changed > 0))
		c.Conflicts, c.Kept = w.Differing.Conflicts, w.Differing.Kept
	}
	doubt(DoubtConflicts, c.Conflicts > 0)
	vetoed := c.Kept > 0 && j.keepsOnlyByVeto()
	doubt(DoubtKeptByOption, c.Kept > 0 && !vetoed)
	doubt(DoubtNotCompared, j.Type == TypeCopy && !j.Limits.Watch.Enabled() && c.Skipped > 0 && j.comparesOnlyKeys())
	doubt(DoubtUnmoved, j.leavesObjects())
	doubt(DoubtKeptByPatterns, vetoed)
	doubt(DoubtMoving, c.Withheld > 0)
	if a := j.OpenAttempt(); a != nil {
		doubt(DoubtTooNew, len(j.AgeLimits()) > 0)
		doubt(DoubtUndeleted, v.Proof != nil && v.Proof.Trial != nil)
		doubt(DoubtNoObjects, j.SourceMayBeMistyped())
		doubt(DoubtUnchecked, j.awaitsCheck(a) || j.awaitsUsers() && j.UsersProblem() == "")
	}
	undecided := j.Bucket != nil && j.Bucket.Undecided || j.Buckets != nil && j.Buckets.Undecided > 0
	doubt(DoubtUndecided, undecided && (j.OpenAttempt() != nil || j.Completed()))
	doubt(DoubtCheckFailed, failed != nil && !refuted)
	doubt(DoubtUsers, j.UsersProblem() != "")
	return v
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
	return j.Classes[missingClass] + j.Classes[differsClass] + j.Counts.Extra
}

// InSync reports whether a job that follows events has a positive verdict.
func (j *Job) InSync() bool {
	return j.Following() && j.Watch.Feed.State == FeedLive && j.Verdict().Proven()
}

// InStep reports whether a copy job has a positive verdict, which holds for the start of its last
// pass.
func (j *Job) InStep() bool { return j.Type == TypeCopy && j.Rests() && j.Verdict().Proven() }

func (j *Job) comparesOnlyKeys() bool { return string(objectOf(j.Spec)["compare"]) == `"missing"` }

// keepsOnlyByVeto reports whether a veto is the only possible cause of the job's Counts.Kept.
func (j *Job) keepsOnlyByVeto() bool {
	spec := objectOf(j.Spec)
	filter := objectOf(spec["filter"])
	hasPatterns := filter["typed_rules"] != nil || filter["exclude"] != nil || filter["rules"] != nil ||
		filter["rclone_rules"] != nil || filter["packed"] != nil
	return hasPatterns && j.Limits.Delete.Apply && !j.comparesOnlyKeys() && string(spec["update"]) != "true"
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
	if s.level < 3 || job.State != Succeeded {
		return
	}
	job.Proof = &Proof{Generation: job.PassGeneration, Pass: job.Pass, Began: job.Started, Ends: job.Ends}
	if s.level >= 4 && job.Parent == "" && job.Counts.Extra > job.Counts.Deleted {
		job.Proof.Trial = s.trialOf(job, true)
	}
	job.PropertiesDue = job.PropertiesDue && (!job.RefreshesProperties || job.Counts.Conflicts > 0)
	if !job.Watching() {
		return
	}
	job.Proof.Changed = job.Counts.Changed + job.Counts.Unmoved
	job.Watch = clone(job.Watch)
	differing := Differing{Conflicts: job.Counts.Conflicts, Kept: job.Counts.Kept}
	if was := job.Watch.Differing; was.Latest >= job.Started { // The pass may have seen that key earlier.
		differing = Differing{max(was.Conflicts, differing.Conflicts), max(was.Kept, differing.Kept), was.Latest}
	}
	job.Watch.Differing = differing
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
