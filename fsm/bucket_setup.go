package fsm

import (
	"bytes"
	"slices"
	"strings"
)

// BucketStage is the progress of the work on a job's destination bucket.
type BucketStage string

// The stages of a bucket. The zero value means that the bucket has not been examined.
const (
	// StageCreating records the intention to create the bucket, before the request is sent.
	StageCreating BucketStage = "creating"
	// StageReady means that the bucket exists, and has the settings that precede the objects.
	StageReady BucketStage = "ready"
	// StageClosing means that the pass has no other work left, and waits for a SetBucket.
	StageClosing BucketStage = "closing"
	// StageClosed means that the pass may finish.
	StageClosed BucketStage = "closed"
)

// The outcomes of a bucket setting in a copy job.
const (
	OutcomeCopied    = "copied"
	OutcomeAdapted   = "adapted"
	OutcomeNotCopied = "not copied"
	OutcomePending   = "pending" // to be applied after the last pass
	// OutcomeOnlyDestination is for a setting of an existing bucket that the source does not have.
	OutcomeOnlyDestination = "destination only"
)

// The outcomes of a bucket setting in a verify job.
const (
	OutcomeSame        = "same"
	OutcomeDiffers     = "differs"      // fails the job
	OutcomeUnreadable  = "unreadable"   // fails the job
	OutcomeNotCompared = "not compared" // a store lacks the setting, or applies it to every bucket
)

// Parts of BucketSetting.Reason that older releases recognize.
const (
	// ReasonNotRequested starts the reason of a setting that the job was never asked to copy.
	ReasonNotRequested = "not requested"
	// ReasonNotVisible starts the reason of a setting that was written, but could not be confirmed.
	ReasonNotVisible = "accepted, but not yet visible"
	// ReasonPublic ends the reason of a copied policy that allows requests from anyone.
	ReasonPublic = "grants public access"
)

// maxBucketSettings is the maximum length of Bucket.Settings.
const maxBucketSettings = 32

// maxSaveDirs is the maximum length of Bucket.SaveDirs.
const maxSaveDirs = 64

// MaxPolicy is the maximum length of Bucket.Policy in bytes, which is the limit of Amazon S3.
const MaxPolicy = 20 << 10

// Bucket is the state of a job's destination bucket. It survives passes and RedoJob, and other jobs
// learn of it through Writer.Bucket. A Bucket is immutable.
type Bucket struct {
	// Index is the Raft index of the last change.
	Index uint64      `json:"index,omitempty" level:"2"`
	Stage BucketStage `json:"stage,omitempty" level:"2"`
	// Pass and Revision identify the pass and the spec for which the bucket was last prepared.
	Pass     uint64 `json:"pass,omitempty" level:"2"`
	Revision uint64 `json:"revision,omitempty" level:"2"`
	// Intent is when the job decided to create the bucket, by the clock of the node that did so.
	Intent int64 `json:"intent,omitempty" level:"2"`
	// Created is set if the job created the bucket or, if Intent is 0, another job did.
	Created bool `json:"created,omitempty" level:"2"`
	// CreatedBy is the latest creation time, by the destination's clock, that the job's bucket can
	// have. A bucket with a later time has replaced it. 0 means unknown.
	CreatedBy int64 `json:"created_by,omitempty" level:"2"`
	// Untagged is set once the job has run without preserve.tags since it created the bucket.
	Untagged bool `json:"untagged,omitempty" level:"2"`
	// SaveDirs holds up to maxSaveDirs backup and trash directories with which the job has run since
	// it created the bucket.
	SaveDirs []string `json:"save_dirs,omitempty" level:"3"`
	// Final is set in StageClosing if the pass has succeeded and no further pass is planned.
	Final bool `json:"final,omitempty" level:"2"`
	// Settings omits the settings that neither bucket has.
	Settings []BucketSetting `json:"settings,omitempty" level:"2"`

	// Adopted is set if a job has run with ExistingConfigure, and Brigade did not create the bucket.
	// Without it or Created, the job writes no setting.
	Adopted bool `json:"adopted,omitempty" level:"4"`
	// Undecided is set if the policy waits for a key that is Ask, or if going back has not carried a change.
	Undecided bool `json:"undecided,omitempty" level:"4"`
	// Policy is the source's latest policy that took no write access away: "{}" for none, "" if unknown.
	Policy string `json:"policy,omitempty" level:"4"`
	// Outlook is set if a migration's pass has ended before writes have stopped. In StageClosing, it is
	// empty, and asks the node to fill it in.
	Outlook *Outlook `json:"outlook,omitempty" level:"4"`
	// Conditions is zero unless a migration has had a reason to probe the destination.
	Conditions Conditions `json:"conditions,omitzero" level:"6"`
	// Baselines is set only for a migration. It omits the settings that neither bucket had.
	Baselines []SettingBaseline `json:"baselines,omitempty" level:"6"`
	// Deleted is set in a SetBucket if the bucket of a job with Child.MayBeDeleted is missing. It is not stored.
	Deleted bool `json:"deleted,omitempty" level:"6"`
}

