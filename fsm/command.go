package fsm

import "encoding/json"

// Command is a single change to the state. In the Raft log it is encoded as a FormatVersion byte, a
// Type byte and the command's JSON.
type Command interface{ Type() Type }

// FormatVersion is the first byte of every encoded command and snapshot.
const FormatVersion = 1

// Maximum encoded sizes in bytes: MaxEntry for a log entry, MaxAdvance for an AdvanceTask, and
// MaxScanAdvance for an AdvanceTask that carries cuts or the names of directories.
const (
	MaxEntry       = 64 << 10
	MaxAdvance     = 4 << 10
	MaxScanAdvance = 32 << 10
)

// MaxPackedEntry replaces MaxEntry for a command whose spec has FilterSpec.Packed.
const MaxPackedEntry = 448 << 10

// Batch applies several commands in order. Its result is a []Result with one element per command.
type Batch struct{ Commands []Command }

// SubmitJob creates a job. Submitting the same ID and nonce again succeeds, so that the command can
// be resent when its outcome is unknown.
type SubmitJob struct {
	ID       string    `json:"id"`
	Nonce    []byte    `json:"nonce"`
	Kind     string    `json:"type"` // copy, verify or list
	Spec     []byte    `json:"spec"` // a Spec encoded as JSON
	Limits   JobLimits `json:"limits"`
	Priority int       `json:"priority,omitempty"`
	At       int64     `json:"at"`
	// Doubted is the start time, by the source's clock, of an earlier pass that may have written
	// objects without verifying them. It is set only if this job replaces the job that ran that
	// pass.
	Doubted int64 `json:"doubted,omitempty" level:"1"`

	Origin *Origin `json:"origin,omitempty" level:"2"`
	// Derived is set for a job that verifies or repairs another job.
	Derived *Derived `json:"derived,omitempty" level:"2"`
}

// StartPass starts the next pass of a job that is pending, waiting, succeeded or failed. It resets
// the job's counts and creates one scan task for the whole source. Pass must be the job's current
// pass plus one.
type StartPass struct {
	Job       string `json:"job"`
	Nonce     []byte `json:"nonce"`
	Pass      uint64 `json:"pass"`
	At        int64  `json:"at"`
	Clock     int64  `json:"clock"` // the same moment as At, by the source's clock
	SkewNanos int64  `json:"skew_nanos,omitempty"`

	LeftBehind []string `json:"left_behind,omitempty" level:"2"` // see Job.LeftBehind

	// Buckets is required for a parent job, whose pass has children instead of a scan.
	Buckets *StartBuckets `json:"buckets,omitempty" level:"2"`
	// Ends holds the locations that the job resolves to now. If it is nil, they have not changed.
	Ends *Ends `json:"ends,omitempty" level:"3"`
	// Survey holds the facts of the buckets. If it is nil, the pass keeps those of the previous one.
	Survey *Survey `json:"survey,omitempty" level:"3"`
}

// FinishPass ends a pass that has no outstanding tasks. The pass fails if any object or range
// failed, and succeeds otherwise.
//
// RetryAt is when the leader plans to retry the failures, and NextAt is when it plans to start the
// next pass; 0 means never. Settled reports that the passes have converged, which ends an
// until_settled schedule.
type FinishPass struct {
	Job     string `json:"job"`
	Nonce   []byte `json:"nonce"`
	Pass    uint64 `json:"pass"`
	RetryAt int64  `json:"retry_at,omitempty"`
	NextAt  int64  `json:"next_at,omitempty" level:"1"`
	Settled bool   `json:"settled,omitempty" level:"1"`
	At      int64  `json:"at"`
}

// PauseJob pauses a running job, or prevents a pending or scheduled job from starting its next
// pass. The job's tasks are released and keep their progress.
type PauseJob struct {
	Job    string `json:"job"`
	Nonce  []byte `json:"nonce"`
	Reason string `json:"reason,omitempty"`
	Class  string `json:"class,omitempty"`
	At     int64  `json:"at"`
	// Diagnosis holds the facts of Reason, and may be nil.
	Diagnosis *Diagnosis `json:"diagnosis,omitempty" level:"5"`
}

