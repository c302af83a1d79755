package worker

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/backlog"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// openJobs keeps the stores of jobs open between tasks.
type openJobs struct {
	open  Open
	renew Renew // if nil, an edited job is reopened
	log   *slog.Logger

	mu      sync.Mutex
	entries map[protocol.JobKey]*openJob
	version uint64                 // incremented whenever an entry or its revision changes
	closing map[chan struct{}]bool // one channel for each job that is being closed, until it is closed too
}

// openJob is one pass of a job that is open or being opened.
type openJob struct {
	ready     chan struct{} // closed once job, preflight and err are set
	job       *transfer.Job
	preflight protocol.Preflight
	err       error
	stamp     sync.Once
	unordered fsm.Unordered // the stores that were opened with list_order=none
	// excludesContents is the value that fsm.Job.ExcludesContents had when the job was opened.
	excludesContents bool

	backlogMu     sync.Mutex
	backlogLoaded bool // whether job.Carried has been loaded

	// Guarded by openJobs.mu.
	spec     []byte // the spec currently in effect
	revision uint64 // revision of spec
	guard    *fsm.Guard
	guarded  bool // whether a pass has fixed guard
	users    int
	retired  bool             // set once the entry is removed, so that its last user closes it
	traffic  *request.Traffic // the job's byte counters; nil until the job is open
	reported protocol.Flow    // the part of traffic that has been reported to the leader
}

// forPass returns the transfer.Job that all tasks of the pass share. The first call fills in the
// pass-specific values, because the job may have been opened before the pass started.
func (e *openJob) forPass(job *fsm.Job, cfg *Config) *transfer.Job {
	e.stamp.Do(func() {
		stampPass(e.job, job)
		ApplyGuard(e.job, job, cfg.Spool)
		e.job.ListingNode = e.listingNode(job, cfg)
		if cfg.Ledger != nil && !job.IsFollower() {
			e.job.Ledger, e.job.Checked = cfg.Ledger(job), job.NeedsCheck()
		}
	})
	if p, ok := e.job.Authors.(*protection); ok {
		p.update(job.Filled)
	}
	if d := e.job.Deletes; d != nil && d.Sharing != nil {
		d.Sharing.(*sharing).update(job.Sharing)
	}
	return e.job
}

// bindGuard reports whether the entry can serve a job with its current guard. The first use during a
// pass determines the guard. The caller must hold openJobs.mu.
func (e *openJob) bindGuard(key protocol.JobKey, job *fsm.Job) bool {
	if !key.IsRunning(job) {
		return true
	}
	// The moved objects were read when the job was opened.
	if !e.guarded && (e.guard.Equal(job.Guard) || !cmp.Or(job.Guard, &fsm.Guard{}).Moved) {
		e.guard, e.guarded = job.Guard, true
	}
	return e.guard.Equal(job.Guard)
}

// isOutdated reports whether the entry was opened under an assumption that no longer holds for job.
func (e *openJob) isOutdated(job *fsm.Job) bool {
	// A job is opened before its pass starts, which may change the meaning of its patterns.
	return e.trustsOrder(job.Unordered) || job.ExcludesContents && !e.excludesContents
}

// trustsOrder reports whether a store that has since been found to list out of order was opened
// without list_order=none.
func (e *openJob) trustsOrder(now fsm.Unordered) bool {
	return now.Source && !e.unordered.Source || now.Destination && !e.unordered.Destination
}

func newOpenJobs(open Open, renew Renew, log *slog.Logger) *openJobs {
	return &openJobs{open: open, renew: renew, log: log, entries: map[protocol.JobKey]*openJob{}, closing: map[chan struct{}]bool{}}
}

