package fsm

import (
	"encoding/json"
	"fmt"

	"github.com/bucketbrigade/brigade/internal/leaf/tally"
)

// JobState is the lifecycle state of a job.
type JobState string

// The job states. A job that is paused, waiting, succeeded, failed or canceled has no leased tasks.
const (
	Pending   JobState = "pending"
	Running   JobState = "running"
	Paused    JobState = "paused"
	Waiting   JobState = "waiting" // between passes
	Succeeded JobState = "succeeded"
	Failed    JobState = "failed" // finished with failed objects or ranges
	Canceled  JobState = "canceled"
)

// Ended reports whether a job in this state is finished and will not run again automatically.
// retried indicates whether an automatic retry is planned for a failed job.
func (s JobState) Ended(retried bool) bool {
	return s == Succeeded || s == Canceled || s == Failed && !retried
}

// Job holds a job and the totals of its current pass. A Job is immutable: Apply replaces the whole
// value, so that snapshots can share it.
type Job struct {
	ID    string `json:"id"`
	Nonce []byte `json:"nonce"` // 16 random bytes that distinguish jobs with the same ID
	// Spec is the job's Spec, encoded as JSON. The values that Apply needs are also in Limits.
	Spec     json.RawMessage `json:"spec"`
	Limits   JobLimits       `json:"limits"`
	Type     string          `json:"type"` // copy, verify or list
	Priority int             `json:"priority,omitempty"`
	// Raft index of the last change to Spec; 0 if never edited
	Revision uint64   `json:"revision,omitempty"`
	Renewed  int64    `json:"renewed,omitempty"` // when the credentials were last replaced during this pass
	State    JobState `json:"state"`
	Reason   string   `json:"reason,omitempty"` // why the job is paused, failed or canceled
	Class    string   `json:"class,omitempty"`  // error class of Reason
	// Diagnosis holds the facts of Reason, and may be nil.
	Diagnosis *Diagnosis `json:"diagnosis,omitempty" level:"5"`

	Pass uint64 `json:"pass"` // current pass, starting at 1
	// Submitted is when the job was submitted. All times in a Job are Unix nanoseconds, by the
	// leader's clock unless noted otherwise.
	Submitted int64 `json:"submitted"`
	Started   int64 `json:"started,omitempty"`  // start of this pass
	Finished  int64 `json:"finished,omitempty"` // end of this pass
	// PrevStart is the start of the previous completed pass, by the source's clock. It is 0 in the
	// first pass.
	PrevStart int64 `json:"prev_start,omitempty"`
	// end of the previous pass, by the source's clock
	PrevEnd int64 `json:"prev_end,omitempty" level:"1"`
	Ended   int64 `json:"ended,omitempty" level:"1"` // when this pass first ended, before any retries
	// Wrote is the latest modification time, as listed by the destination, of the objects that this
	// pass wrote before it first ended.
	Wrote int64 `json:"wrote,omitempty" level:"1"`
	// PrevWrote is the latest value of Wrote among all earlier passes.
	PrevWrote int64 `json:"prev_wrote,omitempty" level:"1"`
	// Unseen is set if this pass did not check all objects that the job now selects.
	Unseen    bool  `json:"unseen,omitempty" level:"1"`
	PassClock int64 `json:"pass_clock,omitempty"` // start of this pass, by the source's clock
	// SkewNanos is the destination's clock minus the source's, measured at the start of the pass.
	SkewNanos  int64 `json:"skew_nanos,omitempty"`
	Listing    int   `json:"listing,omitempty"`    // number of outstanding scan tasks
	Unfinished int   `json:"unfinished,omitempty"` // number of outstanding tasks, including scans
	TasksDone  int64 `json:"tasks_done,omitempty"` // number of tasks finished in this pass
	// number of tasks abandoned in this pass; see LostRanges
	TasksLost int64 `json:"tasks_failed,omitempty"`

	Counts  Counts           `json:"counts"`
	Classes map[string]int64 `json:"classes,omitempty"` // failed objects by error class
	Failed  []Segment        `json:"failed,omitempty"`  // segments that list the failed keys
	// DeadLinks holds the segments that list the dead links of a URL list. They are apart from Failed,
	// because only an operator's retry requests them again, and the next pass need not know them.
	DeadLinks []Segment `json:"dead_links,omitempty" level:"7"`
	// Audit holds the segments of audit records. The leader replaces them with a manifest when
	// there are more than MaxSegments.
	Audit []Segment `json:"audit,omitempty"`
	// LostRanges holds the unfinished parts of up to MaxLostRanges abandoned tasks. Further
	// abandoned tasks are only counted in TasksLost.
	LostRanges []LostRange `json:"lost_ranges,omitempty"`

	// ToDelete holds the segments that list the objects to be deleted from the destination. They
	// become tasks at the end of the pass.
	ToDelete []Segment `json:"doomed,omitempty" level:"1"`
	// when this pass started deleting; 0 if it has not
	Deleting int64 `json:"deleting,omitempty" level:"1"`
	// Approved is the DeletionReview that an operator approved in this pass, or "".
	Approved string `json:"approved,omitempty" level:"2"`

	// MarkersDue is set once the pass has begun to retry the keys that failed with PostponedClass.
	MarkersDue bool `json:"markers_due,omitempty" level:"7"`

	// ChangingRetried is set once the pass has begun to retry the keys that failed with ChangedClass.
	ChangingRetried bool `json:"changing_retried,omitempty" level:"8"`

	// Finishing is set once the pass has created its FinishTask. Creating other tasks clears it.
	Finishing bool `json:"finishing,omitempty" level:"2"`

	// Abandoned is set if AbandonPass ended this pass.
	Abandoned bool `json:"abandoned,omitempty" level:"2"`

	// LostRetried is set once the job has retried the tasks that were abandoned because their
	// segments were missing.
	LostRetried bool `json:"lost_retried,omitempty" level:"2"`
	// Relisted counts the consecutive passes, including this one, that were started because
	// segments were lost or a listing was out of order.
	Relisted int `json:"relisted,omitempty" level:"2"`

	// Unordered records the stores that list out of order. Later passes inherit it, but RedoJob and
	// AbandonPass clear it.
	Unordered Unordered `json:"unordered,omitzero" level:"2"`

	// FinishNotes holds the hard links and the losses that the FinishTask has found below its bound, or is nil.
	// It means nothing to a task that has not advanced.
	FinishNotes *Segment `json:"finish_notes,omitempty" level:"6"`

	// Snapshots is the name of a directory, such as ".snapshot", in which this pass has met a file server's
	// snapshots, and copies them. Only a first pass searches for them.
	Snapshots string `json:"snapshots,omitempty" level:"6"`

	// ExcludesContents is set if every exclude pattern that matches a directory excludes its
	// contents, and a marker may be a directory. It changes only when a pass starts, so that all
	// its nodes read the patterns alike. It is set for a job that was submitted, or has started a
	// pass, at level 7 or later.
	ExcludesContents bool `json:"excludes_contents,omitempty" level:"7"`
	// Ahead holds the results of the tasks that have stopped beyond their bounds and have not advanced
	// since, by task ID.
	Ahead map[uint64]*Ahead `json:"ahead,omitempty" level:"7"`
	// ACLsDue is set if this pass reads the ACLs of unchanged files too, because passes below level 7
	// made copies that admit users whom an ACL denies. It is set until a pass has succeeded.
	ACLsDue bool `json:"acls_due,omitempty" level:"7"`
	// ExcludedCopies holds the first such directories that this pass has found, sorted. A parent
	// has those of its children, below their buckets.
	ExcludedCopies []ExcludedCopies `json:"excluded_copies,omitempty" level:"7"`
	// AnnouncedExcludes holds the patterns in the ExcludedCopies of the last successful pass.
	AnnouncedExcludes []string `json:"announced_excludes,omitempty" level:"7"`

	// RestoredPass is set when the cluster is restored from a backup or, for a move, recovered. It is
	// the number of the last pass that may encounter objects written by the original cluster. Up to
	// that pass, new tasks are treated as if an earlier attempt had been interrupted.
	RestoredPass uint64 `json:"restored_pass,omitempty" level:"2"`
	// PrevHeld is the number of objects that were at the destination after the previous pass and
	// that count toward the baseline for delete.max_share (see DeleteLimits). It is 0 if that is
	// unknown or the job does not delete. It is used during a watching job's pass, and when the
	// cluster is restored from a backup.
	PrevHeld int64 `json:"prev_held,omitempty" level:"2"`
	// PrevDeleted is the number of objects that a watching job had deleted in the 24 hours before its
	// previous pass ended. PrevHeld does not include them.
	PrevDeleted int64 `json:"prev_deleted,omitempty" level:"3"`

	// Carried is the backlog: the keys that earlier passes failed to copy or did not reach. It
	// survives RedoJob, and has at most MaxBacklog entries.
	Carried []BacklogEntry `json:"carried,omitempty" level:"1"`

	// Folders holds the records of the folder markers that a move deletes at the end of the pass.
	Folders []Segment `json:"folders,omitempty" level:"4"`
	// Unanswered holds the recent writes of a move, and of its follower, that may still take effect.
	Unanswered []Unanswered `json:"unanswered,omitempty" level:"4"`

	// Ledger holds the records of earlier passes. It is nil if they have no evidence.
	Ledger *Ledger `json:"ledger,omitempty" level:"2"`
	// LacksKeys is set if the job may have copied a key, or found it equal, without a record that still shows it.
	LacksKeys bool `json:"lacks_keys,omitempty" level:"6"`
	// Moved holds the records of the objects that the job has ever moved, apart from those in ChangeRecords.
	Moved []Segment `json:"moved,omitempty" level:"4"`
	// Sightings holds the records that show what the job has found out about moved objects at its destination.
	Sightings []Segment `json:"sightings,omitempty" level:"5"`
	// Arrived is when the job's first pass at its present destination began, or 0 if that was below level 5.
	Arrived int64 `json:"arrived,omitempty" level:"5"`

	// Tolerated is the number of objects that had already failed when the job was last resumed or
	// retried. Only additional failures count against the failure limits.
	Tolerated int64 `json:"tolerated,omitempty"`
	Retried   int64 `json:"retried,omitempty"`  // time of the last RetryJob, used to detect a duplicate
	Retries   int   `json:"retries,omitempty"`  // automatic retries in this pass since the last manual one
	RetryAt   int64 `json:"retry_at,omitempty"` // time of the next automatic retry; 0 if none is planned

	// start time of the next pass; 0 if none is planned yet
	NextAt int64 `json:"next_at,omitempty" level:"1"`
	Held   *Held `json:"held,omitempty" level:"1"` // set if the job was paused between passes
	// objects listed by the most recent earlier pass that listed any
	PrevListed int64 `json:"prev_listed,omitempty" level:"1"`
	PrevFailed bool  `json:"prev_failed,omitempty" level:"1"` // whether the previous pass failed

	// Totals is set for a copy job that a user submitted, once it has started a pass at level 3.
	Totals *Totals `json:"totals,omitempty" level:"3"`

	Past []PastPass `json:"past,omitempty" level:"1"` // up to maxPast earlier passes, oldest first
	// Settled is set once the passes have converged, after which the schedule starts no more of
	// them.
	Settled bool `json:"settled,omitempty" level:"1"`

	// Idle is the total time in nanoseconds that this pass has spent not running. It does not
	// include the current pause, which began at IdleSince.
	Idle int64 `json:"idle,omitempty" level:"1"`
	// when the running pass was paused; 0 if it is not paused
	IdleSince int64 `json:"idle_since,omitempty" level:"1"`
	// the RunTime from which stop_after.duration is measured
	TimedFrom int64 `json:"timed_from,omitempty" level:"1"`
	// usage counted against stop_after.bytes and stop_after.objects
	Reserved Quota `json:"reserved,omitzero" level:"1"`

	// Awaiting is when the pass started waiting for archived objects to be restored, or 0 if it has
	// not.
	Awaiting int64 `json:"awaiting,omitempty"`

	// LeftBehind names the features of the source bucket that this pass does not copy, such as older versions.
	LeftBehind []string `json:"left_behind,omitempty" level:"2"`

	// Survey holds the facts of the buckets at the start of this pass, or is nil.
	Survey *Survey `json:"survey,omitempty" level:"3"`

	// Places identifies the directories of the source and destination. It is kept across passes,
	// and is nil if none have been recorded.
	Places *Places `json:"places,omitempty"`

	// SourceDirs is set for a source directory in which a pass has seen files. It is kept across passes.
	SourceDirs *SourceDirs `json:"source_dirs,omitempty" level:"8"`
	// GoneDirs holds the directories in SourceDirs that this pass has found to have gone, sorted.
	GoneDirs []string `json:"gone_dirs,omitempty" level:"8"`

	// Origin is set for a job with local paths that was submitted to a cluster at level 2 or later.
	Origin *Origin `json:"origin,omitempty" level:"2"`
	// Workers holds the sorted IDs of the nodes that were assigned tasks of this pass.
	Workers []string `json:"workers,omitempty" level:"2"`

	// number of times the job was restarted from scratch
	Incarnation uint64 `json:"incarnation,omitempty"`
	Redone      int64  `json:"redone,omitempty"` // time of the last RedoJob, used to detect a duplicate

	// Buckets is set for a parent job, which has no tasks, but one child job per bucket. Its Counts,
	// Classes, TasksDone and TasksLost are the sums of its children's. Unfinished is the number of
	// children that have not ended, and Listing the number that have not finished listing.
	Buckets *Buckets `json:"buckets,omitempty" level:"2"`
	// NextBuckets holds the buckets that have been listed for a parent's next pass.
	NextBuckets *BucketList `json:"next_buckets,omitempty" level:"2"`
	// Parent and Child are set for a child job. Parent is the ID of its parent, whose nonce it shares.
	Parent string `json:"parent,omitempty" level:"2"`
	Child  *Child `json:"child,omitempty" level:"2"`

	// Bucket is set once a job with buckets.create or buckets.settings has examined its destination bucket.
	Bucket *Bucket `json:"bucket,omitempty" level:"2"`

	// Watch is set for a submitted job that watches its source, or once did.
	Watch *Watch `json:"watch,omitempty" level:"2"`
	// Owner is set for a follower, whose Parent is the watching job. It is the ID of the job whose
	// changes the follower applies: the watching job or one of its children.
	Owner string `json:"owner,omitempty" level:"2"`
	// ChangeRecords holds the records of the changes that were applied since this pass began, oldest
	// first. The next pass adds them to the Ledger.
	ChangeRecords []Segment `json:"change_records,omitempty" level:"2"`
	// Deletions counts the recent deletions of a watching job, by passes and by its follower.
	Deletions []HourCount `json:"deletions,omitempty" level:"2"`
	// RecentDeletions is the number of earlier deletions that count against this pass's limits.
	RecentDeletions int64 `json:"recent_deletions,omitempty" level:"2"`
	// RecentOwnDeletions is the number of the job's own copies among RecentDeletions.
	RecentOwnDeletions int64 `json:"recent_own_deletions,omitempty" level:"5"`
	// Live is set if the objects in Counts.Changed are left to the job's watch.
	Live bool `json:"live,omitempty" level:"2"`
	// ProtectSince is Cutover.Ready for a pass that started after it, and 0 otherwise.
	ProtectSince int64 `json:"protect_since,omitempty" level:"2"`
	// FollowsSwitch is set if the pass takes the applications' changes at the destination as normal.
	FollowsSwitch bool `json:"follows_switch,omitempty" level:"5"`
	// Derived is set for a job that verifies or repairs another job.
	Derived *Derived `json:"derived,omitempty" level:"2"`
	// RepairedBy is the ID of the repair that has copied all missing and different objects of this verify
	// job's latest run, or "".
	RepairedBy string `json:"repaired_by,omitempty" level:"7"`

	// Generation is the Raft index of the last change that invalidates the job's results: an edit
	// that is not harmless, a replaced directory or a repointed remote. It is 0 if there was none.
	Generation uint64 `json:"generation,omitempty" level:"3"`
	// PassGeneration is the value that Generation had when this pass began.
	PassGeneration uint64 `json:"pass_generation,omitempty" level:"3"`
	// Proof is the result of the last successful pass, or nil. Read it through Verdict.
	Proof *Proof `json:"proof,omitempty" level:"3"`
	// Ends holds the locations that the last pass resolved, or is nil.
	Ends *Ends `json:"ends,omitempty" level:"3"`
	// Guard holds the restrictions on the job's writes, or is nil if there are none.
	Guard *Guard `json:"guard,omitempty" level:"3"`
	// Adopted is the Raft index up to which the job has added findings to its backlog.
	Adopted uint64 `json:"adopted,omitempty" level:"3"`
	// Filled is set only in an assignment; see State.FilledFor.
	Filled []Filling `json:"filled,omitempty" level:"3"`
	// SwitchVersions is set only in an assignment; see State.SwitchVersionsFor.
	SwitchVersions []SwitchVersions `json:"switch_versions,omitempty" level:"6"`
	// Sharing is set only in an assignment; see State.SharingFor.
	Sharing *Sharing `json:"sharing,omitempty" level:"6"`
	// Contender is the cause of the latest Counts.Contested. It is nil if no neighbor explained that.
	Contender *Contender `json:"contender,omitempty" level:"6"`
	// BucketRecords is set only in a request to set up the job's bucket, or to list a parent's buckets; see
	// State.WithBucketRecords and State.WithSwitchRecords.
	BucketRecords []Destination `json:"bucket_records,omitempty" level:"4"`
	// Directory identifies the destination directory, if this pass created it.
	Directory string `json:"directory,omitempty" level:"3"`
	// Followed is the number of objects that the job's follower has copied since this pass began.
	Followed int64 `json:"followed,omitempty" level:"3"`
	// Grown is the number of objects that the follower has added to the baseline of delete.max_share.
	Grown int64 `json:"grown,omitempty" level:"4"`

	// Lost maps each kind of property, such as "tag", to the number of objects whose copy lacks it,
	// whichever pass made the copy. A parent has the sums of its children. The numbers are exact at the
	// end of a pass. At other times, they may include objects that have left the source.
	Lost map[string]int64 `json:"lost,omitempty" level:"3"`
	// FollowedLost is the part of Lost that the job's follower has added since this pass began.
	FollowedLost map[string]int64 `json:"followed_lost,omitempty" level:"3"`
	// PropertiesDue is set from an edit that preserves more properties until a pass with
	// RefreshesProperties succeeds without conflicts.
	PropertiesDue bool `json:"properties_due,omitempty" level:"3"`
	// RefreshesProperties is set if this pass began with PropertiesDue, and so updates unchanged objects.
	RefreshesProperties bool `json:"refreshes_properties,omitempty" level:"3"`

	// Attempt is the latest attempt to finish the job's migration, or nil. See OpenAttempt.
	Attempt *Attempt `json:"attempt,omitempty" level:"4"`
	// InAttempt is set if this pass began during an attempt to finish a migration.
	InAttempt bool `json:"in_attempt,omitempty" level:"4"`
	// AfterAttempt is set if an earlier pass has run since Guard.Attempted.
	AfterAttempt bool `json:"after_attempt,omitempty" level:"4"`
	// NewestFound is the latest AdvanceTask.NewestFound of this pass.
	NewestFound int64 `json:"newest_found,omitempty" level:"4"`
	// Check is the latest check of the job's copies, or nil. See FailedCheck.
	Check *Check `json:"check,omitempty" level:"4"`
	// Users is nil unless the job is the migration of a whole server.
	Users *Users `json:"users,omitempty" level:"4"`

	// Health is nil for a child, a follower and a job from before level 4. Read it through HealthRecord.
	Health *Health `json:"health,omitempty" level:"4"`
	// Journal is nil for a child, a follower and a job from before level 7. Read it through JournalRecord.
	Journal *Journal `json:"journal,omitempty" level:"7"`
}

