package client

import (
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/placement"
)

// The types in this file are defined in other packages. Their aliases and constants let a program
// use every document without importing those. Later releases may add values.

// JobState is the state of a job. Its Ended method reports whether the job has finished.
type JobState = fsm.JobState

// Job states.
const (
	JobPending   = fsm.Pending
	JobRunning   = fsm.Running
	JobPaused    = fsm.Paused
	JobWaiting   = fsm.Waiting // between passes
	JobSucceeded = fsm.Succeeded
	JobFailed    = fsm.Failed
	JobCanceled  = fsm.Canceled
)

// Role determines what a token permits.
type Role = fsm.Role

// Roles. Each includes the permissions of the previous one.
const (
	RoleViewer   = fsm.Viewer
	RoleOperator = fsm.Operator
	RoleAdmin    = fsm.Admin
)

// RoleEvents can only submit events and changes for one job, and can read nothing.
const RoleEvents = fsm.EventSender

// TaskKind is the kind of a task: scan, range, list, relist, parts or finish.
type TaskKind = fsm.TaskKind

// Kinds of tasks.
const (
	TaskScan   = fsm.ScanTask
	TaskRange  = fsm.RangeTask // copies or verifies a key range
	TaskList   = fsm.ListTask  // copies or verifies the keys in a segment
	TaskRelist = fsm.RelistTask
	TaskParts  = fsm.PartsTask // sends some parts of another task's multipart upload
	TaskFinish = fsm.FinishTask
)

// BucketState is the state of one bucket of a job that copies several.
type BucketState = fsm.BucketState

// States of buckets.
const (
	BucketUnselected = fsm.BucketUnselected
	BucketQueued     = fsm.BucketQueued // waiting for its turn, or for the parent to be resumed
	BucketRunning    = fsm.BucketRunning
	BucketSucceeded  = fsm.BucketSucceeded
	BucketFailed     = fsm.BucketFailed
	BucketCanceled   = fsm.BucketCanceled // the parent's pass ended before the child's
	BucketVanished   = fsm.BucketVanished // listed by the previous pass, but not by this one
)

// Values of BucketSetting.Outcome.
const (
	OutcomeCopied          = fsm.OutcomeCopied
	OutcomeAdapted         = fsm.OutcomeAdapted
	OutcomeNotCopied       = fsm.OutcomeNotCopied
	OutcomePending         = fsm.OutcomePending // to be applied after the last pass
	OutcomeOnlyDestination = fsm.OutcomeOnlyDestination
	OutcomeSame            = fsm.OutcomeSame
	OutcomeDiffers         = fsm.OutcomeDiffers     // fails the job
	OutcomeUnreadable      = fsm.OutcomeUnreadable  // fails the job
	OutcomeNotCompared     = fsm.OutcomeNotCompared // a store lacks the setting, or applies it to every bucket
)

// Condition summarizes the health of a job.
type Condition = fsm.Condition

// Conditions.
const (
	ConditionOK      = fsm.ConditionOK
	ConditionFailing = fsm.ConditionFailing // its passes end in failure
	ConditionStalled = fsm.ConditionStalled // its tasks make no progress
	ConditionBlocked = fsm.ConditionBlocked // it needs a store, a node or an operator
	ConditionOverdue = fsm.ConditionOverdue // a pass or a change is late
)

// CauseCode identifies the cause of a job's condition, or of its wait.
type CauseCode = fsm.CauseCode

// Causes.
const (
	CauseFailed      = fsm.CauseFailed      // a pass has failed
	CausePaused      = fsm.CausePaused      // the job has paused itself
	CauseOutage      = fsm.CauseOutage      // a store does not respond
	CauseNoNodes     = fsm.CauseNoNodes     // no node accepts work
	CausePlacement   = fsm.CausePlacement   // no node is eligible, or the job's paths are ambiguous
	CauseNodeDown    = fsm.CauseNodeDown    // the node with the job's directories is unavailable
	CausePreflight   = fsm.CausePreflight   // nodes have not finished opening the stores
	CauseCannotOpen  = fsm.CauseCannotOpen  // no node could open the stores
	CauseBucketSetup = fsm.CauseBucketSetup // the destination bucket is being set up
	CauseFeed        = fsm.CauseFeed        // the subscription to events does not work
	CauseLateWriter  = fsm.CauseLateWriter  // a revoked task has not stopped yet
	CauseLostSegment = fsm.CauseLostSegment // a list of keys may be on a node that is down
	CauseFileCall    = fsm.CauseFileCall    // a call to a file system does not return
	CauseNoResponse  = fsm.CauseNoResponse  // requests in flight get no response
	CauseObjectsFail = fsm.CauseObjectsFail // all recent objects have failed
	CauseResending   = fsm.CauseResending   // data is transferred, but none of it is new
	CauseBackoff     = fsm.CauseBackoff     // failed tasks wait for their next attempt
	CauseCutoverStep = fsm.CauseCutoverStep
	CauseUnknown     = fsm.CauseUnknown
	CauseWindow      = fsm.CauseWindow    // the job's time window is closed
	CauseMaxJobs     = fsm.CauseMaxJobs   // the cluster runs as many jobs as it may
	CauseBusy        = fsm.CauseBusy      // other jobs are using the task slots
	CauseRateLimit   = fsm.CauseRateLimit // a rate limit leaves nothing for the job
	CauseArchive     = fsm.CauseArchive   // archived objects are being restored
	CauseChanges     = fsm.CauseChanges   // changes at the source have yet to be applied
	CauseApproval    = fsm.CauseApproval  // a local command is asking its user
	CauseLongPass    = fsm.CauseLongPass  // the pass takes much longer than the previous one
)