// acquire returns the open job, opening it first if necessary. If the job's spec has changed, the
// job is updated or reopened. The caller must call release unless there is an error.
func (o *openJobs) acquire(ctx context.Context, key protocol.JobKey, job *fsm.Job) (*openJob, error) {
	o.mu.Lock()
	e := o.entries[key]
	if e != nil && (e.isOutdated(job) || !e.bindGuard(key, job) || !o.refresh(e, job)) {
		o.drop(key, e)
		e = nil
	}
	if e != nil {
		e.users++
		o.mu.Unlock()
		return o.await(ctx, e)
	}
	e = &openJob{spec: job.Spec, revision: job.Revision, unordered: job.Unordered, guard: job.Guard, ready: make(chan struct{}), users: 1}
	e.excludesContents = job.ExcludesContents
	e.bindGuard(key, job)
	o.entries[key] = e
	o.version++
	o.mu.Unlock()

	e.job, e.preflight, e.err = o.open(ctx, job)
	if e.err == nil {
		e.job.Traffic = cmp.Or(e.job.Traffic, &request.Traffic{})
		e.job.ConfirmStamps(ctx)
		e.preflight.LeftBehind = e.job.SourceFeatures(ctx)
		named := append(e.job.FileFeatures(), e.job.SampleAnnotations(ctx, job.LeftBehind)...)
		e.preflight.FileFeatures = strings.Join(named, ",")
	}
	close(e.ready)
	o.mu.Lock()
	if e.err == nil {
		e.traffic, e.reported = e.job.Traffic, flowOf(e.job.Traffic)
	} else if o.entries[key] == e {
		o.drop(key, e)
	}
	o.mu.Unlock()
	return o.await(ctx, e)
}

// refresh updates an open job to the given spec in place, so that running tasks see the change too,
// and reports whether it succeeded. An older spec comes from a delayed response, and is ignored.
// The caller must hold mu.
func (o *openJobs) refresh(e *openJob, job *fsm.Job) bool {
	if job.Revision < e.revision || bytes.Equal(e.spec, job.Spec) {
		return true
	}
	select {
	case <-e.ready:
	default:
		return false // it is still being opened with the old spec, and might fail because of that
	}
	if o.renew == nil || e.err != nil || o.renew(e.spec, job, e.job) != nil {
		return false
	}
	e.spec, e.revision = job.Spec, job.Revision
	o.version++
	return true
}

// update applies a new spec to an open job or, if that is not possible, makes the next user reopen
// the job. It reports whether the job was outdated, and whether running tasks now use the new spec.
func (o *openJobs) update(key protocol.JobKey, job *fsm.Job) (outdated, taken bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	e := o.entries[key]
	if e == nil || job.Revision <= e.revision {
		return false, false
	}
	if taken = o.refresh(e, job); !taken {
		o.drop(key, e)
	}
	return true, taken
}

// await waits until an entry has been opened. If it returns an error, it has already released the
// entry.
func (o *openJobs) await(ctx context.Context, e *openJob) (*openJob, error) {
	var err error
	select {
	case <-e.ready:
		err = e.err
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	if err != nil {
		o.release(e)
		return nil, err // the error already has enough context
	}
	return e, nil
}

// release drops one reference to an entry.
func (o *openJobs) release(e *openJob) {
	o.mu.Lock()
	defer o.mu.Unlock()
	e.users--
	o.closeUnused(e)
}

// retire closes the given jobs as soon as they are no longer in use.
func (o *openJobs) retire(keys []protocol.JobKey) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, key := range keys {
		if e := o.entries[key]; e != nil {
			o.drop(key, e)
		}
	}
}

// drop removes an entry from the map, and closes it if it is unused. The caller must hold mu.
func (o *openJobs) drop(key protocol.JobKey, e *openJob) {
	delete(o.entries, key)
	o.version++
	e.retired = true
	o.closeUnused(e)
}

// closeUnused closes an entry if it is retired and has no users. It does so in the background, because
// closing a directory on a hung mount may block. The caller must hold mu.
func (o *openJobs) closeUnused(e *openJob) {
	if !e.retired || e.users > 0 || e.job == nil {
		return
	}
	job, done := e.job, make(chan struct{})
	e.job, o.closing[done] = nil, true
	go func() {
		defer close(done)
		if err := store.CatchPanic(func() error { return closeJob(job) }); err != nil {
			o.log.Warn("cannot close stores cleanly", "job", job.ID, "error", err)
		}
		o.mu.Lock()
		defer o.mu.Unlock()
		delete(o.closing, done)
	}()
}

