package objectcopy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/uploadstate"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A Sharer lets other nodes send parts of a copy's upload.
type Sharer interface {
	uploadstate.Sharer
	// Offer announces an open upload. The Sharer may call handOut until withdraw is called.
	Offer(handOut HandOut) (withdraw func())
}

// HandOut gives parts of an open upload to other nodes, and returns what is left of the request.
type HandOut func(ctx context.Context, h limit.HandOff) (rest limit.HandOff, err error)

// partState is the assignment state of one part of an upload.
type partState uint8

const (
	partPending    partState = iota // assigned to this task and not started
	partStarted                     // started or sent by this task, or inherited
	partRemote                      // assigned to another task
	partRemoteDone                  // sent by another task
	// The part was taken back from another task and has not been started. It has already been
	// uploaded, so it is not handed off again.
	partReclaimed
)

// partAssignment tracks which task sends each part of an upload. Parts are marked as remote before
// their hand-off is committed, so this task never starts a part that another task may have been
// given.
type partAssignment struct {
	handingOut chan struct{} // see lockHandOuts
	// commits the hand-off of parts [first, end); nil disables sharing
	commit func(ctx context.Context, first, end int) error
	// the minimum number of bytes that must remain, on all nodes together, for a hand-off
	minShareBytes int64

	mu           sync.Mutex
	states       []partState
	partSize     int64
	start        int                 // the first part of this task, which is never handed off
	end          int                 // parts from this index on permanently belong to other tasks
	unconfirmed  [][2]int            // hand-offs whose commit has an unknown outcome
	arrived      []uploadstate.Share // ranges of parts that other tasks have sent and that have not been checked yet
	stateChanged chan struct{}       // signals a state change; has capacity 1
}

func (d *partAssignment) reset(n int, partSize int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.states, d.end, d.unconfirmed, d.arrived = make([]partState, n), n, nil, nil
	d.partSize, d.stateChanged, d.handingOut = partSize, make(chan struct{}, 1), make(chan struct{}, 1)
}

// lockHandOuts excludes other hand-offs. The lock is held during a commit, so it is a channel: waiting for
// a sync.Mutex would stop the clock of a simulation.
func (d *partAssignment) lockHandOuts() (unlock func()) {
	d.mu.Lock()
	lock := d.handingOut
	d.mu.Unlock()
	lock <- struct{}{}
	return func() { <-lock }
}

func (d *partAssignment) set(first, end int, s partState) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := max(first, 0); i < min(end, len(d.states)); i++ {
		d.states[i] = s
	}
	select {
	case d.stateChanged <- struct{}{}:
	default:
	}
}

// all reports whether every part in [first, end) is in state s.
func (d *partAssignment) all(first, end int, s partState) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if first < 0 || end > len(d.states) || first >= end {
		return false
	}
	for _, have := range d.states[first:end] {
		if have != s {
			return false
		}
	}
	return true
}

// any reports whether at least one part is in one of the given states.
func (d *partAssignment) any(states ...partState) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, have := range d.states {
		if slices.Contains(states, have) {
			return true
		}
	}
	return false
}

// claim marks part i as started. It returns false if the part belongs to another task.
func (d *partAssignment) claim(i int) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.states[i] == partRemote || d.states[i] == partRemoteDone {
		return false
	}
	d.states[i] = partStarted
	return true
}

// unstarted describes the parts that this task has yet to start.
func (m *multipart) unstarted(shareable bool) (b limit.Backlog) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.states[:m.end] {
		if s == partPending {
			b.Units++
		}
	}
	pinned := b.Units
	if shareable {
		pinned = 0
		if m.start < m.end && m.states[m.start] == partPending {
			pinned = 1
		}
	}
	return limit.Backlog{Units: b.Units - pinned, Queued: (b.Units - pinned) * m.partSize, Pinned: pinned * m.partSize}
}

// takeUpper marks about the given work as remote and returns its range, which ends at the last pending
// part. If work is 0, it takes half of the pending parts.
func (m *multipart) takeUpper(work int64) (first, end int, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var open, away int64
	n := int64(0)
	for i, s := range m.states[:m.end] {
		_, length := m.plan.span(i)
		switch s {
		case partPending:
			open, n, end = open+length, n+1, i+1
		case partRemote:
			away += length
		}
	}
	if open <= m.Node.Tuning.SharePiece || open+away <= m.minShareBytes {
		return 0, 0, false
	}
	if n /= 2; work > 0 {
		n = max(1, (work+m.plan.part/2)/m.plan.part)
	}
	for first = end; n > 0 && first > m.start+1 && m.states[first-1] == partPending; n-- {
		first--
		m.states[first] = partRemote
	}
	if first == end {
		return 0, 0, false
	}
	return first, end, true
}

