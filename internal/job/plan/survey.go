// Package plan predicts what a job would do, without writing anything. A Survey lists and compares
// the source and destination. It produces either a DryRun, which names the affected keys, or a
// Forecast, which also estimates the requests, duration and cost.
package plan

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Survey lists and compares a job's source and destination from this machine.
type Survey struct {
	Env         *job.Env
	Job         *conf.Job
	Sides       job.Sides
	Concurrency int
	Memory      int64            // total size of all buffers, in bytes
	Signals     <-chan os.Signal // a signal interrupts the survey
	Spool       transfer.Spool   // holds the job's uploaded list; may be nil if it has none
	// Deadline, if not zero, ends the listings early, which makes a forecast partial.
	Deadline time.Time
	// Unlisted makes a forecast examine only the buckets and their settings, and no object.
	Unlisted bool

	// OnKey, if not nil, is called with each key as it is found. An error ends the survey.
	OnKey func(transfer.Preview) error
	// Prepare, if not nil, is called with the opened job before it is listed.
	Prepare func(context.Context, *transfer.Job, protocol.Preflight) error
	// Restrict, if not nil, is called after Prepare, and also for each bucket of a parent. It applies the
	// records of destinations.
	Restrict func(context.Context, *transfer.Job, fsm.Spec, *fsm.Ends) error
	// Stored, if not nil, returns the state of the job or of a child after earlier runs, or nil if it
	// has not run. It shows which buckets the job has created.
	Stored func(id string) *fsm.Job
	// BucketRecords, if not nil, returns the records of the destination buckets with a name.
	BucketRecords func(name string) []fsm.Destination
	// Switches, if not nil, returns the job's fsm.SwitchRecords.
	Switches func() []fsm.Destination
	// Releases is set if the real run would end the protection of the destination.
	Releases bool
	// Resumes reports that the real run would resume the stored job's pass. Prepare may set it.
	Resumes bool

	partial   bool               // a listing was ended by Deadline
	listed    time.Duration      // how long the last walk took, without the time in OnKey
	unordered store.Role         // the store whose listing order ended the last walk; "" if none did
	creates   string             // the destination bucket, if it is missing and the job would create it
	notes     []*message.Message // see Bucket.Notes
	ends      *fsm.Ends          // where the opened stores are; nil for a job with buckets.all
	facts     leftbehind.Facts   // the settings and the survey of the buckets

	// These fields are set only in the survey of one bucket of a job with buckets.all.
	childSpec *fsm.Spec
	bucket    string      // the name of the source bucket
	output    *sync.Mutex // serializes the output of concurrent surveys
}

// spec returns the spec of the job that is surveyed.
func (s *Survey) spec() fsm.Spec {
	if s.childSpec != nil {
		return *s.childSpec
	}
	return job.SpecOf(s.Env.Stores, s.Job, s.Sides)
}

// stored returns the state of the job with the given spec, or nil if that is unknown.
func (s *Survey) stored(spec fsm.Spec) *fsm.Job {
	if s.Stored == nil {
		return nil
	}
	return cmp.Or(s.Stored(spec.ID), &fsm.Job{})
}

// Walk calls visit for each key, with the action that a run would take.
func (s *Survey) Walk(ctx context.Context, visit func(transfer.Preview) error) error {
	return s.run(ctx, visit, nil, func(context.Context, *transfer.Job) error { return nil })
}

// run is like Walk, but also calls its last argument after the walk, while both stores are still
// open. If a store lists out of order, the walk starts over with a sorted listing. If keys have
// been visited by then, that requires the function reset, which discards their results.
func (s *Survey) run(
	ctx context.Context, visit func(transfer.Preview) error, reset func(), then func(context.Context, *transfer.Job) error,
) error {
	for {
		visited := false
		err := s.walk(ctx, func(k transfer.Preview) error {
			visited = true
			k.Key = audit.KeyInBucket(s.bucket, k.Key)
			return visit(k)
		}, then)
		if err == nil || s.unordered == "" || visited && reset == nil {
			return err
		}
		s.warnUnordered(visited)
		if visited {
			reset()
		}
		s.Sides = s.Sides.Sorted(fsm.Unordered{Source: s.unordered == store.RoleSource, Destination: s.unordered == store.RoleDestination})
		s.unordered = ""
	}
}

