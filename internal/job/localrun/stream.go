package localrun

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/internal/schedule"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/request"
)

// Streamer writes a stream to one object. It keeps no state, because a stream cannot resume, but it reads
// the record of destinations.
type Streamer struct{ rn *Runner }

// NewStreamer resolves the destination of j, and ignores its source. Of opts, it uses StateDir, Limits and
// OutageTimeout.
func NewStreamer(ctx context.Context, env *job.Env, j *conf.Job, opts Options) (*Streamer, error) {
	env.ProtectOwn()
	sides, err := env.ResolveStream(ctx, j)
	if err != nil {
		return nil, err
	}
	nonce, err := job.NewNonce()
	if err != nil {
		return nil, err
	}
	j.ID = fmt.Sprintf("stream-%x", nonce[:4]) // No entry in the record may count as the stream's own.
	rn := &Runner{env: env, opts: opts, job: j, sides: sides, want: job.SpecOf(env.Stores, j, sides)}
	rn.paths, rn.pathsErr = pathsOf(env, opts.StateDir, j.ID)
	if rn.pathsErr == nil {
		protectStates(env.Own, rn.paths)
	}
	return &Streamer{rn}, nil
}

// Target returns the location of the object, without options or secrets.
func (s *Streamer) Target() string { return remote.Place(s.rn.sides.Destination.Target()) }

// Check returns an error if the destination cannot be opened. It writes nothing.
func (s *Streamer) Check(ctx context.Context) error {
	rn, to := s.rn, s.rn.sides.Destination
	if missing, err := rn.env.WouldCreateBucket(ctx, to, rn.want, false); missing || err != nil {
		return err
	}
	work, _, err := rn.env.OpenStream(ctx, to, rn.want, 1)
	if err != nil {
		return err
	}
	return work.Destination.Close()
}

// Write writes and verifies the stream. It sets the stream's Memory, Concurrency and LoadMoved.
func (s *Streamer) Write(ctx context.Context, stream transfer.Stream) (transfer.Result, error) {
	rn, limits := s.rn, s.rn.opts.Limits
	lease := newStreamLease(rn.want)
	work, ends, err := rn.env.OpenStream(ctx, rn.sides.Destination, rn.want, limits.Connections())
	if err != nil {
		return transfer.Result{}, err
	}
	defer func() { _ = work.Destination.Close() }() // A successful write is already durable.
	stream.Memory = limits.Memory
	if limits.ExplicitConcurrency {
		stream.Concurrency = limits.Concurrency
	}
	stream.LoadMoved = func(ctx context.Context) error { return s.loadMoved(ctx, work, *ends) }
	log := cmp.Or(rn.env.Log, slog.New(slog.DiscardHandler))
	engine := transfer.NewEngine(work.ID, nil, log, limits.Concurrency, limits.Memory)

	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watching.Go(func() {
		for range tick.Every(ctx, time.Second) {
			lease.followTimetables(time.Now())
			if err := s.checkOutages(engine); err != nil {
				cancel(err)
			}
		}
	})
	return engine.WriteStream(ctx, work, lease, stream)
}

// checkOutages returns an error once the destination has been unavailable for Options.OutageTimeout.
func (s *Streamer) checkOutages(engine *transfer.Engine) error {
	for _, o := range engine.Outages() {
		if timeout := s.rn.opts.OutageTimeout; time.Since(o.Since) >= timeout {
			return fmt.Errorf("%s has been unavailable for %s: %s", o.Endpoint, timeout, o.Reason)
		}
	}
	return nil
}

// loadMoved makes work aware of the objects that have been moved to its destination.
func (s *Streamer) loadMoved(ctx context.Context, work *transfer.Job, ends fsm.Ends) error {
	rn := s.rn
	spec, err := json.Marshal(rn.want)
	if err != nil {
		return err
	}
	j, record := &fsm.Job{ID: rn.want.ID, Type: fsm.TypeCopy, Spec: spec}, &recordPreview{rn: rn}
	err = record.load(ctx, j.Addresses(&ends))
	if errors.Is(err, fs.ErrPermission) && rn.opts.StateDir == "" {
		return nil // A service account often has another user's HOME, where it cannot have recorded a move.
	}
	if err != nil {
		return err
	}
	view := *record.view
	view.Records = rn.followDirectories(ctx, j, &ends, view.Records)
	return rn.accountForMoves(ctx, j, work, &ends, &view, record.state)
}

// streamLease applies a job's rate limits to a stream, which has no leader to do that.
type streamLease struct {
	request.NoLease
	limits          fsm.JobLimits
	bytes, requests *limit.Limiter
}

func newStreamLease(spec fsm.Spec) *streamLease {
	l := &streamLease{limits: job.LimitsOf(spec)}
	l.bytes, l.requests = limit.NewLimiter(limit.NoLimit), limit.NewLimiter(limit.NoLimit)
	l.followTimetables(time.Now())
	return l
}

// followTimetables sets the rates that apply at the given time.
func (l *streamLease) followTimetables(now time.Time) {
	minute := schedule.MinuteOfWeek(now, l.limits.Schedule.Zone)
	l.bytes.Set(cmp.Or(fsm.RateAt(l.limits.Bandwidth, minute), limit.NoLimit))
	l.requests.Set(cmp.Or(fsm.RateAt(l.limits.Requests, minute)*protocol.RequestUnits, limit.NoLimit))
}

// Limiter implements limit.LimitedLease.
func (l *streamLease) Limiter() *limit.Limiter { return l.bytes }

// Pace implements request.PacedLease.
func (l *streamLease) Pace(ctx context.Context, _ string) error {
	return l.requests.Take(ctx, l, protocol.RequestUnits)
}
