package worker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
)

// Advance implements transfer.Committer.
func (t *leasedTask) Advance(ctx context.Context, a transfer.Advance) (yield bool, err error) {
	if a.Done {
		if err := t.returnQuota(ctx); err != nil {
			return false, err
		}
	}
	cmd := protocol.AdvanceCommand(t.lease, a)
	if a.Audit != nil {
		cmd.Audit, err = t.joinAudit(ctx, a)
		if err != nil {
			return false, err
		}
	}
	if cmd.Notes, err = t.joinNotes(ctx, a.Notes); err != nil {
		return false, err
	}
	if t.created != nil {
		if id, err := t.created.Identity(ctx); err == nil && id.Inode != 0 {
			cmd.Directory = fmt.Sprintf("%d/%d", id.Inode, id.Born)
		}
	}
	if t.w.level.Load() < 7 { // A leader of release 0.11.0 may still be at level 6.
		cmd.Counts.Revived = 0
	}
	if !t.Relists() {
		cmd.Counts.RetryMissed, cmd.Counts.ETagMismatches, cmd.Counts.DeniedRead, cmd.Counts.DeniedList = 0, 0, 0, 0
	}
	err = t.commit(ctx, cmd)
	// The key ranges and further names are optional, so drop them if very long keys make the
	// command too large.
	if errors.Is(err, fsm.ErrTooLarge) {
		cmd.ExcludedCopies = cmd.ExcludedCopies[:min(len(cmd.ExcludedCopies), 1)]
		cmd.SourceDirs, cmd.GoneDirs = nil, cmd.GoneDirs[:min(len(cmd.GoneDirs), 1)]
		err = t.commit(ctx, cmd.WithoutKeyRanges())
	}
	if err != nil {
		return false, fmt.Errorf("advance task %d: %w", t.lease.Task, err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.progress = t.progress.Beyond(a.Counts)
	t.done = t.done || a.Done
	if t.task.Kind == fsm.ListTask {
		t.line = a.ToLine
	} else {
		t.from = bytes.Clone(cmd.To)
	}
	return t.yield.Load(), nil
}

// KeepAhead implements transfer.AheadCommitter.
func (t *leasedTask) KeepAhead(ctx context.Context, a transfer.Advance) error {
	if t.w.level.Load() < 7 || a.Audit == nil {
		return nil
	}
	audit, err := t.joinAudit(ctx, a)
	if err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ahead = &fsm.Ahead{Counts: a.Counts, Audit: *audit}
	return nil
}

// joinAudit returns the audit segment of an advance, or a manifest if it has several, because its
// command has room for one.
func (t *leasedTask) joinAudit(ctx context.Context, a transfer.Advance) (*fsm.Segment, error) {
	var segments []fsm.Segment
	for _, s := range append([]transfer.Segment{*a.Audit}, a.Overflow...) {
		stored := protocol.StateSegment(&s)
		stored.Totals = s.Totals
		segments = append(segments, *stored)
	}
	if len(segments) == 1 {
		return &segments[0], nil
	}
	joined, err := manifest.Append(ctx, t.w.cfg.Spool, segments)
	return &joined, err
}

// PlanUpload implements transfer.Committer.
func (t *leasedTask) PlanUpload(ctx context.Context, u transfer.Upload) error {
	cmd := fsm.PlanUpload{Task: t.lease.Task, Epoch: t.lease.Epoch, Key: []byte(u.Key), Known: u.Known, Planned: u.Planned.UnixNano()}
	return t.commitUpload(ctx, "plan", u.Key, cmd)
}

// OpenUpload implements transfer.Committer.
func (t *leasedTask) OpenUpload(ctx context.Context, u transfer.Upload) error {
	cmd := fsm.OpenUpload{Task: t.lease.Task, Epoch: t.lease.Epoch, Key: []byte(u.Key), ID: u.ID, Version: u.Version, Part: u.PartSize}
	return t.commitUpload(ctx, "open", u.Key, cmd)
}

// KeepsDeadLinks implements transfer.DeadLinkCommitter.
func (t *leasedTask) KeepsDeadLinks() bool { return t.w.level.Load() >= 7 }

// Relists implements transfer.RelistingCommitter.
func (t *leasedTask) Relists() bool { return t.w.level.Load() >= 7 }

// CheckpointUpload implements transfer.CheckpointCommitter.
func (t *leasedTask) CheckpointUpload(ctx context.Context, key, id string, c *transfer.Checkpoint) error {
	cmd := fsm.CheckpointUpload{Task: t.lease.Task, Epoch: t.lease.Epoch, Key: []byte(key), ID: id}
	if c != nil {
		cmd.Checkpoint = &fsm.Checkpoint{Segment: *protocol.StateSegment(&c.Segment), Bytes: c.Bytes}
	}
	return t.commitUpload(ctx, "checkpoint", key, cmd)
}

// CloseUpload implements transfer.Committer.
func (t *leasedTask) CloseUpload(ctx context.Context, key string) error {
	cmd := fsm.CloseUpload{Task: t.lease.Task, Epoch: t.lease.Epoch, Key: []byte(key)}
	return t.commitUpload(ctx, "close", key, cmd)
}

func (t *leasedTask) commitUpload(ctx context.Context, verb, key string, cmd fsm.Command) error {
	if err := t.commit(ctx, cmd); err != nil {
		return fmt.Errorf("%s upload of %q: %w", verb, key, err)
	}
	return nil
}

// Split implements transfer.Committer.
func (t *leasedTask) Split(ctx context.Context, at string, atLine int64) error {
	cmd := fsm.SplitTask{Task: t.lease.Task, Epoch: t.lease.Epoch, At: protocol.KeyBound(at), AtLine: atLine}
	err := t.commit(ctx, cmd)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fsm.ErrBadRange), errors.Is(err, fsm.ErrInvalid), errors.Is(err, protocol.ErrRefused):
		err = fmt.Errorf("%w: %w", transfer.ErrSplitRefused, err)
	}
	return fmt.Errorf("split task %d: %w", t.lease.Task, err)
}