// Outlook is what a pass has found out about the last pass of its migration in one bucket.
type Outlook struct {
	// Denied describes the requests that the last pass may need, and that a store denies.
	Denied []string `json:"denied,omitempty" level:"4"`
	// Listing is the estimated time to compare the listings once, and Details that of the requests for
	// single objects. Both are in nanoseconds.
	Listing int64 `json:"listing,omitempty" level:"4"`
	Details int64 `json:"details,omitempty" level:"4"`
}

// Managed reports whether Brigade has created or adopted the bucket. b may be nil.
func (b *Bucket) Managed() bool { return b != nil && (b.Created || b.Adopted) }

// hasRules reports whether the job has written a late setting that is still in force. b may be nil.
func (b *Bucket) hasRules() bool {
	return b != nil && slices.ContainsFunc(b.Settings, func(v BucketSetting) bool {
		return slices.Contains(LateSettings(), v.Name) && v.Digest != "" && (v.Outcome != OutcomeNotCopied || v.Retry)
	})
}

// BucketSetting is the outcome of one bucket setting.
type BucketSetting struct {
	Name    string `json:"name,omitempty" level:"2"`
	Outcome string `json:"outcome,omitempty" level:"2"`
	Reason  string `json:"reason,omitempty" level:"2"`
	// Digest identifies the value that the job wrote, or that the destination does not support.
	Digest string `json:"digest,omitempty" level:"2"`
	// Retry is set if a later pass must examine the setting again even if the source's is unchanged.
	Retry bool `json:"retry,omitempty" level:"2"`
	// Due identifies the value that the job may write at the end of the pass. With it, the job
	// recognizes a value that it wrote just before a crash.
	Due string `json:"due,omitempty" level:"3"`
	// Codes holds the codes of Reason, separated by spaces; see package reasoncode.
	Codes string `json:"codes,omitempty" level:"5"`
}

// SetBucket replaces the state of a job's destination bucket.
type SetBucket struct {
	Job   string `json:"job,omitempty" level:"2"`
	Nonce []byte `json:"nonce,omitempty" level:"2"`
	// Bucket is the new state. Its Index must be that of the state that it replaces, or 0 if there
	// is none.
	Bucket Bucket `json:"bucket,omitzero" level:"2"`
}

func (c SetBucket) target() (string, []byte) { return c.Job, c.Nonce }