// DoubtCode identifies a reason or note of a Verdict, or an Obstacle.
type DoubtCode = fsm.Doubt

// Codes of reasons and notes. Some are also codes of obstacles.
const (
	DoubtCanceled        = fsm.DoubtCanceled
	DoubtPaused          = fsm.DoubtPaused
	DoubtDifferences     = fsm.DoubtDifferences // a verify job found differences
	DoubtFailed          = fsm.DoubtFailed      // the last pass failed
	DoubtUnfinished      = fsm.DoubtUnfinished  // a pass has yet to finish
	DoubtOutdated        = fsm.DoubtOutdated    // the proof belongs to an earlier generation
	DoubtDeadLinks       = fsm.DoubtDeadLinks
	DoubtRetryMissed     = fsm.DoubtRetryMissed
	DoubtNothingCompared = fsm.DoubtNothingCompared
	DoubtNoDestination   = fsm.DoubtNoDestination
	DoubtNoEvents        = fsm.DoubtNoEvents     // changes at the source would go unnoticed
	DoubtGap             = fsm.DoubtGap          // changes may have been missed
	DoubtStuck           = fsm.DoubtStuck        // changes keep failing, or deletions are held
	DoubtPending         = fsm.DoubtPending      // known changes have not been applied
	DoubtConflicts       = fsm.DoubtConflicts    // a cutover protects objects that differ
	DoubtKeptByOption    = fsm.DoubtKeptByOption // update or compare: missing kept objects that differ
	DoubtNotCompared     = fsm.DoubtNotCompared  // compare: missing skipped objects that may differ
	DoubtUnmoved         = fsm.DoubtUnmoved      // a move has not moved all copied objects
	DoubtKeptByPatterns  = fsm.DoubtKeptByPatterns
	DoubtMoving          = fsm.DoubtMoving
	DoubtContested       = fsm.DoubtContested
	DoubtTooNew          = fsm.DoubtTooNew
	DoubtUndeleted       = fsm.DoubtUndeleted
	DoubtUndecided       = fsm.DoubtUndecided
	DoubtUnchecked       = fsm.DoubtUnchecked   // the check has yet to pass, or the users to be installed
	DoubtCheckFailed     = fsm.DoubtCheckFailed // the check could not compare all objects
	DoubtUsers           = fsm.DoubtUsers
	DoubtRevives         = fsm.DoubtRevives
	DoubtNoObjects       = fsm.DoubtNoObjects
	DoubtLostACLs        = fsm.DoubtLostACLs
	DoubtNothingSelected = fsm.DoubtNothingSelected
	DoubtNoLeader        = fsm.DoubtNoLeader
	DoubtETagMismatches  = fsm.DoubtETagMismatches
	DoubtDeniedRead      = fsm.DoubtDeniedRead
	DoubtDeniedList      = fsm.DoubtDeniedList
	DoubtExcludedCopies  = fsm.DoubtExcludedCopies
	DoubtLossy           = fsm.DoubtLossy // copies lack some metadata
	DoubtLateCopies      = fsm.DoubtLateCopies
	DoubtSelection       = fsm.DoubtSelection   // the job selects only part of its source
	DoubtPointInTime     = fsm.DoubtPointInTime // the job copies an earlier state of its source
	DoubtEmptyDirs       = fsm.DoubtEmptyDirs   // empty directories were not copied
	DoubtExtra           = fsm.DoubtExtra       // objects remain that only the destination has
)

// Codes that only obstacles have.
const (
	DoubtDenied  DoubtCode = "denied"  // a store denies a request that the last pass needs
	DoubtEmptied DoubtCode = "emptied" // deletions wait because their source has no objects left
	DoubtErased  DoubtCode = "erased"  // keys have failed because versions were erased at the source
)

// Labels maps the keys of a node's labels to their values.
type Labels = placement.Labels

// Member is a node as a job's placement rule sees it: its ID, name and labels.
type Member = placement.Node