// Progress implements transfer.Committer.
func (t *leasedTask) Progress(c transfer.Counts) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.progress = c
}

// commit sends a command repeatedly until its outcome is known or the lease is lost. A lost
// response does not show whether the leader applied the command, and resending is safe because the
// state machine detects duplicates.
func (t *leasedTask) commit(ctx context.Context, cmd fsm.Command) error {
	data, err := fsm.EncodeAt(int(t.w.level.Load()), cmd)
	if err != nil {
		return err
	}
	return t.send(ctx, protocol.SyncRequest{Commands: [][]byte{data}})
}

func (t *leasedTask) send(ctx context.Context, req protocol.SyncRequest) error {
	for delays := leaderBackoff(); ; {
		if err := t.Check(); err != nil {
			return err
		}
		resp, err := t.w.sync(ctx, req)
		if err == nil {
			return t.fenceIfStale(resp.Results[0].Err())
		}
		if errors.Is(err, protocol.ErrRefused) {
			return err
		}
		if !tick.Sleep(ctx, delays.NextBackOff()) {
			return context.Cause(ctx)
		}
	}
}

// fenceIfStale marks the task as lost and returns transfer.ErrFenced if err means that the worker
// no longer holds the lease.
func (t *leasedTask) fenceIfStale(err error) error {
	if errors.Is(err, fsm.ErrStaleEpoch) || errors.Is(err, fsm.ErrNoTask) || errors.Is(err, fsm.ErrNoJob) {
		t.lost.Store(true)
		return fmt.Errorf("%w: %w", transfer.ErrFenced, err)
	}
	return err
}

// Limits on how much quota a task reserves in advance. Higher values need fewer commits, but more
// quota is lost if the node dies.
const (
	objectsAhead = 256
	bytesAhead   = 256 << 20
)

// reservation is a task's portion of its job's stop_after quota. It needs no lock, because the
// engine admits one object at a time, and none after the task has ended.
type reservation struct{ used, granted fsm.Quota }

// Metered implements transfer.QuotaLease.
func (t *leasedTask) Metered() bool { return t.job.Limits.StopAfter.Metered() }