// ContinueJob resumes a paused job. The job returns to running, to pending if it has not started a
// pass yet, or to the state it had between passes.
type ContinueJob struct {
	Job   string `json:"job"`
	Nonce []byte `json:"nonce"`
	At    int64  `json:"at"`

	// Window is set if the job's time window has opened. The command then resumes the job only if
	// it was waiting for that window.
	Window bool `json:"window,omitempty" level:"1"`
	// Renew restarts the stop_after counters, even if they did not cause the pause.
	Renew bool `json:"renew,omitempty" level:"1"`
}

// CancelJob ends a job permanently and drops its tasks.
type CancelJob struct {
	Job    string `json:"job"`
	Nonce  []byte `json:"nonce"`
	Reason string `json:"reason,omitempty"`
	At     int64  `json:"at"`
}

// RemoveJob deletes a job that is not running from the state.
type RemoveJob struct {
	Job   string `json:"job"`
	Nonce []byte `json:"nonce"`
	// Automatic is set if no operator asked for the removal. Other jobs then still may not delete
	// the job's objects.
	Automatic bool `json:"automatic,omitempty" level:"3"`
}

// RetryJob resumes the pass of a failed job, by creating tasks for its failed keys and abandoned
// ranges. The timestamp At distinguishes a resent command from a new retry. Auto marks an automatic
// retry by the leader, which FinishPass must have planned. A manual retry resets the count of
// automatic retries. From level 3, it plans a new pass instead if State.ListingsDisagree.
type RetryJob struct {
	Job   string `json:"job"`
	Nonce []byte `json:"nonce"`
	Auto  bool   `json:"auto,omitempty"`
	At    int64  `json:"at"`

	// Approves is a Job.DeletionReview. If it is set, the pass may also have succeeded, and it
	// resumes to carry out those deletions.
	Approves string `json:"approves,omitempty" level:"2"`
	// Child is the ID of the child whose deletions are approved, if the job is a parent.
	Child string `json:"child,omitempty" level:"2"`
}

// RedoJob restarts a finished, paused or canceled job from scratch. The job keeps its ID and nonce,
// but becomes a new incarnation with no passes, counts or tasks. If Paused is set, it does not
// start until it is resumed. The timestamp At distinguishes a resent command from a new restart.
type RedoJob struct {
	Job    string `json:"job"`
	Nonce  []byte `json:"nonce"`
	Paused bool   `json:"paused,omitempty"`
	At     int64  `json:"at"`
}

// EditScope classifies an edit by the job keys that it changes, which determines when the edit is
// allowed.
type EditScope string

// The edit scopes. Each includes the ones before it.
const (
	// EditLive covers limits and credentials, and is always allowed.
	EditLive   EditScope = "live"
	EditRest   EditScope = "rest"   // other options; allowed unless the job is running
	EditPlaces EditScope = "places" // source, destination and type; allowed only before the first pass
)

// EditJob replaces a job's spec. It returns ErrOutdated unless the edit is based on the job's
// current spec. Resending an edit that was already applied succeeds.
type EditJob struct {
	Job    string    `json:"job"`
	Nonce  []byte    `json:"nonce"`
	Base   []byte    `json:"base"` // SHA-256 of the spec that the edit is based on
	Spec   []byte    `json:"spec"` // the new Spec, encoded as JSON
	Kind   string    `json:"type"` // copy, verify or list
	Limits JobLimits `json:"limits"`
	Scope  EditScope `json:"scope"`
	Renews bool      `json:"renews,omitempty"` // whether the edit replaces credentials
	At     int64     `json:"at"`

	Priority int `json:"priority,omitempty"`

	// Origin replaces the job's origin, unless it is nil.
	Origin *Origin `json:"origin,omitempty" level:"2"`
	// NewList is set if the edit changes the location of the job's key list, which invalidates
	// Places.List.
	NewList bool `json:"new_list,omitempty" level:"2"`
	// Harmless is set if the edit cannot change the result of a pass. Any other edit starts a new
	// generation.
	Harmless bool `json:"harmless,omitempty" level:"3"`
}

