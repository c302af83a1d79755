package transfer

import (
	"context"
	"errors"
	"time"

	"github.com/bucketbrigade/brigade/tally"
	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Kind is the type of a task.
type Kind string

// The kinds of tasks.
const (
	Scan   Kind = "scan"
	Range  Kind = "range"
	List   Kind = "list"
	Relist Kind = "relist"
	Parts  Kind = "parts"
)

// Task is one unit of work assigned to a node. The bounds From and To are either "" or a result of
// store.Next.
type Task struct {
	ID      uint64
	Epoch   uint64
	Kind    Kind
	From    string
	To      string // "" means no upper bound
	Segment Segment
	// Line is the first unsettled line of a List task, or the zero-based index of the first part of
	// a Parts task.
	Line    int64
	EndLine int64
	Retry   bool // the keys have already been counted as failed
	Delete  bool // a List task whose lines are the records of destination-only objects to delete
	// Move is set for a List task whose lines are committed records. It deletes the copied and skipped
	// objects among them from the source.
	Move bool
	// Approved lets a deletion task delete although its job only plans deletions.
	Approved bool
	// Spares applies to a deletion task. It is the reason to keep all remaining objects, or "" if
	// they may be deleted.
	Spares   string
	Takeover bool // the task had a previous owner, which may have written to the destination
	Uploads  []Upload
	Parts    *PartsOf // set only for a Parts task
	Changes  *Changes // set only for a List task of changed keys
}

// Upload is a multipart upload as recorded in the replicated state.
type Upload struct {
	Key      string
	Known    []string  // the IDs of other clients' uploads that were open when this upload was planned
	Planned  time.Time // when the upload was planned, by the destination's clock
	ID       string    // "" until the upload has been created
	Version  string    // the source version that is being uploaded
	PartSize int64
	Shares   []Share // ranges of parts assigned to other tasks

	Checkpoint *Checkpoint
}

// Checkpoint refers to the segment that lists the verified parts of an upload.
type Checkpoint struct {
	Segment Segment
	Bytes   int64 // the total size of those parts
}

// PartsOf identifies the upload that a Parts task contributes to.
type PartsOf struct {
	Key      string
	UploadID string
	Version  string // the source version that is being uploaded
	PartSize int64
	Size     int64 // the size of the whole object in bytes

	Checkpoint *Checkpoint
}

// Share is a range of an upload's parts that was handed off to another task. The range is [First,
// End), zero-based.
type Share struct {
	First, End int
	Waits      bool         // no node is currently sending the parts
	Result     *PartsResult // nil until the task has ended
}

// PartsResult is the result of sending a range of parts. Class is set if the parts could not be
// sent.
type PartsResult struct {
	Tags   []byte // the SHA-256 digest of the parts as the store acknowledged them
	CRC64  []byte // the CRC64NVME of the range; empty if it was not computed
	CRC32C []byte
	// CRC64ECMA is the checksum that OSS and similar stores report for multipart objects.
	CRC64ECMA []byte
	Shown     string // the checksum that verified every part; "" for none
	Class     string
	Reason    string

	ChangeTime int64 // the file's ctime before the range was read, in Unix nanoseconds; 0 if unknown
	Identity   int64 // the file's store.Object.Identity
}

// Advance reports the results for the keys in [From, To), or for the lines in [FromLine, ToLine).
type Advance struct {
	From, To         string
	FromLine, ToLine int64
	Done             bool // this is the task's last advance
	Counts           Counts
	Objects, Bytes   int64  // the number and size of the entries in the task's own source listing
	Digest           Digest // the digest of those entries
	Classes          map[string]int64
	Lost             map[string]int64 // the number of objects with each kind of loss
	Failed, Audit    *Segment
	Overflow         []Segment // further audit records: the entries of a history that did not fit in Audit
	ToDelete         *Segment  // records of destination-only objects to delete once the whole pass has finished
	Cuts             []Cut
	Newest           time.Time    // the latest listed time of a confirmed write; zero if none
	Parts            *PartsResult // set by a Parts task, whose Counts contain only BytesMoved
	Unordered        bool         // the destination lists out of order, so writes are confirmed with Stat
}

// Counts holds changes to the object and byte counts, by outcome.
type Counts = tally.Counts

// Cut is one piece of work found by a scan. It is a list of keys if Segment is set, and a key range
// otherwise.
type Cut struct {
	From, To string
	Segment  *Segment
	Objects  int64
	Bytes    int64
	Digest   Digest
}

// Committer commits a task's progress. An error that wraps ErrFenced means that the task now
// belongs to another owner.
type Committer interface {
	// Advance commits a. If yield is true, the task should end now and release its slot.
	Advance(ctx context.Context, a Advance) (yield bool, err error)
	PlanUpload(ctx context.Context, u Upload) error
	OpenUpload(ctx context.Context, u Upload) error
	CloseUpload(ctx context.Context, key string) error
	// Split hands off the end of the task to a new task. For a range or scan, that is the keys in
	// [at, To). For other tasks, it is the lines or parts in [atLine, EndLine). An error that wraps
	// ErrSplitRefused means that nothing changed. After any other error the outcome is unknown.
	Split(ctx context.Context, at string, atLine int64) error
	// Progress reports the work done since the last Advance. Each call replaces the previous
	// totals, and the task subtracts the counts that it advances. Progress is cheap and never
	// blocks, so it can be called on every change.
	Progress(c Counts)
}

// CheckpointCommitter is a Committer that keeps checkpoints of uploads for the task's next owner.
type CheckpointCommitter interface {
	Committer
	// KeepsCheckpoints returns false while the cluster has nodes that support neither checkpoints
	// nor PartsResult.ChangeTime.
	KeepsCheckpoints() bool
	// CheckpointUpload replaces the task's checkpoint of an open upload; nil removes it.
	CheckpointUpload(ctx context.Context, key, id string, c *Checkpoint) error
}

// SharingCommitter is a Committer that can hand off parts of an open upload to other nodes.
type SharingCommitter interface {
	Committer
	// ShareParts hands off the zero-based parts [first, end) of the open upload for key, whose
	// object has size bytes. An error that wraps ErrSplitRefused means that nothing changed. After
	// any other error the outcome is unknown, and the call may be repeated.
	ShareParts(ctx context.Context, key string, size int64, first, end int) error
	// ReclaimParts takes back exactly the parts [first, end), provided that no node is sending
	// them. An error that wraps ErrSplitRefused means that a node is sending them or that the range
	// has been split.
	ReclaimParts(ctx context.Context, key string, size int64, first, end int) error
	// Shares returns the last known state of the ranges of an upload's parts that were handed off,
	// and a channel that is closed at the next update.
	Shares(key, uploadID string) ([]Share, <-chan struct{})
}

// SplitLease is a Lease that can ask its task to hand off work. A task is considered splittable
// only once it has called SplitRequests.
type SplitLease interface {
	Lease
	// SplitRequests returns a channel that delivers one value for each new task requested. The task
	// may hand off fewer.
	SplitRequests() <-chan struct{}
}

// LeftLease is a SplitLease that receives reports on how much work its task could hand off.
type LeftLease interface {
	SplitLease
	// Left reports the approximate number of listing requests that remain. It is cheap, and may be
	// called for each page.
	Left(requests int64)
	// Declined reports that the split requests received so far will produce no more splits.
	Declined()
}

// These errors report a change in a task's assignment rather than a problem with a store.
var (
	ErrFenced  = limit.ErrFenced
	ErrStopped = limit.ErrStopped
	// ErrSplitRefused is returned by a Committer if a split was definitely not committed.
	ErrSplitRefused = errors.New("split rejected")
)

// JobError is an error that prevents every task of the job from continuing, such as a destination
// that is full or denies all writes.
type JobError struct {
	Class store.Class
	Err   error
}

// Error returns the text of the cause.
func (e *JobError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *JobError) Unwrap() error { return e.Err }

// These types are part of a task's contract, and are defined in the packages that also need them.
type (
	// Lease reports whether a task still belongs to this node.
	Lease = limit.Lease
	// MovedLease is a Lease that receives progress reports.
	MovedLease = limit.MovedLease
	// LimitedLease is a Lease whose job may have a bandwidth limit.
	LimitedLease = limit.LimitedLease
	// Tuning holds the size thresholds that select a copy method.
	Tuning = limit.Tuning
	// Spool stores immutable segments.
	Spool = record.Spool
	// Segment names a blob in the spool.
	Segment = record.Segment
	// Digest summarizes the entries of a listing.
	Digest = checksum.Digest
)

// Result describes how one object was copied and verified.
type Result struct {
	Outcome     record.Outcome
	Err         error           // the cause, if Outcome is Failed or Changed
	Moved       int64           // bytes sent to the destination, including failed attempts
	Source      store.Object    // the version that was copied
	Destination store.Object    // the written object, as the store acknowledged it
	Sums        store.Checksums // checksums of the bytes that passed through this node
	// SourceChecked names the checksum that was used to compare the data read with the source, and
	// SentChecked the one that was used to compare the data sent with the destination. Each is ""
	// if there was no such comparison.
	SourceChecked string
	SentChecked   string
	How           string // put, stream, multipart, ranged, reflink or server-side
	Parts         int
	Attempts      int
	// Found is true if a conditional write failed because the destination already had an equal
	// object, so nothing was written.
	Found bool
	// Grew is true if the source was appended to while it was being read. The copy has the length
	// that the source had when it was opened.
	Grew bool
	// Lost lists the properties that should have been preserved but that the destination could not
	// store.
	Lost []store.Loss
	// Saved is the directory that holds the backup of the overwritten object, or "" if there is
	// none.
	Saved string

	resumed bool // the copy was multipart, and so handled any inherited upload for the key
	// etagMismatch is a record.ETagMismatchReason, or "" if no multipart ETag contradicted the data.
	etagMismatch string
	// sourceCtime is the ctime of the source file that was read. It is zero for other sources.
	sourceCtime time.Time
	// sourceIdentity is the store.Object.Identity of the file that sourceCtime describes.
	sourceIdentity int64
}