// warnUnordered warns that a walk starts over. visited is set if the walk has visited keys.
func (s *Survey) warnUnordered(visited bool) {
	where := ""
	if s.childSpec != nil {
		s.output.Lock()
		defer s.output.Unlock()
		where = " for bucket " + s.bucket
	}
	s.Env.WarnUnordered(s.unordered)
	if visited {
		s.Env.Warnf("starting over; disregard any objects shown so far%s", where)
	}
}

// walk makes one attempt at run.
func (s *Survey) walk(
	ctx context.Context, visit func(transfer.Preview) error, then func(context.Context, *transfer.Job) error,
) error {
	return s.withJob(ctx, func(ctx context.Context, work *transfer.Job) error {
		engine, began := s.newEngine(), time.Now()
		s.listed = 0
		err := s.untilDeadline(ctx, func(ctx context.Context) error {
			if s.Unlisted {
				return nil
			}
			ctx = withWalkPacer(ctx, job.LimitsOf(s.spec()), time.Now())
			return engine.Preview(ctx, work, rejectCollisions(work, s.withMissingBucket(work, s.withOnKey(visit))))
		})
		if err != nil {
			s.unordered = work.Order.Side(err)
			return fmt.Errorf("compare source and destination: %w", err)
		}
		s.listed += time.Since(began)
		return then(ctx, work)
	})
}

func (s *Survey) newEngine() *transfer.Engine {
	concurrency := s.Concurrency
	if s.childSpec != nil { // The buckets share the limit.
		concurrency = max(1, concurrency/parallelSurveys)
	}
	return transfer.NewEngine("preview", nil, cmp.Or(s.Env.Log, slog.New(slog.DiscardHandler)), concurrency, s.Memory)
}

// untilDeadline calls list. If s.Deadline interrupts it, that sets s.partial and is not an error.
func (s *Survey) untilDeadline(ctx context.Context, list func(context.Context) error) error {
	if s.Deadline.IsZero() {
		return list(ctx)
	}
	limited, cancel := context.WithDeadline(ctx, s.Deadline)
	defer cancel()
	err := list(limited)
	if s.expired() && ctx.Err() == nil {
		s.partial = true
		return nil
	}
	return err
}

func (s *Survey) expired() bool { return !s.Deadline.IsZero() && !time.Now().Before(s.Deadline) }

// withJob opens the stores, calls use and closes them again.
func (s *Survey) withJob(ctx context.Context, use func(context.Context, *transfer.Job) error) (err error) {
	stop := process.WatchSignals(ctx, s.Signals)
	defer stop.Close()
	nonce, err := job.NewNonce()
	if err != nil {
		return exitcode.FatalError(err)
	}
	spec := s.spec()
	env := s.Env.ForJob(spec.ID)
	open, err := s.open(stop.Soft, env, spec, hex.EncodeToString(nonce))
	if err != nil {
		return stop.WrapError(exitcode.FatalError(err))
	}
	defer func() {
		if closeErr := open.Close(); closeErr != nil && err == nil {
			err = exitcode.FatalError(fmt.Errorf("close stores: %w", closeErr))
		}
	}()
	work, err := env.TransferJob(stop.Soft, open, s.Sides, spec, s.Spool)
	found := open.Preflight(s.Env.Stores)
	s.ends = found.Ends
	if err == nil && s.Prepare != nil {
		err = s.Prepare(stop.Soft, work, found)
	}
	if err == nil && s.Restrict != nil {
		err = s.Restrict(stop.Soft, work, spec, found.Ends)
	}
	if err != nil {
		return stop.WrapError(exitcode.FatalError(err))
	}
	s.readBuckets(stop.Soft, env, open, spec)
	env.AllowSorting(work, s.Sides)
	if err := use(stop.Soft, work); err != nil {
		return stop.WrapError(exitcode.FatalError(err))
	}
	if gone := work.PreviewedGoneDirs; len(gone) > 0 {
		pass := fsm.Job{GoneDirs: gone}
		s.warnOfPass(message.Stored(pass.ForeseenFailure()))
	}
	s.noteExcludedCopies(work.PreviewedExcludedCopies)
	return stop.WrapError(stop.Soft.Err())
}