// handOut gives parts to other nodes, and returns what is left of the request. If that does not say how
// much work it wants, handOut makes at most one piece.
func (m *multipart) handOut(ctx context.Context, h limit.HandOff) (rest limit.HandOff, err error) {
	defer m.lockHandOuts()()
	for m.commit != nil && h.Pieces > 0 && err == nil {
		first, end, ok := m.takeUpper(h.Work / int64(h.Pieces))
		if !ok {
			break
		}
		err = m.commitHandOut(ctx, first, end)
		h.Work, h.Pieces = h.Work-int64(end-first)*m.plan.part, h.Pieces-1
		if h.Work < int64(h.Pieces) || h.Work <= 0 {
			return limit.HandOff{}, err
		}
	}
	return h, err
}

// commitHandOut commits the hand-off of parts [first, end). If the outcome is unknown, the parts
// remain marked as remote until retryHandOuts resolves it.
func (m *multipart) commitHandOut(ctx context.Context, first, end int) error {
	err := m.commit(ctx, first, end)
	switch {
	case err == nil:
	case errors.Is(err, limit.ErrFenced):
		return err
	case errors.Is(err, uploadstate.ErrSplitRefused):
		m.set(first, end, partPending)
	default:
		m.mu.Lock()
		m.unconfirmed = append(m.unconfirmed, [2]int{first, end})
		m.mu.Unlock()
		m.set(first, end, partRemote) // wakes awaitShares
	}
	return nil
}

// commitRetryPause is the delay before a command with an unknown outcome is sent again.
const commitRetryPause = time.Second

// retryHandOuts repeats the unconfirmed hand-offs until the outcome of each is known.
func (m *multipart) retryHandOuts(ctx context.Context) error {
	for {
		m.mu.Lock()
		doubts := m.unconfirmed
		m.unconfirmed = nil
		m.mu.Unlock()
		if len(doubts) == 0 {
			return nil
		}
		if err := m.Node.Sleep(ctx, commitRetryPause); err != nil {
			return request.Canceled(err)
		}
		if err := m.Requests.CheckLease(ctx); err != nil {
			return err
		}
		for _, d := range doubts {
			if err := m.commitHandOut(ctx, d[0], d[1]); err != nil {
				return err
			}
		}
	}
}

// offer makes the upload's parts available to other nodes until withdraw is called.
func (m *multipart) offer() (withdraw func()) {
	shareable, inOrder := m.sharer != nil && m.shareable(), m.sumsOnOneNode()
	m.Requests.Claim().Divide(m.plan.part, func() limit.Backlog {
		b := m.unstarted(shareable)
		b.InOrder = inOrder
		return b
	})
	if !shareable {
		return func() {}
	}
	m.minShareBytes = m.Node.Tuning.ShareMin
	m.commit = func(ctx context.Context, first, end int) error {
		return m.sharer.ShareParts(ctx, m.key, m.src.Size, first, end)
	}
	stopOffering := m.sharer.Offer(m.handOut)
	return func() {
		stopOffering()
		defer m.lockHandOuts()() // waits for any hand-off that is being committed
		m.commit = nil
	}
}

// sendParts sends this task's parts and waits for those assigned to other tasks, until all are
// uploaded.
func (m *multipart) sendParts(ctx context.Context) error {
	for {
		if err := m.eachPart(ctx, 0, partSender.send); err != nil {
			return err
		}
		again, err := m.collectShares(ctx)
		if err != nil || !again {
			return err
		}
	}
}

// collectShares waits for the parts assigned to other tasks and accepts them. The result again is
// true if some parts were taken back and must be sent by this task. The copy's slot is released
// during the wait.
func (m *multipart) collectShares(ctx context.Context) (again bool, err error) {
	if m.any(partRemote) {
		m.Requests.Object().Pin()
		defer m.Requests.Object().Unpin()
		m.Node.Slots.Release(m.Options.JobID)
		err = m.awaitShares(ctx)
		if ended := m.Node.Slots.AcquireFor(ctx, m.Lease, m.Options.JobID); ended != nil {
			// Take a slot anyway, because the caller releases one unconditionally.
			m.Node.Slots.Overdraw(m.Options.JobID)
			err = errors.Join(err, request.Canceled(ended))
		}
	}
	if err != nil || m.any(partPending, partReclaimed) {
		return true, err
	}
	return m.acceptShares(ctx)
}

// awaitShares waits until no parts remain with other tasks, or some parts have been taken back.
func (m *multipart) awaitShares(ctx context.Context) error {
	if m.sharer == nil {
		return fmt.Errorf("parts of %q are assigned to other nodes, but their status is unavailable", m.key)
	}
	for {
		if err := m.retryHandOuts(ctx); err != nil {
			return err
		}
		shares, news := m.sharer.Shares(m.key, m.id)
		for _, sh := range shares {
			if err := m.handleShare(ctx, sh); err != nil {
				return err
			}
		}
		if m.any(partPending, partReclaimed) || !m.any(partRemote) {
			return nil
		}
		select {
		case <-m.stateChanged:
		case <-news:
		case <-m.Lease.Stopping():
			return limit.ErrStopped // the next owner will wait for the parts that other tasks are sending
		case <-ctx.Done():
		}
		if err := m.Requests.CheckLease(ctx); err != nil {
			return err
		}
	}
}