// Places identifies the directories that a job uses. It is needed for paths, which may resolve
// differently on another machine or at a later time.
type Places struct {
	Pass        uint64          `json:"pass"` // the pass for which the directories were recorded
	Source      json.RawMessage `json:"source,omitempty"`
	Destination json.RawMessage `json:"destination,omitempty"`
	// directory of the key list, if nodes read it from a file
	List json.RawMessage `json:"list,omitempty" level:"2"`
}

// JobLimits holds the parts of a job's spec that Apply and the leader need, so that they do not
// have to decode the spec.
type JobLimits struct {
	// MaxFailures is the number of failed objects above which the job is paused; 0 means 10,000.
	MaxFailures int64 `json:"max_failures,omitempty"`
	// MaxFailuresPercent is the percentage of processed objects that the failures must also exceed;
	// 0 means 1.
	MaxFailuresPercent float64 `json:"max_failures_percent,omitempty"`
	// weekly timetable in ascending order; empty means no limit
	Bandwidth []RateSlot `json:"bandwidth,omitempty"`
	// Requests is the weekly timetable of request limits, in ascending order. Empty means no limit.
	Requests []RateSlot `json:"requests,omitempty" level:"1"`
	// HostConnections and HostRequests are those of LimitsSpec. Only the leader interprets them.
	HostConnections string `json:"host_connections,omitempty" level:"7"`
	HostRequests    string `json:"host_requests,omitempty" level:"7"`
	// AwaitArchived is set if the job restores archived objects and waits for them.
	AwaitArchived bool     `json:"await_archived,omitempty"`
	Schedule      Schedule `json:"schedule,omitzero" level:"1"` // when passes start automatically

	Delete DeleteLimits `json:"delete,omitzero" level:"1"`

	// maximum number of automatic retries; nil means the leader's default
	Retries *int `json:"retries,omitempty" level:"1"`
	// whether the job pauses at the first failure that retrying cannot fix
	StopOnError bool `json:"stop_on_error,omitempty" level:"1"`

	// time window in which the job may run; "" means always
	Window    string    `json:"window,omitempty" level:"1"`
	StopAfter StopAfter `json:"stop_after,omitzero" level:"1"`

	Placement Placement `json:"placement,omitzero" level:"2"`
	Watch     WatchSpec `json:"watch,omitzero" level:"2"`
	// KeysRequired is set if a pass fails when the source lacks a key in the job's list.
	KeysRequired bool `json:"keys_required,omitempty" level:"3"`
	// RequireMatch is Spec.RequireMatch.
	RequireMatch bool `json:"require_match,omitempty" level:"8"`
	// Move is set if the job deletes the source objects whose copies are proven.
	Move bool `json:"move,omitempty" level:"3"`
}