func (s *State) setBucket(old *Job, c SetBucket) error {
	b := c.Bucket
	stages := []BucketStage{"", StageCreating, StageReady, StageClosed}
	if !slices.Contains(stages, b.Stage) || len(b.Settings) > maxBucketSettings {
		return invalid("invalid bucket stage %q or number of settings %d", truncate(string(b.Stage)), len(b.Settings))
	}
	switch {
	case len(b.Policy) > MaxPolicy:
		return invalid("the bucket's policy is too large (%d bytes)", len(b.Policy))
	case b.Outlook != nil && len(b.Outlook.Denied) > maxBucketSettings:
		return invalid("too many denied requests (%d)", len(b.Outlook.Denied))
	case max(len(b.Conditions.Create), len(b.Conditions.Replace)) > maxFactText:
		return invalid("the survey of a job's buckets is too large")
	case old.IsParent(), b.Stage == StageClosed && !old.BucketClosing():
		return ErrJobState
	case old.Bucket != nil && old.Bucket.Index != b.Index:
		return ErrOutdated
	case old.Bucket == nil && (b.Index != 0 || b.Revision != old.Revision): // The destination may have been edited.
		return ErrOutdated
	}
	if b.Deleted {
		return s.skipDeletedBucket(old)
	}
	b.Index, b.Settings, b.SaveDirs = s.index, nil, nil
	b.Baselines = clipBaselines(b.Baselines)
	if old.Bucket != nil && old.Bucket.Intent == b.Intent {
		b.Untagged, b.SaveDirs = old.Bucket.Untagged, old.Bucket.SaveDirs
	}
	for _, v := range c.Bucket.Settings {
		v.Name, v.Outcome, v.Reason, v.Digest = truncate(v.Name), truncate(v.Outcome), truncate(v.Reason), truncate(v.Digest)
		v.Due, v.Codes = truncate(v.Due), truncate(v.Codes)
		b.Settings = append(b.Settings, v)
	}
	if b.Outlook != nil {
		b.Outlook = &Outlook{Listing: b.Outlook.Listing, Details: b.Outlook.Details}
		for _, text := range c.Bucket.Outlook.Denied {
			b.Outlook.Denied = append(b.Outlook.Denied, truncate(text))
		}
	}
	job := clone(old)
	job.Bucket = &b
	s.putJob(job)
	return nil
}

// markUntagged sets Bucket.Untagged if a job starts or resumes without preserve.tags. The caller
// must own job. old is its previous state, or nil.
func markUntagged(old, job *Job) {
	if old == nil || job.State != Running || job.Bucket == nil || !job.Bucket.Created || job.Bucket.Untagged {
		return
	}
	if old.State == Running && old.Revision == job.Revision {
		return
	}
	if !job.preserved().tags {
		job.Bucket = clone(job.Bucket)
		job.Bucket.Untagged = true
	}
}

// markSaveDirs adds to Bucket.SaveDirs when a job's spec comes into effect. The caller must own job.
// old is its previous state, or nil.
func (s *State) markSaveDirs(old, job *Job) {
	if s.level < 3 || old == nil || job.Bucket == nil || !job.Bucket.Created {
		return
	}
	if old.Revision == job.Revision && (job.State != Running || old.State == Running) {
		return
	}
	for _, dir := range []string{job.backupDir(), job.trashDir()} {
		if dirs := job.Bucket.SaveDirs; dir != "" && len(dirs) < maxSaveDirs && !slices.Contains(dirs, dir) {
			job.Bucket = clone(job.Bucket)
			job.Bucket.SaveDirs = append(slices.Clip(dirs), dir)
		}
	}
}

// SaveDirs returns the directories within the destination that receive overwritten or deleted objects.
func (s *Spec) SaveDirs() (dirs []string) {
	if s.BackupDir != "" {
		dirs = append(dirs, s.BackupDir)
	}
	if s.Delete.Trash != "" && s.Delete.Mode != "" {
		dirs = append(dirs, s.Delete.Trash)
	}
	return dirs
}

// BucketClosing reports whether the job's pass waits for the last work on its bucket.
func (j *Job) BucketClosing() bool { return j.Bucket != nil && j.Bucket.Stage == StageClosing }

