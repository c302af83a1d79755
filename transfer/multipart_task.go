package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/blame"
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
	c := newCopier(*t.taskEnv.with(requests), store.Object{Key: p.Key}, nil, t.trackObject(p.Key, p.Size))
	c.serverSide = false // parts of a server-side copy are never handed off
	defer c.progress.end()
	m := &multipart{copier: c, id: p.UploadID, isShare: true}
	m.onPart = func() { t.committer.Progress(Counts{BytesMoved: c.sent.Load()}) }
	r, err := t.sendRange(ctx, m)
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
		FromLine: t.task.Line, ToLine: t.task.EndLine, Done: true, Counts: Counts{BytesMoved: c.sent.Load()}, Parts: &r,
	})
	return err
}

// sendRange sends the task's parts and returns the result for the upload's owner.
func (t *taskRun) sendRange(ctx context.Context, m *multipart) (r PartsResult, err error) {
	if err := t.prepareRange(ctx, m); err != nil {
		return r, err
	}
	m.commit = func(ctx context.Context, first, end int) error {
		if end != int(t.task.EndLine) {
			return fmt.Errorf("%w: the parts to hand off are not at the end of the task's range", ErrSplitRefused)
		}
		err := t.committer.Split(ctx, "", int64(first))
		if err == nil {
			t.task.EndLine = int64(first)
			m.lowerEnd(first)
		}
		return err
	}
	m.requests.Claim().Divide(m.plan.part, func() limit.Backlog { return m.unstarted(true) })
	stop := t.serveSplits(ctx, m)
	defer stop()
	if err := m.withCheckpoints(ctx, func() error { return t.sendOwnParts(ctx, m) }); err != nil {
		return r, err
	}
	if err := m.source.recheck(ctx); err != nil {
		return r, err
	}
	r = m.rangeResult(int(t.task.Line), int(t.task.EndLine))
	// If there is no checkpointer, either the ctime proves nothing or the committer cannot store
	// it, so it is omitted.
	if c := m.newCheckpointer(); c != nil {
		r.ChangeTime, r.Identity = c.basis.ChangeTime, c.basis.Identity
	}
	return r, nil
}

// sendOwnParts sends the parts in the task's range, except any that are handed off in the meantime.
func (t *taskRun) sendOwnParts(ctx context.Context, m *multipart) error {
	for {
		if err := m.eachPart(ctx, 0, partSender.send); err != nil {
			return err
		}
		if err := m.settleHandOut(ctx); err != nil {
			return err
		}
		if !m.any(partPending) {
			break // no pending parts remain, so no further hand-off is possible
		}
		if t.stopping() {
			return ErrStopped
		}
	}
	if m.hasMissingParts(int(t.task.Line), int(t.task.EndLine)) {
		// The task was stopped before the previous owner's parts were checked.
		return ErrStopped
	}
	return nil
}

// prepareRange checks that the source is still the version being uploaded, and initializes the
// per-part state.
func (t *taskRun) prepareRange(ctx context.Context, m *multipart) error {
	p := t.task.Parts
	to, ok := t.job.Destination.(store.MultipartUploader)
	plan := cutParts(p.Size, max(p.PartSize, 1))
	if !ok || t.task.Line < 0 || t.task.EndLine > int64(plan.n) || t.task.Line >= t.task.EndLine {
		return &store.Error{Op: "put", Key: p.Key, Class: store.Permanent, Err: errors.New("invalid part range for this object")}
	}
	m.uploader = to
	now, err := m.source.stat(ctx)
	if err != nil {
		return err
	}
	if !isUploadOf(p, &now) {
		return m.changedError(fmt.Errorf("expected version %q, found %q", p.Version, store.VersionOf(&now)))
	}
	m.src = now
	m.source.recordCtime(&now)
	if err := m.source.loadPartSize(ctx); err != nil {
		return err
	}
	if fresh, err := m.planNew(); err == nil {
		plan.sameParts = fresh.sameParts && fresh.part == plan.part
	}
	m.layOut(plan)
	if t.task.Takeover {
		if held, err := m.resume(ctx, &Upload{ID: p.UploadID, Checkpoint: p.Checkpoint}); err != nil {
			return err
		} else if !held {
			return errUploadGone
		}
		// No checksum covers just this range, so a job that verifies compares each part with the source.
		m.trustHeld = m.trustHeld && t.job.Verify != "checksum"
	}
	m.id = p.UploadID
	m.set(0, int(t.task.Line), partRemoteDone)
	m.set(int(t.task.EndLine), plan.n, partRemoteDone)
	m.lowerEnd(int(t.task.EndLine))
	m.start = int(t.task.Line)
	return nil
}

// serveSplits handles split requests from the lease until the returned function is called. That
// function waits for any hand-off in progress.
func (t *taskRun) serveSplits(ctx context.Context, m *multipart) (stop func()) {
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
				if _, err := m.handOut(ctx, h); err != nil {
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

// settleHandOut waits until the outcome of every hand-off is known. No further hand-off can happen
// afterward, unless some parts became pending again.
func (m *multipart) settleHandOut(ctx context.Context) error {
	defer m.lockHandOuts()()
	return m.retryHandOuts(ctx)
}

// lowerEnd records that the parts from index end on permanently belong to other tasks.
func (m *multipart) lowerEnd(end int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.end = min(m.end, end)
}

// hasMissingParts reports whether any part in [first, end) has not been sent.
func (m *multipart) hasMissingParts(first, end int) bool {
	for _, p := range m.parts[first:end] {
		if p.Number == 0 {
			return true
		}
	}
	return false
}

// rangeResult returns the result for the sent parts [first, end).
func (m *multipart) rangeResult(first, end int) PartsResult {
	parts := make([]store.Part, 0, end-first)
	sums := make([]store.Part, 0, end-first)
	for i := first; i < end; i++ {
		_, length := m.plan.span(i)
		parts = append(parts, store.Part{Number: i + 1, Size: length, ETag: m.parts[i].ETag})
		sums = append(sums, store.Part{Size: length, Sums: m.sums[i]})
	}
	whole := checksum.CombineParts(sums)
	return PartsResult{
		Tags: []byte(partsDigest(parts)), CRC64: []byte(whole.CRC64NVME), CRC32C: []byte(whole.CRC32C), CRC64ECMA: []byte(whole.CRC64ECMA),
		Shown: commonProof(m.provenBy[first:end]),
	}
}
