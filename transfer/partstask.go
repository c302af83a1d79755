package transfer

import (
	"cmp"
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/blame"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// sendShared runs a Parts task: it sends the parts that the upload's owner handed off, and commits
// the result. Failures are reported to the owner, which then either hits the same error or sends
// the parts itself.
func (t *taskRun) sendShared(ctx context.Context) error {
	if err := t.engine.Slots.AcquireFor(ctx, t.lease, t.job.ID); err != nil {
		return err
	}
	defer t.engine.Slots.Release(t.job.ID)
	p := t.task.Parts
	account := limit.AccountOf(t.lease)
	account.Open(false, false)
	claim := account.NewClaim(0)
	defer claim.End(false)
	object := &request.Object{Key: blame.Key{Name: p.Key}}
	requests := t.requests.WithClaim(claim).WithObject(object)
	object.Start(p.PartSize, nil, nil)
	defer object.End(time.Now(), false)
	progress := t.trackObject(p.Key, p.Size)
	defer progress.end()
	env := t.copyEnv()
	env.Requests = requests
	r, sent, err := objectcopy.SendParts(ctx, env, objectcopy.PartsRequest{
		Upload: p, First: int(t.task.Line), End: int(t.task.EndLine), Takeover: t.task.Takeover, Progress: progress,
		OnPart: func(sent int64) { t.committer.Progress(Counts{BytesMoved: sent}) },
		Offer:  func(handOut objectcopy.HandOut) func() { return t.serveSplits(ctx, handOut) },
		Split:  t.splitParts,
	})
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case request.IsAborted(err):
		return err
	case err != nil:
		r = PartsResult{Class: string(store.ClassOf(err)), Reason: err.Error()}
		t.engine.Log.Warn("failed to upload shared parts; the task that owns the upload will handle them", "job", t.job.ID, "task", t.task.ID, "key", p.Key, "error", err)
	}
	_, err = t.committer.Advance(ctx, Advance{
		FromLine: t.task.Line, ToLine: t.task.EndLine, Done: true, Counts: Counts{BytesMoved: sent}, Parts: &r,
	})
	return err
}

// splitParts hands off the parts from first on to a new task.
func (t *taskRun) splitParts(ctx context.Context, first int) error {
	err := t.committer.Split(ctx, "", int64(first))
	if err == nil {
		t.task.EndLine = int64(first)
	}
	return err
}

// serveSplits handles split requests from the lease until the returned function is called. That
// function waits for any hand-off in progress.
func (t *taskRun) serveSplits(ctx context.Context, handOut objectcopy.HandOut) (stop func()) {
	asks, ok := t.lease.(SplitLease)
	if !ok {
		return func() {}
	}
	requests := asks.SplitRequests()
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		var err error
		defer t.logPanic(&err)
		defer store.Recover(&err)
		for {
			select {
			case <-requests:
				h := cmp.Or(limit.AccountOf(t.lease).TakeHandOff(), limit.HandOff{Pieces: 1})
				if _, err := handOut(ctx, h); err != nil {
					return // the lease is lost, which the part senders will also notice
				}
				if l, ok := t.lease.(LeftLease); ok && h.Work > 0 {
					l.Declined()
				}
			case <-ctx.Done():
				return
			}
		}
	}()
	return func() {
		cancel()
		<-done
	}
}