// FixPlaces records the directories that a job's source and destination resolve to, for a pass that
// is running or about to start. The values are JSON produced by the scheduler, and are opaque to
// this package. Once they are recorded for a running pass, they cannot change.
type FixPlaces struct {
	Job         string          `json:"job"`
	Nonce       []byte          `json:"nonce"`
	Pass        uint64          `json:"pass"`
	Source      json.RawMessage `json:"source,omitempty"`
	Destination json.RawMessage `json:"destination,omitempty"`
	List        json.RawMessage `json:"list,omitempty" level:"2"`
	// Moved is set if the source or destination is a different directory than in the previous pass,
	// so that the times of that pass cannot be relied on.
	Moved bool `json:"moved,omitempty" level:"1"`
	// Node is the node that reported the directories. If it is set, they are also kept in the job's origin.
	Node string `json:"node,omitempty" level:"2"`
}

// SetSettings changes cluster settings. An empty value resets a setting to its default.
type SetSettings struct {
	Settings map[string]string `json:"settings"`
}

// SetNode starts or stops draining a node. A draining node receives no new tasks.
type SetNode struct {
	Node     string `json:"node"`
	Draining bool   `json:"draining,omitempty"`
}

// SetClusterID sets the cluster's ID, which cannot be changed by a later command.
type SetClusterID struct {
	ID string `json:"id"` // 32 hex digits
}

// PutToken creates an API token. Only the hash of its secret is stored. Creating an identical token
// again succeeds.
type PutToken struct {
	ID       string `json:"id"` // 16 hex digits
	Name     string `json:"name"`
	Role     Role   `json:"role"`
	Hash     []byte `json:"hash"`               // SHA-256 of the secret
	Lifetime int64  `json:"lifetime,omitempty"` // nanoseconds after At; 0 means no expiry
	At       int64  `json:"at"`
	Job      string `json:"job,omitempty" level:"2"` // set exactly for the role EventSender
	Nonce    []byte `json:"nonce,omitempty" level:"2"`
}

// RemoveToken revokes an API token by deleting it from the state.
type RemoveToken struct {
	ID string `json:"id"`
}

// Recorded applies a command and, unless the command is rejected, atomically adds an event to the
// history. If Command is nil, only the event is added. The state machine assigns the event's
// number. A second event with the same request, verb and target has no effect.
//
// In the log, it is encoded as a format byte, a Type byte, the length of the event, the event as
// JSON, and the encoded command.
type Recorded struct {
	Event   Event
	Command Command
}

// Once wraps a Recorded command with an idempotency key. If the key was already used within
// OnceAge, measured by event times, the command is not applied. The result is then ErrDone for the
// same request and ErrKeyUsed for a different one.
//
// In the log, it is encoded as a format byte, a Type byte, the length of its fields, those fields
// as JSON, and the encoded Recorded.
type Once struct {
	Key      []byte   `json:"key"`              // SHA-256 of the idempotency key
	Request  []byte   `json:"request"`          // SHA-256 of the request
	Answer   []byte   `json:"answer,omitempty"` // encrypted response data, at most MaxAnswer bytes
	Recorded Recorded `json:"-"`
}

// AssignTasks grants tasks to nodes. The Raft index of this command becomes the epoch of each
// lease.
type AssignTasks struct {
	Grants []Grant `json:"grants"`
}

// Grant assigns one task to one node.
type Grant struct {
	Task uint64 `json:"t"`
	Node string `json:"n"`
}

// ReleaseTasks returns leased tasks to the pending state, for example because a lease expired, a
// node shut down or a worker gave a task back.
type ReleaseTasks struct {
	Tasks []TaskEpoch `json:"tasks"`
	// Ahead may be set if the command has a single task, which its holder has stopped.
	Ahead *Ahead `json:"ahead,omitempty" level:"7"`
}

// TaskEpoch identifies one lease of a task.
type TaskEpoch struct {
	Task  uint64 `json:"t"`
	Epoch uint64 `json:"e"`
}

