package worker

import (
	"context"
	"errors"
	"log/slog"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/internal/leaf/placement"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// Runner runs a single task. It is implemented by *transfer.Engine.
type Runner interface {
	Run(ctx context.Context, job *transfer.Job, task transfer.Task, lease transfer.Lease, committer transfer.Committer) error
}

// Open opens a job's source and destination, and verifies that this node can work on the job.
//
// In the Preflight, it sets only the clock offsets and directory identities. The other fields are
// derived from the error, which may have a method Side() string to say which store failed.
// Pass-specific values, such as the start time and clock skew, are set in the job later.
type Open func(ctx context.Context, job *fsm.Job) (*transfer.Job, protocol.Preflight, error)

// Renew applies a job's current spec to the already open job. The parameter before is the spec that
// was in effect until now. The change applies to all requests that start afterwards. An error means
// that the job must be reopened. Renew must return quickly, and is never called concurrently for
// the same job.
type Renew func(before []byte, job *fsm.Job, opened *transfer.Job) error

// Blame classifies a task's error by whether the task or the node caused it.
type Blame int

// If the node caused the error, the task is given back, and the attempt does not count as a
// failure.
const (
	BlameTask Blame = iota // the task's attempt failed
	BlameNode              // the node is unable to do any work
	BlameJob               // the node cannot work on this job now; the leader checks again later
)

// Config holds the dependencies and options of a Worker. Name, Labels, Clock, TimeScale, Renew,
// ListBuckets, SetUpBucket, Watch, Ledger, ListingNode, Memory and Unable are optional.
type Config struct {
	Node   string // this node's ID
	Runner Runner
	Leader protocol.Syncer
	Open   Open
	// Renew applies a changed spec to an open job. If it is nil, the job is reopened for new tasks
	// instead.
	Renew Renew
	// ListBuckets returns the buckets for the next pass of a parent job. If it is nil, the node cannot
	// start such a pass.
	ListBuckets func(ctx context.Context, job *fsm.Job) (protocol.BucketListing, error)
	// SetUpBucket does the work that a job's destination bucket is waiting for, and commits
	// fsm.StageReady or fsm.StageClosed. If it is nil, the node cannot do that work.
	SetUpBucket func(ctx context.Context, job *fsm.Job, commit protocol.CommitBucket) error
	// Watch subscribes to the changes at a job's source, and blocks until ctx is canceled or the
	// subscription fails. If it is nil, the node reports that the source has no events.
	Watch func(ctx context.Context, job *fsm.Job, sink change.Sink) error
	// Ledger returns the ledger for the job in an assignment, or nil.
	Ledger func(job *fsm.Job) transfer.LedgerReader
	// ListingNode connects to the node that reported a job's source directory. If it is nil, this node
	// trusts its own mount.
	ListingNode func(job *fsm.Job, node string, source *mount.Identity) transfer.ListingNode

	Spool transfer.Spool
	Slots int // maximum number of concurrent tasks
	// Memory returns the node's current memory budget in bytes. If it is nil, any number of jobs may run.
	Memory func() int64
	// Unable reports whether a task's error was caused by the node. If it is nil, all errors are
	// blamed on the task.
	Unable func(err error) Blame
	Clock  protocol.Clock
	// TimeScale scales the lease and poll times. It must equal that of the leader.
	TimeScale protocol.TimeScale
	Logger    *slog.Logger
	// Name and Labels, together with Node, determine which jobs the node is eligible for.
	Name   string
	Labels placement.Labels
	// Temporary is set if the node may vanish at any moment, together with its disks.
	Temporary bool
}

// catchPanics wraps Open and Renew so that a panic fails only the current task.
func (c *Config) catchPanics() {
	open, renew, log := c.Open, c.Renew, c.Logger
	c.Open = func(ctx context.Context, job *fsm.Job) (opened *transfer.Job, p protocol.Preflight, err error) {
		err = catchPanic(log, job.ID, 0, func() (err error) {
			opened, p, err = open(ctx, job)
			return err
		})
		return opened, p, err
	}
	if renew == nil {
		return
	}
	c.Renew = func(before []byte, job *fsm.Job, opened *transfer.Job) error {
		return catchPanic(log, job.ID, 0, func() error { return renew(before, job, opened) })
	}
}

// catchPanic calls f. If f panics, it logs the stack and returns the panic as an error. task is 0
// while the job is being opened.
func catchPanic(log *slog.Logger, job string, task uint64, f func() error) error {
	err := store.CatchPanic(f)
	if p, ok := errors.AsType[*store.Panic](err); ok {
		log.Error("task failed with a panic; please report this bug", "job", job, "task", task, "panic", p.Error(), "stack", string(p.Stack))
	}
	return err
}
