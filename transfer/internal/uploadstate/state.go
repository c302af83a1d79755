// Package uploadstate defines the replicated state of multipart uploads, and the interfaces through which
// a copy commits it. It is the contract between a copy and the task that runs it.
package uploadstate

import (
	"context"
	"errors"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
)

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
	Segment record.Segment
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

// Recorder commits the state of a task's uploads, so that its next owner can resume or abort them.
type Recorder interface {
	PlanUpload(ctx context.Context, u Upload) error
	OpenUpload(ctx context.Context, u Upload) error
	CloseUpload(ctx context.Context, key string) error
}

// Checkpointer is a Recorder that keeps checkpoints of uploads for the task's next owner.
type Checkpointer interface {
	// CheckpointUpload replaces the task's checkpoint of an open upload; nil removes it.
	CheckpointUpload(ctx context.Context, key, id string, c *Checkpoint) error
}

// Sharer hands off parts of an open upload to other nodes.
type Sharer interface {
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

// ErrSplitRefused means that a hand-off was definitely not committed.
var ErrSplitRefused = errors.New("split rejected")