// Admit implements transfer.QuotaLease. When the task runs out of quota, it tries to double its
// reservation. If that is rejected, it asks for less, down to a single object.
func (t *leasedTask) Admit(ctx context.Context, size int64) error {
	q, one := &t.quota, fsm.Quota{Objects: 1, Bytes: max(size, 0)}
	ahead := fsm.Quota{Objects: min(q.used.Objects, objectsAhead), Bytes: min(q.used.Bytes, bytesAhead)}
	for !q.granted.Covers(q.used.Add(one)) {
		if ahead.Objects == 0 {
			ahead.Bytes = 0
		}
		switch err := t.reserve(ctx, one.Add(ahead)); {
		case err == nil:
		case !errors.Is(err, fsm.ErrQuota):
			return err
		case ahead.Objects == 0:
			return transfer.ErrStopped
		default:
			ahead = fsm.Quota{Objects: ahead.Objects / 4, Bytes: ahead.Bytes / 4}
		}
	}
	q.used = q.used.Add(one)
	return nil
}

// returnQuota returns the quota that the task reserved but did not use.
func (t *leasedTask) returnQuota(ctx context.Context) error {
	if t.quota.granted == t.quota.used {
		return nil
	}
	return t.reserve(ctx, fsm.Quota{})
}

func (t *leasedTask) reserve(ctx context.Context, more fsm.Quota) error {
	if err := t.commit(ctx, fsm.Reserve{Task: t.lease.Task, Epoch: t.lease.Epoch, Used: t.quota.used, More: more}); err != nil {
		return fmt.Errorf("reserve quota for task %d: %w", t.lease.Task, err)
	}
	t.quota.granted = t.quota.used.Add(more)
	return nil
}

// sharedUploads holds the latest known state of the parts that other tasks send for a task's
// uploads.
type sharedUploads struct {
	mu      sync.Mutex
	known   map[uploadName][]transfer.Share
	changed chan struct{} // closed and replaced on each update
}

type uploadName struct{ key, id string }

// start initializes the delegated part ranges from the task's assignment.
func (s *sharedUploads) start(t *fsm.Task) {
	s.known, s.changed = map[uploadName][]transfer.Share{}, make(chan struct{})
	for _, u := range t.Uploads {
		if up := protocol.EngineUpload(u); len(up.Shares) > 0 {
			s.known[uploadName{up.Key, up.ID}] = up.Shares
		}
	}
}

// update replaces the delegated part ranges of one upload.
func (s *sharedUploads) update(u *protocol.SharedUpload) {
	shares := make([]transfer.Share, len(u.Shares))
	for i, sh := range u.Shares {
		shares[i] = protocol.EngineShare(sh)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.known[uploadName{string(u.Key), u.ID}] = shares
	close(s.changed)
	s.changed = make(chan struct{})
}

// Shares implements transfer.SharingCommitter.
func (t *leasedTask) Shares(key, uploadID string) ([]transfer.Share, <-chan struct{}) {
	s := &t.shares
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.known[uploadName{key, uploadID}], s.changed
}

// ShareParts implements transfer.SharingCommitter.
func (t *leasedTask) ShareParts(ctx context.Context, key string, size int64, first, end int) error {
	return t.commitShare(ctx, "share", key, size, first, end, false)
}

// ReclaimParts implements transfer.SharingCommitter.
func (t *leasedTask) ReclaimParts(ctx context.Context, key string, size int64, first, end int) error {
	return t.commitShare(ctx, "reclaim", key, size, first, end, true)
}

func (t *leasedTask) commitShare(ctx context.Context, verb, key string, size int64, first, end int, back bool) error {
	err := t.commit(ctx, fsm.ShareParts{
		Task: t.lease.Task, Epoch: t.lease.Epoch, Key: []byte(key), First: int64(first), End: int64(end), Size: size, Back: back,
	})
	if errors.Is(err, fsm.ErrBadRange) || errors.Is(err, fsm.ErrInvalid) || errors.Is(err, fsm.ErrNotPending) || errors.Is(err, protocol.ErrRefused) {
		err = fmt.Errorf("%w: %w", transfer.ErrSplitRefused, err)
	}
	if err != nil {
		return fmt.Errorf("%s parts %d to %d of %q: %w", verb, first+1, end, key, err)
	}
	return nil
}