// noteExcludedCopies warns of the directories in found, as a pass would.
func (s *Survey) noteExcludedCopies(found []transfer.ExcludedCopies) {
	if len(found) == 0 {
		return
	}
	var pass fsm.Job
	for _, e := range found {
		e.Dir = audit.KeyInBucket(s.bucket, e.Dir)
		pass.ExcludedCopies = append(pass.ExcludedCopies, fsm.ExcludedCopies(e))
	}
	s.warnOfPass(message.Join(doubt.Of(fsm.DoubtExcludedCopies).Explain(doubt.Facts{Job: &pass})))
}

// warnOfPass shows a message that the pass would end with.
func (s *Survey) warnOfPass(note *message.Message) {
	if s.Env.Warnings == nil { // A node's plan shows its notes as warnings.
		s.notes = append(s.notes, note)
		return
	}
	if s.output != nil { // Other buckets are being surveyed.
		s.output.Lock()
		defer s.output.Unlock()
	}
	s.Env.Warnf("%s", note)
}

// readBuckets sets s.facts and s.notes.
func (s *Survey) readBuckets(ctx context.Context, env *job.Env, open *job.OpenedSides, spec fsm.Spec) {
	stored := s.stored(spec)
	s.facts = leftbehind.Facts{Bucket: s.Sides.Source.At.Bucket, Survey: open.Survey(ctx, spec, stored)}
	s.facts.Created = s.creates != "" || stored != nil && stored.Bucket != nil && stored.Bucket.Created
	if stored != nil {
		s.facts.Lost = lastingLosses(stored, spec.Preserve, s.facts.Survey.PassMode())
	}
	if stored != nil && stored.Bucket != nil {
		s.facts.Conditions = stored.Bucket.Conditions
	}
	if s.BucketRecords != nil && s.Sides.Destination != nil {
		stored = new(*cmp.Or(stored, &fsm.Job{}))
		stored.BucketRecords = s.BucketRecords(s.Sides.Destination.At.Bucket)
	}
	s.facts.Settings, s.notes = env.PreviewSettings(ctx, open, s.Sides, spec, stored, s.creates != "")
	if spec.Type == fsm.TypeCopy {
		s.notes = append(leftbehind.Hazards(s.facts.Survey, s.facts.Settings), s.notes...)
	}
}

// lastingLosses returns the losses of a job's earlier passes that the next one cannot repair.
func lastingLosses(stored *fsm.Job, p fsm.Preserve, mode fsm.Mode) map[string]int64 {
	rewrites := p.Refresh && mode != fsm.ModeHistories
	repaired := map[string]bool{
		"tag": p.Tags, "retention": p.ObjectLock, "legal hold": p.ObjectLock,
		"encryption": p.Encryption && rewrites, "website redirect": p.Redirects && rewrites, "owner": p.Owner && rewrites,
	}
	lost := maps.Clone(stored.Lost)
	maps.DeleteFunc(lost, func(kind string, _ int64) bool { return repaired[kind] })
	return lost
}

// open opens the stores, and sets s.creates.
func (s *Survey) open(ctx context.Context, env *job.Env, spec fsm.Spec, nonce string) (*job.OpenedSides, error) {
	sides := s.Sides.For(spec)
	missing, err := env.WouldCreateBucket(ctx, sides.Destination, spec, s.childSpec != nil)
	if err != nil {
		return nil, err
	}
	if !missing {
		return env.OpenSides(ctx, sides, nonce, s.Concurrency)
	}
	s.creates = sides.Destination.At.Bucket
	return env.OpenBeforeCreation(ctx, sides, nonce, s.Concurrency)
}

// withMissingBucket wraps visit so that it gets the right reason for copies to a bucket that would
// be created. To the engine, that bucket is one that cannot be listed.
func (s *Survey) withMissingBucket(work *transfer.Job, visit func(transfer.Preview) error) func(transfer.Preview) error {
	return func(k transfer.Preview) error {
		if s.creates != "" && work.Histories == nil && k.Action == "copy" && !k.Refused && !k.Fails {
			k.Reason = "not at the destination"
		}
		return visit(k)
	}
}

// withOnKey returns a function that calls s.OnKey and then visit.
func (s *Survey) withOnKey(visit func(transfer.Preview) error) func(transfer.Preview) error {
	if s.OnKey == nil {
		return visit
	}
	return func(k transfer.Preview) error {
		began := time.Now()
		err := s.OnKey(k)
		s.listed -= time.Since(began) // It may wait for a pager.
		if err != nil {
			return err
		}
		return visit(k)
	}
}