// BucketUnprepared reports whether the job's next pass must wait until its bucket has been prepared.
func (j *Job) BucketUnprepared() bool {
	if j.State == Running || j.Type != TypeCopy || j.IsParent() {
		return false
	}
	if b := j.Bucket; b != nil && b.Stage == StageReady && b.Pass == j.Pass+1 && b.Revision == j.Revision {
		return false
	}
	return j.wantsBucket()
}

// wantsBucket reports whether the spec asks to create the bucket or to handle its settings.
func (j *Job) wantsBucket() bool {
	if j.IsFollower() || !bytes.Contains(j.Spec, []byte(`"buckets"`)) { // Most specs need not be decoded.
		return false
	}
	spec := bucketsOf(j.Spec)
	return spec.Create || len(spec.Settings) > 0
}

// nextBucket returns the state of the bucket once the job's current pass is over.
func (s *State) nextBucket(old *Job) *Bucket {
	if old.Bucket == nil || old.Type != TypeCopy {
		return nil
	}
	b := clone(old.Bucket)
	b.Index, b.Pass, b.Final = s.index, 0, false
	if b.Stage == StageClosing || b.Stage == StageClosed {
		b.Stage = StageReady
	}
	return b
}

// beginClosing keeps a pass running if its bucket needs more work, and reports whether it did.
// ended is the job as FinishPass would leave it.
func (s *State) beginClosing(old, ended *Job) bool {
	if s.level < 2 || !old.wantsBucket() || old.Bucket != nil && old.Bucket.Stage == StageClosed {
		return false
	}
	if old.BucketClosing() {
		return true
	}
	root := ended
	if ended.Parent != "" {
		root = s.jobs[ended.Parent]
	}
	b := &Bucket{}
	if old.Bucket != nil {
		b = clone(old.Bucket)
	}
	b.Index, b.Stage = s.index, StageClosing
	b.Final = ended.State == Succeeded && root.inLastPass(s.level)
	b.Outlook = nil
	if s.level >= 4 && root.AwaitsPause() && !b.Final && ended.Counts.Failed+ended.TasksLost == 0 {
		b.Outlook = &Outlook{}
	}
	if !b.needsClosing(old.Type, bucketsOf(old.Spec)) {
		return false
	}
	job := clone(old)
	job.Bucket, job.Settled = b, ended.Settled // The time that closing takes must not add a pass.
	s.putJob(job)
	return true
}

// needsClosing reports whether there are settings to compare or to apply, or an outlook to fill in, or
// whether a later pass may write settings and needs the bucket's creation time for that.
func (b *Bucket) needsClosing(jobType string, spec BucketsSpec) bool {
	if jobType == TypeVerify {
		return len(spec.Settings) > 0
	}
	return jobType == TypeCopy && (b.Managed() || b.Outlook != nil)
}

// endClosing fails a verify job whose bucket settings differ. It also resets the stage, so that a
// retry of the pass closes the bucket again. The caller must own job.
func (s *State) endClosing(job *Job) {
	if job.Bucket == nil || job.Bucket.Stage != StageClosed {
		return
	}
	job.Bucket = clone(job.Bucket)
	job.Bucket.Index, job.Bucket.Stage, job.Bucket.Final = s.index, StageReady, false
	names := job.DifferingSettings()
	if len(names) == 0 {
		return
	}
	reason := "bucket settings differ or cannot be read: " + strings.Join(names, ", ")
	if job.State == Failed {
		reason = job.Reason + "; " + reason
	}
	job.State, job.Reason = Failed, truncate(reason)
}

// DifferingSettings returns the names of the bucket settings that fail a verify job.
func (j *Job) DifferingSettings() (names []string) {
	if j.Bucket == nil {
		return nil
	}
	for _, v := range j.Bucket.Settings {
		if v.Outcome == OutcomeDiffers || v.Outcome == OutcomeUnreadable {
			names = append(names, v.Name)
		}
	}
	return names
}
