package objectcopy

import (
	"context"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/uploadstate"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// PartsRequest asks for a range of the parts of an upload that another copy owns.
type PartsRequest struct {
	Upload     *uploadstate.PartsOf
	First, End int  // the parts [First, End), zero-based
	Takeover   bool // an earlier owner may have sent some of them

	Progress Progress         // may be nil
	OnPart   func(sent int64) // called after each part, with the bytes sent so far
	// Offer and Split let the caller hand off the end of the range in turn. Offer is like Sharer.Offer.
	// Split commits that the parts from first on belong to another task, with the errors of
	// Sharer.ShareParts.
	Offer func(HandOut) (withdraw func())
	Split func(ctx context.Context, first int) error
}

// SendParts sends a range of parts. It returns the result for the upload's owner, and the bytes that it
// has sent. The caller must hold one of Node.Slots.
func SendParts(ctx context.Context, env Env, req PartsRequest) (r uploadstate.PartsResult, sent int64, err error) {
	// The parts of a server-side copy are never handed off.
	c := newCopier(env, Request{Source: &store.Object{Key: req.Upload.Key}, Progress: req.Progress, NoServerSide: true})
	m := &multipart{copier: c, id: req.Upload.UploadID, isShare: true, onPart: func() { req.OnPart(c.sent.Load()) }}
	r, err = (&partRange{m, req}).sendRange(ctx)
	return r, c.sent.Load(), err
}

// partRange is an upload of which this node sends only the parts in req. req.End falls as parts are handed off.
type partRange struct {
	*multipart
	req PartsRequest
}

// sendRange sends the range's parts and returns the result for the upload's owner.
func (m *partRange) sendRange(ctx context.Context) (r uploadstate.PartsResult, err error) {
	if err := m.prepareRange(ctx); err != nil {
		return r, err
	}
	m.commit = func(ctx context.Context, first, end int) error {
		if end != m.req.End {
			return fmt.Errorf("%w: the parts to hand off are not at the end of the task's range", uploadstate.ErrSplitRefused)
		}
		err := m.req.Split(ctx, first)
		if err == nil {
			m.req.End = first
			m.lowerEnd(first)
		}
		return err
	}
	m.Requests.Claim().Divide(m.plan.part, func() limit.Backlog { return m.unstarted(true) })
	stop := m.req.Offer(m.handOut)
	defer stop()
	if err := m.withCheckpoints(ctx, func() error { return m.sendOwnParts(ctx) }); err != nil {
		return r, err
	}
	if err := m.source.recheck(ctx); err != nil {
		return r, err
	}
	r = m.rangeResult(m.req.First, m.req.End)
	// If there is no checkpointer, either the ctime proves nothing or the committer cannot store
	// it, so it is omitted.
	if c := m.newCheckpointer(); c != nil {
		r.ChangeTime, r.Identity = c.basis.ChangeTime, c.basis.Identity
	}
	return r, nil
}

// sendOwnParts sends the parts in the range, except any that are handed off in the meantime.
func (m *partRange) sendOwnParts(ctx context.Context) error {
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
		if m.stopping() {
			return limit.ErrStopped
		}
	}
	if m.hasMissingParts(m.req.First, m.req.End) {
		// The task was stopped before the previous owner's parts were checked.
		return limit.ErrStopped
	}
	return nil
}

// prepareRange checks that the source is still the version being uploaded, and initializes the
// per-part state.
func (m *partRange) prepareRange(ctx context.Context) error {
	p := m.req.Upload
	to, ok := m.Options.Destination.(store.MultipartUploader)
	plan := cutParts(p.Size, max(p.PartSize, 1))
	isValid := 0 <= m.req.First && m.req.First < m.req.End && m.req.End <= plan.n
	if !ok || !isValid {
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
	if err := m.learnWhetherReplacing(ctx); err != nil {
		return err
	}
	if fresh, err := m.planNew(); err == nil {
		plan.sameParts = fresh.sameParts && fresh.part == plan.part
	}
	m.layOut(plan)
	if m.req.Takeover {
		if held, err := m.resume(ctx, &uploadstate.Upload{ID: p.UploadID, Checkpoint: p.Checkpoint}); err != nil {
			return err
		} else if !held {
			return errUploadGone
		}
		// No checksum covers just this range, so a job that verifies compares each part with the source.
		m.trustHeld = m.trustHeld && m.Options.Verify != "checksum"
	}
	m.id = p.UploadID
	m.set(0, m.req.First, partRemoteDone)
	m.set(m.req.End, plan.n, partRemoteDone)
	m.lowerEnd(m.req.End)
	m.start = m.req.First
	return nil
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
func (m *multipart) rangeResult(first, end int) uploadstate.PartsResult {
	parts := make([]store.Part, 0, end-first)
	sums := make([]store.Part, 0, end-first)
	for i := first; i < end; i++ {
		_, length := m.plan.span(i)
		parts = append(parts, store.Part{Number: i + 1, Size: length, ETag: m.parts[i].ETag})
		sums = append(sums, store.Part{Size: length, Sums: m.sums[i]})
	}
	whole := checksum.CombineParts(sums)
	return uploadstate.PartsResult{
		Tags: []byte(partsDigest(parts)), CRC64: []byte(whole.CRC64NVME), CRC32C: []byte(whole.CRC32C), CRC64ECMA: []byte(whole.CRC64ECMA),
		Shown: commonProof(m.provenBy[first:end]),
	}
}