// AdvanceTask settles the keys in [From, To), or the lines in [FromLine, ToLine), exactly once. It
// is the only command that adds to a pass's counts. Only scans count Listed, relist tasks count
// nothing, and only retry tasks may report negative counts.
//
// A resent command is recognized and succeeds without being counted again. The exception is one
// with Done set, which returns ErrNoTask because the task no longer exists.
type AdvanceTask struct {
	Task  uint64 `json:"t"`
	Epoch uint64 `json:"e"`
	From  []byte `json:"f,omitempty"`
	// To is the exclusive upper bound of the settled keys. If Done is set, it is the task's own
	// upper bound, which may be nil.
	To       []byte `json:"o,omitempty"`
	FromLine int64  `json:"fl,omitempty"`
	ToLine   int64  `json:"tl,omitempty"`
	Done     bool   `json:"d,omitempty"` // whether the task is finished
	Counts   Counts `json:"c"`
	Objects  int64  `json:"n,omitempty"` // source objects that the task listed in [From, To)
	Bytes    int64  `json:"b,omitempty"`
	Digest   []byte `json:"g,omitempty"` // digest of the listed source objects
	// Lost counts the objects that lack a property of their source, by the kind of property.
	Lost map[string]int64 `json:"lo,omitempty" level:"3"`
	// Replaced is like Lost, for the losses that the ledger had for the same objects.
	Replaced map[string]int64 `json:"lr,omitempty" level:"4"`
	Unread   bool             `json:"ur,omitempty" level:"4"` // see Ledger.Unread
	// Classes counts failed objects by error class. A retry task reports negative values to cancel
	// the failures that it has retried.
	Classes map[string]int64 `json:"k,omitempty"`
	Failed  *Segment         `json:"x,omitempty"`
	Audit   *Segment         `json:"a,omitempty"`
	Cuts    []NewCut         `json:"u,omitempty"` // cuts that a scan made in [From, To)
	// DeadLinks is added to Job.DeadLinks.
	DeadLinks *Segment     `json:"dead,omitempty" level:"7"`
	Parts     *PartsResult `json:"p,omitempty"` // set only by a parts task
	// Newest is the latest modification time, as listed by the destination, of the objects that
	// were written and verified in [From, To).
	Newest int64 `json:"w,omitempty" level:"1"`
	// NewestFound is the latest time at which the destination stored an object in [From, To) that was
	// skipped. It is 0 unless the job has MigrationSpec.KeepNewer.
	NewestFound int64 `json:"nf,omitempty" level:"4"`
	// ToDelete lists the objects in [From, To) that exist only at the destination and should be
	// deleted.
	ToDelete *Segment `json:"y,omitempty" level:"1"`
	// Folders holds the records in Audit of the folder markers that a move has found in a bucket.
	Folders *Segment `json:"fo,omitempty" level:"4"`
	// Unanswered lists the keys for which a write of a move may still take effect.
	Unanswered *Segment `json:"un,omitempty" level:"4"`
	// Deferred holds the lines in [FromLine, ToLine) that a list task has left to a new task, because their
	// hosts are slow. They are not counted.
	Deferred *Segment `json:"df,omitempty" level:"7"`
	// Notes replaces Job.FinishNotes.
	Notes *Segment `json:"no,omitempty" level:"6"`
	// Unordered is set if the writes were confirmed one by one, because the destination lists out of
	// order.
	Unordered bool `json:"uo,omitempty" level:"2"`
	// Snapshots is the name of a snapshot directory whose files a first pass copies.
	Snapshots string `json:"sn,omitempty" level:"6"`
	// ExcludedCopies holds the directories that a scan adds to Job.ExcludedCopies.
	ExcludedCopies []ExcludedCopies `json:"xd,omitempty" level:"7"`
	// SourceDirs, unless it is nil, replaces Job.SourceDirs. GoneDirs is added to Job.GoneDirs.
	SourceDirs *SourceDirs `json:"sd,omitempty" level:"8"`
	GoneDirs   []string    `json:"gd,omitempty" level:"8"`
	// Directory identifies the destination directory, if it did not exist when the pass began.
	Directory string `json:"dir,omitempty" level:"3"`
	At        int64  `json:"at,omitempty"`
}

// NewCut is a unit of work found by a scan. It is either a list of keys in Segment or, if Segment
// is nil, a key range.
type NewCut struct {
	From    []byte   `json:"f,omitempty"`
	To      []byte   `json:"t,omitempty"` // nil means unbounded
	Segment *Segment `json:"s,omitempty"`
	Objects int64    `json:"o"`
	Bytes   int64    `json:"b"`
	Digest  []byte   `json:"d,omitempty"` // set only for a key range
}

// FailTask reports a failed attempt at a task. The task becomes pending and can be assigned again
// after NotBefore. If GiveUp is set, the task is abandoned instead, and its unfinished part is
// recorded as a LostRange. If Pause is set, the job is also paused, for example because the
// destination is full or not writable.
type FailTask struct {
	Task      uint64 `json:"t"`
	Epoch     uint64 `json:"e"`
	Class     string `json:"c"`
	Reason    string `json:"r"`
	NotBefore int64  `json:"nb,omitempty"`
	GiveUp    bool   `json:"g,omitempty"`
	Pause     bool   `json:"p,omitempty"`
	At        int64  `json:"at"`
}