// handleShare acts on the reported state of one Share, a range of parts that was handed off to
// another task. That state may be out of date, so parts are taken back only through a committed
// command.
func (m *multipart) handleShare(ctx context.Context, sh uploadstate.Share) error {
	if !m.all(sh.First, sh.End, partRemote) {
		return nil
	}
	switch m.judgeShare(sh) {
	case shareArrived:
		m.mu.Lock()
		m.arrived = append(m.arrived, sh)
		m.mu.Unlock()
		m.set(sh.First, sh.End, partRemoteDone)
	case shareSawChange:
		return m.remoteChangedError(sh.Result)
	case shareToReclaim:
		return m.reclaim(ctx, sh, true)
	case shareInProgress:
	}
	return nil
}

// remoteChangedError returns the error for a source change that another node detected.
func (m *multipart) remoteChangedError(r *uploadstate.PartsResult) error {
	return m.changedError(fmt.Errorf("detected by another node: %s", r.Reason))
}

// reclaim takes back the parts of a Share whose task is still unassigned or has ended. It repeats
// the command if the outcome is unknown, because a reclaimed Share is no longer reported. If reuse
// is false, even parts that have already been uploaded are sent again.
func (m *multipart) reclaim(ctx context.Context, sh uploadstate.Share, reuse bool) error {
	for {
		err := m.sharer.ReclaimParts(ctx, m.key, m.src.Size, sh.First, sh.End)
		switch {
		case err == nil && reuse:
			return m.reuseHeld(ctx, sh)
		case err == nil:
			m.set(sh.First, sh.End, partPending)
			return nil
		case errors.Is(err, limit.ErrFenced):
			return err
		case errors.Is(err, uploadstate.ErrSplitRefused):
			return nil // the parts have since been assigned to a node or split
		}
		if err := m.Node.Sleep(ctx, commitRetryPause); err != nil {
			return request.Canceled(err)
		}
		if err := m.Requests.CheckLease(ctx); err != nil {
			return err
		}
	}
}

// reuseHeld treats the already uploaded parts of a reclaimed Share like those of a previous owner,
// and marks the rest as pending.
func (m *multipart) reuseHeld(ctx context.Context, sh uploadstate.Share) error {
	held, err := m.listHeld(ctx)
	if request.IsAborted(err) {
		return err
	}
	for i := sh.First; i < sh.End; i++ {
		// If the listing failed, all parts become pending, since reuse is only an optimization.
		state := partPending
		if _, length := m.plan.span(i); err == nil && held[i].Size == length {
			m.held[i], state = held[i], partReclaimed
		}
		m.set(i, i+1, state)
	}
	return nil
}

// acceptShares accepts the parts that other tasks sent, provided that the upload contains exactly
// the parts that the store acknowledged to those tasks. It takes back each Share that does not
// match.
func (m *multipart) acceptShares(ctx context.Context) (again bool, err error) {
	m.mu.Lock()
	arrived := m.arrived
	m.arrived = nil
	m.mu.Unlock()
	if len(arrived) == 0 {
		return false, nil
	}
	held, err := m.listHeld(ctx)
	if err != nil {
		return false, err
	}
	for _, sh := range arrived {
		parts := held[sh.First:sh.End]
		intact := partsDigest(parts) == string(sh.Result.Tags)
		switch {
		case !intact:
			m.Node.Log.Warn("parts in the upload do not match those that another node sent; uploading them again",
				"job", m.Options.JobID, "task", m.TaskID, "key", m.key, "first", sh.First+1, "last", sh.End)
		case m.sharesLoseCheck(checksum.CombineParts(parts).PartsMD5 != ""): // This node reads them again.
			m.Learned.noteUnlistedPartMD5()
		default:
			m.acceptShare(sh, parts)
			continue
		}
		m.set(sh.First, sh.End, partRemote)
		if err := m.reclaim(ctx, sh, intact); err != nil {
			return false, err
		}
		again = true
	}
	return again, nil
}

// acceptShare records the parts of a Share as uploaded.
func (m *multipart) acceptShare(sh uploadstate.Share, parts []store.Part) {
	for i, p := range parts {
		at := sh.First + i
		m.parts[at], m.sums[at], m.provenBy[at] = p, p.Sums, sh.Result.Shown
	}
	m.remoteSums[sh.First] = remoteSum{end: sh.End, sums: store.Checksums{
		CRC64NVME: string(sh.Result.CRC64), CRC32C: string(sh.Result.CRC32C), CRC64ECMA: string(sh.Result.CRC64ECMA),
	}}
}

// remoteSum holds the checksums that another node computed for a range of parts.
type remoteSum struct {
	end  int
	sums store.Checksums
}

// listHeld returns the parts that have been uploaded, by index. Number is 0 for a missing part.
func (m *multipart) listHeld(ctx context.Context) ([]store.Part, error) {
	listed, err := m.Requests.Destination().ListParts(ctx, m.key, m.id)
	if store.ClassOf(err) == store.NotFound {
		return nil, fmt.Errorf("%w: %w", errUploadGone, err)
	}
	held := make([]store.Part, m.plan.n)
	for _, p := range listed {
		if p.Number >= 1 && p.Number <= m.plan.n {
			held[p.Number-1] = p
		}
	}
	return held, err
}