func closeJob(job *transfer.Job) error {
	job.Move.Close()
	var err error
	if job.Source != nil {
		err = job.Source.Close()
	}
	if job.Destination != nil {
		err = errors.Join(err, job.Destination.Close())
	}
	if job.List != nil {
		err = errors.Join(err, job.List.Text.Close())
	}
	return err
}

// describe adds the open passes and their revisions to a poll, unless the leader has acknowledged
// this version of the list.
func (o *openJobs) describe(req *protocol.SyncRequest, acknowledged uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	req.OpenedVersion, req.OpenedOmitted = o.version, acknowledged != 0 && acknowledged == o.version
	if req.OpenedOmitted {
		return
	}
	for key, e := range o.entries {
		req.Opened, req.Revisions = append(req.Opened, key), append(req.Revisions, e.revision)
	}
}

// closeAll closes all jobs, and waits for that. A job that is still in use is closed by its last user.
func (o *openJobs) closeAll() {
	o.mu.Lock()
	for key, e := range o.entries {
		o.drop(key, e)
	}
	closing := maps.Clone(o.closing)
	o.mu.Unlock()
	for done := range closing {
		<-done
	}
}

// invalidate closes a job as soon as it is no longer in use, and makes the next user reopen it.
func (o *openJobs) invalidate(key protocol.JobKey, e *openJob) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.entries[key] == e {
		o.drop(key, e)
	}
}

// flows returns the bytes that each open job has transferred since the previous call.
func (o *openJobs) flows() (byJob map[string]protocol.Flow) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for key, e := range o.entries {
		if e.traffic == nil {
			continue
		}
		if now := flowOf(e.traffic); now != e.reported {
			if byJob == nil {
				byJob = map[string]protocol.Flow{}
			}
			byJob[key.ID], e.reported = protocol.Flow{Sent: now.Sent - e.reported.Sent, Read: now.Read - e.reported.Read}, now
		}
	}
	return byJob
}

func flowOf(t *request.Traffic) protocol.Flow {
	return protocol.Flow{Sent: t.BytesWritten.Load(), Read: t.BytesRead.Load() + t.ReadBack.Load()}
}

