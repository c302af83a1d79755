package job

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/internal/job/ledger"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
)

// Service gives a worker access to the stores of the jobs in the state. Nodes and local commands both
// use it, and differ only in their Host.
type Service struct {
	Env         *Env
	Host        Host
	Spool       transfer.Spool
	Concurrency int // requests in flight per store
}

// Host is the process that a job runs in: a node, or a local command.
type Host interface {
	// Unseal returns a job's sides with their credentials, and its spec with its secret URLs.
	Unseal(*fsm.Job) (Sides, fsm.Spec, error)
	// Adopt is called with each job that has been opened, and may change it. An error closes it again.
	Adopt(context.Context, *fsm.Job, *Opened) error
}

// Opened is a job whose stores are open.
type Opened struct {
	Spec      fsm.Spec
	Sides     Sides
	Work      *transfer.Job
	Preflight protocol.Preflight
}

// Open opens a job's source and destination, and verifies that this machine can use them.
func (s *Service) Open(ctx context.Context, j *fsm.Job) (*transfer.Job, protocol.Preflight, error) {
	sides, spec, err := s.Host.Unseal(j)
	if err != nil {
		return nil, protocol.Preflight{}, err
	}
	env := s.Env.ForJob(j.ID)
	env.excludesOnlyNames = !j.ExcludesContents
	o := &Opened{Spec: spec, Sides: sides.forJob(j, spec)}
	o.Sides.Source.needs.moved = IsMovingObject(j)
	o.Sides.Source.needs.features = spec.Type == fsm.TypeCopy && spec.At == 0
	stores, err := env.OpenSides(ctx, o.Sides, hex.EncodeToString(j.Nonce), s.Concurrency)
	if err != nil {
		return nil, protocol.Preflight{}, err
	}
	o.Work, err = env.TransferJob(ctx, stores, o.Sides, spec, s.Spool)
	if err == nil {
		if env.excludesOnlyNames {
			o.Work.Filter.ExcludeOnlyNames()
		}
		err = stores.CheckAfter(j, o.Sides, spec)
	}
	if err == nil {
		env.AllowSorting(o.Work, o.Sides)
		o.Preflight = stores.Preflight(s.Env.Stores)
		if j.State != fsm.Running {
			o.Preflight.Survey = stores.Survey(ctx, spec, j)
			env.warnHazards(j, o)
		}
		err = s.Host.Adopt(ctx, j, o)
	}
	if err != nil {
		return nil, protocol.Preflight{}, errors.Join(err, stores.Close())
	}
	return o.Work, o.Preflight, nil
}

// Ledger returns the ledger of the job in an assignment, or nil.
func (s *Service) Ledger(j *fsm.Job) transfer.LedgerReader { return ledger.Open(s.Spool, j) }

// ListBuckets returns the buckets for the next pass of a parent job.
func (s *Service) ListBuckets(ctx context.Context, j *fsm.Job) (protocol.BucketListing, error) {
	sides, spec, err := s.Host.Unseal(j)
	if err != nil {
		return protocol.BucketListing{}, err
	}
	env := s.Env.ForJob(j.ID)
	listing, err := env.SelectBuckets(ctx, sides, spec)
	if err == nil {
		opts := UsersOptions{Stored: j, Buckets: listing.Buckets, Switches: j.BucketRecords}
		listing.Users = env.SurveyUsers(ctx, sides, spec, opts)
		listing.Removed = env.removedBuckets(ctx, sides, spec, j, listing.Buckets)
	}
	return listing, cmp.Or(err, ctx.Err())
}

// SetUpBucket creates or configures a job's destination bucket.
func (s *Service) SetUpBucket(ctx context.Context, j *fsm.Job, commit protocol.CommitBucket) error {
	sides, spec, err := s.Host.Unseal(j)
	if err != nil {
		return err
	}
	return s.Env.ForJob(j.ID).SetUpBucket(ctx, j, sides, spec, commit)
}

// Watch subscribes to the changes at a job's source, until ctx ends or the subscription breaks.
func (s *Service) Watch(ctx context.Context, j *fsm.Job, sink change.Sink) error {
	sides, _, err := s.Host.Unseal(j)
	if err != nil {
		return err
	}
	return s.Env.ForJob(j.ID).Watch(ctx, sides, j, sink)
}