// SplitTask moves the upper part of a task into a new task. A range or scan task is split at the
// key At, a list task at the line AtLine, and a parts task at the part AtLine. Repeating the same
// split succeeds.
type SplitTask struct {
	Task   uint64 `json:"t"`
	Epoch  uint64 `json:"e"`
	At     []byte `json:"at,omitempty"`
	AtLine int64  `json:"al,omitempty"`
}

// PlanUpload is committed before a multipart upload is created. It records which uploads already
// exist for the key. A key can have only one plan at a time, so an earlier upload must be closed
// first.
type PlanUpload struct {
	Task    uint64   `json:"t"`
	Epoch   uint64   `json:"e"`
	Key     []byte   `json:"k"`
	Known   []string `json:"o,omitempty"`
	Planned int64    `json:"at"`
}

// OpenUpload records the ID of a multipart upload. It is committed before the first part is sent.
type OpenUpload struct {
	Task    uint64 `json:"t"`
	Epoch   uint64 `json:"e"`
	Key     []byte `json:"k"`
	ID      string `json:"id"`
	Version string `json:"v,omitempty"`
	Part    int64  `json:"p"`
}

// CheckpointUpload replaces a task's checkpoint for an open upload that the task owns or sends
// parts for. A nil Checkpoint removes it.
type CheckpointUpload struct {
	Task       uint64      `json:"t,omitempty" level:"1"`
	Epoch      uint64      `json:"e,omitempty" level:"1"`
	Key        []byte      `json:"k,omitempty" level:"1"`
	ID         string      `json:"id,omitempty" level:"1"`
	Checkpoint *Checkpoint `json:"c,omitempty" level:"1"`
}

// CloseUpload removes a multipart upload from the state after it has been completed or aborted.
type CloseUpload struct {
	Task  uint64 `json:"t"`
	Epoch uint64 `json:"e"`
	Key   []byte `json:"k"`
}

// ShareParts delegates the parts [First, End) of an open multipart upload, numbered from 0, to a
// new task. If Back is set, it takes exactly those parts back instead, or returns ErrNotPending if
// their task is leased. Repeating either operation succeeds.
type ShareParts struct {
	Task  uint64 `json:"t"`
	Epoch uint64 `json:"e"`
	Key   []byte `json:"k"`
	First int64  `json:"f"`
	End   int64  `json:"n"`
	Size  int64  `json:"z"` // size of the object in bytes
	Back  bool   `json:"b,omitempty"`
}

// FoldSegments compacts one of a job's segment lists by replacing its first Count segments with a
// manifest, which is a segment that lists other segments. The list is Job.Audit unless a field
// selects another.
type FoldSegments struct {
	Job      string `json:"job"`
	Nonce    []byte `json:"nonce"`
	Failed   bool   `json:"failed,omitempty"`           // selects Job.Failed
	ToDelete bool   `json:"doomed,omitempty" level:"1"` // selects Job.ToDelete
	Moved    bool   `json:"moved,omitempty" level:"4"`  // selects Job.Moved
	// Sightings selects Job.Sightings.
	Sightings bool `json:"sightings,omitempty" level:"5"`
	// DeadLinks selects Job.DeadLinks.
	DeadLinks bool `json:"dead_links,omitempty" level:"7"`
	// First is the name of the first segment to replace. It guards against applying the command to
	// a list that has changed.
	First    []byte  `json:"first"`
	Count    int     `json:"count"`
	Manifest Segment `json:"manifest"`
}

// SetJobLimits replaces a job's limits, and is allowed in any job state. Spec is the job's spec
// with the new limits.
type SetJobLimits struct {
	Job    string    `json:"job"`
	Nonce  []byte    `json:"nonce"`
	Spec   []byte    `json:"spec"`
	Limits JobLimits `json:"limits"`
}

// Result is the outcome of applying one command.
type Result struct {
	Err   error  // nil or one of the sentinel errors; the same on every node
	Index uint64 // Raft index of the entry, which is the epoch for an AssignTasks
}