// missedChanges returns the number of objects that kept changing, and that need another pass.
func (j *Job) missedChanges() int64 {
	if j.Live {
		return 0
	}
	return j.Counts.Changed
}

// ArchivedClass is the error class of objects that must be restored from an archive before they can
// be read.
const ArchivedClass = "archived"

// Awaited returns the number of failed objects that are being restored from an archive and will be
// retried.
func (j *Job) Awaited() int64 {
	if !j.Limits.AwaitArchived {
		return 0
	}
	return j.Classes[ArchivedClass]
}

// MaxSegments limits the length of Job.Audit and Job.Failed. When a list grows longer, the leader
// writes a manifest and proposes FoldSegments.
const MaxSegments = 256

// MaxLostRanges is the maximum length of Job.LostRanges.
const MaxLostRanges = 1000

// Counts holds a job's object and byte counts by outcome.
type Counts = tally.Counts

// Segment refers to an immutable file in the spool.
type Segment struct {
	Name     []byte `json:"n"`           // SHA-256 of the content, 32 bytes
	Lines    int64  `json:"l,omitempty"` // number of lines
	Manifest bool   `json:"m,omitempty"` // true for a manifest, whose lines refer to other segments

	// From and To are the key bounds of a list cut, and Keys is a digest of its keys. They allow a
	// task to rebuild the list if the segment is lost. Keys is nil for segments that are not list
	// cuts.
	From []byte `json:"f,omitempty" level:"2"`
	To   []byte `json:"t,omitempty" level:"2"`
	Keys []byte `json:"k,omitempty" level:"2"`

	// First and Last are the lowest and highest key in a segment of records, so that a report can
	// show which range a lost segment covered, and a search can skip the segment. Long keys are
	// truncated and secrets are masked. Empty means unknown.
	First string `json:"a,omitempty" level:"2"`
	Last  string `json:"z,omitempty" level:"2"`
	// Totals counts the records of the segment by kind, as package transfer/record defines, so that a
	// summary need not read them. Empty means unknown.
	Totals string `json:"s,omitempty" level:"4"`
}