// checkPlaces returns an error if the source or destination path no longer resolves to the
// directory that was opened.
func (e *openJob) checkPlaces(ctx context.Context) error {
	for _, side := range []any{e.job.Source, e.job.Destination} {
		if s, ok := side.(store.Identifier); ok {
			if err := s.SamePlace(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// preflightReport returns the successful preflight for an open job at the given spec revision.
func (e *openJob) preflightReport(key protocol.JobKey, revision uint64) protocol.Preflight {
	p := e.preflight
	p.Job, p.Revision, p.OK = key, revision, true
	return p
}

// stampPass copies the values that are known only once a pass has started into an open job. It also
// shifts the filter's times back if the source's clock is behind, because objects then have older
// modification times than they should. The offset comes from the state, so all nodes use the same
// one.
func stampPass(opened *transfer.Job, j *fsm.Job) {
	opened.ID, opened.Nonce, opened.Type = j.ID, hex.EncodeToString(j.Nonce), j.Type
	opened.Pass, opened.Edited, opened.PropertiesDue = j.Pass, j.Unseen, j.RefreshesProperties
	opened.PassStart, opened.PrevStart, opened.PrevEnd = timeOf(j.PassClock), timeOf(j.PrevStart), timeOf(j.PrevEnd)
	opened.PrevWrote, opened.Skew = timeOf(j.PrevWrote), time.Duration(j.SkewNanos)
	opened.LastPass, opened.Submitted, opened.ACLsDue = j.InAttempt, timeOf(j.Submitted), j.ACLsDue
	opened.Restored, opened.Relisted = j.RepeatsLostWork(), j.Relisted > 0
	stampWatch(opened, j)
	if opened.Filter != nil {
		opened.Filter.PassStart = timeOf(cmp.Or(j.PassClock, j.Started))
	}
	if f := opened.Filter; f != nil && !f.Since.IsZero() && j.PassClock != 0 {
		behind := min(0, time.Duration(j.PassClock-j.Started))
		f.Since = f.Since.Add(behind)
		if !f.CatchUp.Modified.IsZero() {
			f.CatchUp.Modified = f.CatchUp.Modified.Add(behind)
		}
	}
}

// stampWatch is the part of stampPass for jobs that follow changes.
func stampWatch(opened *transfer.Job, j *fsm.Job) {
	opened.Follower = j.IsFollower()
	opened.Watched = opened.Follower || j.Limits.Watch.Enabled()
	if j.PassClock != 0 {
		opened.SourceOffset = time.Duration(j.PassClock - j.Started)
	}
	if opened.Follower && opened.Filter != nil {
		opened.Filter.Now = func() time.Time { return time.Now().Add(opened.SourceOffset) }
	}
}

func timeOf(unixNano int64) time.Time {
	if unixNano == 0 {
		return time.Time{}
	}
	return time.Unix(0, unixNano)
}

// loadBacklog loads the backlog of earlier passes, once for all tasks of a pass on this node. The
// backlog only makes the pass stricter, so an unreadable segment does not fail the task. The pass
// then treats all keys as unverified.
func (e *openJob) loadBacklog(ctx context.Context, spool transfer.Spool, job *fsm.Job, log *slog.Logger) error {
	e.backlogMu.Lock()
	defer e.backlogMu.Unlock()
	if e.backlogLoaded || len(job.Carried) == 0 {
		return nil
	}
	var lost []error
	if err := LoadBacklog(ctx, spool, e.job, job.Carried, func(err error) { lost = append(lost, err) }); err != nil {
		return err
	}
	if len(lost) > 0 {
		log.Warn("cannot read a list of keys left unfinished by earlier passes, so this pass will not rely on modification times", "job", job.ID,
			"files", len(lost), "error", lost[0])
	}
	e.backlogLoaded = true
	return nil
}

// LoadBacklog sets job.Carried to the keys of the given backlog entries. If it cannot read a
// segment, it calls the function unread and treats all keys as unverified. It fails only if ctx is
// canceled.
func LoadBacklog(ctx context.Context, spool transfer.Spool, job *transfer.Job, pieces []fsm.BacklogEntry, unread func(error)) error {
	undone, err := backlogEntries(ctx, spool, pieces, unread)
	if err != nil {
		return err
	}
	job.Carried, err = transfer.LoadBacklog(ctx, spool, job, undone, unread)
	return err
}

// backlogEntries converts backlog entries to the engine's form, expanding manifests into their
// segments.
func backlogEntries(ctx context.Context, spool transfer.Spool, list []fsm.BacklogEntry, unread func(error)) (undone []backlog.Entry, err error) {
	for _, u := range list {
		piece := backlog.Entry{
			From: string(u.From), To: string(u.To), Failed: u.Failed, Since: timeOf(u.Since), Window: timeOf(u.Window),
			WindowEnd: timeOf(u.Ended),
		}
		if v := u.Verified; v != nil {
			piece.Verified = &backlog.Rekey{Strip: string(v.Strip), Add: string(v.Add)}
		}
		if u.Segment == nil {
			undone = append(undone, piece)
			continue
		}
		segments := []fsm.Segment{{Name: u.Segment, Lines: u.EndLine}}
		if u.Manifest {
			segments, err = manifest.Read(ctx, spool, segments[0])
			if ctx.Err() != nil {
				return nil, fmt.Errorf("read the keys left unfinished by earlier passes: %w", context.Cause(ctx))
			}
			if err != nil {
				unread(fmt.Errorf("segment %x: %w", u.Segment, err))
				undone = append(undone, piece.Unread())
				continue
			}
		}
		base := int64(0)
		for _, s := range segments {
			from, to := max(u.Line-base, 0), min(u.EndLine-base, s.Lines)
			base += s.Lines
			if from >= to {
				continue
			}
			seg, err := protocol.EngineSegment(s)
			if err != nil {
				unread(err)
				undone = append(undone, piece.Unread())
				continue
			}
			piece.Segment, piece.Line, piece.EndLine = &seg, from, to
			undone = append(undone, piece)
		}
	}
	return undone, nil
}