// LostRange is the unfinished part of a task that was abandoned, for example after repeated
// failures. It is kept for reports and retries.
type LostRange struct {
	Task   Task   `json:"task"`
	Class  string `json:"class"`
	Reason string `json:"reason"`
}

// Cut holds the totals that a scan found in a key range, which the range's tasks must account for.
// It is stored separately from its job, under the ID of its first task, for as long as it has
// outstanding tasks or lost ranges. List cuts have no Cut, because their tasks read keys from a
// segment and do not list the source.
type Cut struct {
	Objects int64 `json:"o"`
	Bytes   int64 `json:"b"`
	// Digest is the sum mod 2^128 of the objects' hashes, in 16 bytes. A nil value means zero.
	Digest []byte `json:"d,omitempty"`
	From   []byte `json:"f,omitempty"`
	To     []byte `json:"t,omitempty"` // nil means unbounded

	Tasks          int    `json:"n"`            // number of outstanding tasks
	Lost           int    `json:"x,omitempty"`  // number of the cut's tasks that were abandoned
	SettledObjects int64  `json:"so,omitempty"` // objects listed by the cut's finished tasks
	SettledBytes   int64  `json:"sb,omitempty"`
	SettledDigest  []byte `json:"sd,omitempty"`
	Relisted       bool   `json:"r,omitempty"` // whether a relist task has been created
}

// listScheme is the URL prefix of a source that is a list of URLs.
const listScheme = "urllist:"

// NothingReason returns the failure reason for a job for which FoundNothing is true.
func (j *Job) NothingReason() string {
	if j.Counts.Vanished == 1 {
		return "the source does not have the only object that the list names"
	}
	return fmt.Sprintf("the source has none of the %d objects that the list names", j.Counts.Vanished)
}

// rescan retries a pass that found no objects by starting a new scan. An ordinary retry would do
// nothing, because such a pass has no failed keys.
func (s *State) rescan(job *Job) {
	job.Counts, job.Audit, job.ToDelete, job.TasksDone, job.Ended, job.Deleting = Counts{}, nil, nil, 0, 0, 0
	job.Approved, job.DeadLinks, job.GoneDirs = "", nil, nil
	if l := job.Ledger; l != nil {
		job.Ledger = &Ledger{Merged: l.Merged, Unmerged: l.Unmerged, Joined: l.Joined, Repeats: l.Repeats}
	}
	s.addTask(job, &Task{Kind: ScanTask})
}
