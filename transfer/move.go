package transfer

import (
	"context"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/internal/overlap"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/mediatype"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// This file connects package move to the engine.

// MoveOptions configures how a job deletes the source objects whose copies are proven.
type MoveOptions = move.Options

// Move holds the options of a job that moves objects, and its state on this node.
type Move struct {
	MoveOptions
	// OnLeftover, if not nil, gets each recent temporary file of another job at the destination.
	OnLeftover func(key string)

	probes overlap.Cache[bool]
	marker move.Marker

	mu        sync.Mutex
	emptyDirs []string // the directories that listings have found, and that a scan has yet to remove
}

// Close removes the job's marker from the destination. It must be called after the last task of a
// pass, while the stores are open. The receiver may be nil.
func (m *Move) Close() {
	if m != nil {
		m.marker.Remove()
	}
}

// takeEmptyDir reports whether the move will remove an empty directory that a listing has omitted.
// The receiver may be nil.
func (m *Move) takeEmptyDir(key string) bool {
	if m == nil || m.EmptyDirs != move.DeleteEmptyDirs {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.emptyDirs = append(m.emptyDirs, key)
	return true
}

// removeEmptyDirs removes the directories of takeEmptyDir. They have no copy, and so get no record.
func (t *taskRun) removeEmptyDirs(ctx context.Context) error {
	m := t.job.Move
	if m == nil {
		return nil
	}
	m.mu.Lock()
	dirs := m.emptyDirs
	m.emptyDirs = nil
	m.mu.Unlock()
	for _, dir := range dirs {
		if err := t.moveRules().PruneDir(ctx, moveEnv{t}, dir); request.IsAborted(err) {
			return err
		} else if err != nil {
			t.engine.Log.Warn("failed to remove an empty directory", "job", t.job.ID, "task", t.task.ID, "key", dir, "error", err)
		}
	}
	return nil
}

// handsOff reports whether an application may take the job's copies at any time.
func (job *Job) handsOff() bool { return job.Move != nil && job.Move.Handoff }

// withHandoffHint adds advice to the reason why a copy of a move is missing.
func (job *Job) withHandoffHint(reason string) string {
	if job.Move == nil || job.Move.Handoff {
		return reason
	}
	return reason + move.HandoffHint
}

// flushUntaken flushes the keys whose directories still exist.
func (t *taskRun) flushUntaken(ctx context.Context, keys []string) error {
	for _, key := range slices.CompactFunc(keys, func(a, b string) bool { return parent(a) == parent(b) }) {
		if err := t.requests.Destination().Flush(ctx, []string{key}); err != nil && store.ClassOf(err) != store.NotFound {
			return err
		}
	}
	return nil
}

// meetTemporary passes the temporary objects that a scan finds to package move. dst may be nil.
func (s *scanRun) meetTemporary(dst *store.Object) {
	if s.job.Move == nil || dst == nil || !store.IsTemporary(dst.Key) {
		return
	}
	late, suspect := s.moveRules().MeetTemporary(moveEnv{s.taskRun}, dst)
	if late != nil {
		s.batch.note(s.batch.unanswered.Add(late))
	}
	if suspect && !strings.Contains(dst.Key, s.job.Nonce) && s.job.Move.OnLeftover != nil {
		s.job.Move.OnLeftover(dst.Key)
	}
}

// spoolForMove adds the segments that only the advances of a move have.
func (t *taskRun) spoolForMove(ctx context.Context, b *batch, a *Advance) (err error) {
	if t.job.Move == nil || t.task.Move {
		return nil
	}
	if !t.job.Source.Abilities().HasDirectories() && !t.job.Follower {
		a.Folders, err = b.records.Spool(ctx, t.engine.Spool, record.FolderLine)
	}
	if err == nil {
		a.Unanswered, err = b.unanswered.Spool(ctx, t.engine.Spool, record.AnyLine)
	}
	return err
}

// recoverMoves makes the listings of a move undo the deletions that a crash has interrupted.
func (job *Job) recoverMoves() {
	if files, ok := job.Source.(store.FileRemover); ok {
		files.RecoverWhileListing()
	}
}

// previewMoves returns a function that marks the objects that the job would delete from the source,
// adds the requests of move.Handler for them, and calls visit.
func (job *Job) previewMoves(visit func(Preview) error) func(Preview) error {
	return func(v Preview) error {
		if job.Move != nil && v.endsWithCopy() {
			v.ToMove, v.Kept = true, job.Filter.KeepReason(v.Key)
		}
		if e := &v.Effort; v.ToMove && v.Kept == "" {
			check := int64(1)
			if properties.MustReadTags(job.Source, false) {
				check++
			}
			e.Reads += check + 1
			if v.Present { // The move has to prove the copy.
				e.Reads, e.Looks = e.Reads+2*check-1, e.Looks+2
			}
		}
		return visit(v)
	}
}

// endsWithCopy reports whether the destination would have a copy of the object after the pass.
func (v *Preview) endsWithCopy() bool {
	if v.Refused || v.Fails {
		return false
	}
	return v.Action == "copy" || v.Action == "skip"
}

// moveList runs a move task. It ignores the records that nominate no object, and all of them if the
// job has been edited to stop moving.
func (t *taskRun) moveList(ctx context.Context) error {
	lines, err := t.readList(ctx)
	if err != nil {
		return err
	}
	unanswered := make([][]byte, len(t.task.Unanswered))
	for i, seg := range t.task.Unanswered {
		if unanswered[i], err = t.engine.Spool.Get(ctx, seg.Name); err != nil {
			return record.SpoolError(ctx, "read the unanswered writes", record.SegmentLost, err)
		}
	}
	task, err := t.moveRules().NewTask(moveEnv{t}, unanswered)
	if err != nil {
		return err
	}
	began := t.engine.Now()
	return t.newPipeline(true, t.newListSplitter(lines)).run(ctx, func(ctx context.Context) (item, bool, error) {
		for {
			it, ok, err := lines.take()
			if err != nil || !ok {
				return item{}, false, err
			}
			r := it.nominee.Record
			if t.job.Move == nil || !nominates(r, t.task.SkipsFolders) {
				continue
			}
			if err := t.wait(ctx, t.job.Move.Due(r, began, t.job.SourceOffset).Sub(t.engine.Now())); err != nil {
				return item{}, false, err
			}
			return it, true, task.Prepare(ctx, it.nominee, len(lines.sizes))
		}
	})
}

// nominates reports whether a move task should try to delete the source object of a record.
func nominates(r *record.Record, skipsFolders bool) bool {
	if skipsFolders && r.IsFolder() { // Another task moves the markers, after their contents.
		return false
	}
	return r.Outcome == record.Copied || r.Outcome == record.Skipped
}

// nominatedItem parses a line of a move task.
func nominatedItem(line string) (item, error) {
	r, err := record.Decode([]byte(line))
	if err != nil {
		return item{}, err
	}
	src := &store.Object{Key: r.RawKey(), Size: r.Size, ModTime: r.ModTime, ETag: r.Version}
	return item{src: src, verdict: compare.Undecided, nominee: &move.Nominee{Record: r}}, nil
}

// wait waits for the given time, without letting the task appear stalled.
func (t *taskRun) wait(ctx context.Context, d time.Duration) error {
	for ; d > 0; d -= time.Second {
		if t.stopping() {
			return ErrStopped
		}
		limit.ReportProgress(t.lease, 1)
		if err := t.engine.Sleep(ctx, min(d, time.Second)); err != nil {
			return err
		}
	}
	return nil
}

// moveRules returns what package move needs to know about the job and the task.
func (t *taskRun) moveRules() move.Rules {
	rules := move.Rules{
		Filter: t.job.Filter, Now: t.engine.Now, SourceOffset: t.job.SourceOffset, Skew: t.job.Skew, Started: t.startTime(),
		Takeover: t.task.Takeover, Listed: t.job.List != nil, Single: t.job.SingleKey != nil, Follower: t.job.Follower,
		Restored: t.job.Restored,
	}
	if m := t.job.Move; m != nil {
		rules.Options, rules.Marker = &m.MoveOptions, &m.marker
	}
	return rules
}

// beforeMove wraps the handler that copies the objects of a move.
func (t *taskRun) beforeMove(copies handler.Handler) handler.Handler {
	unpack := func(k handler.Key) (move.Env, bool) {
		it, w := itemOf(k)
		return moveEnv{w.taskRun}, it.deferred != nil
	}
	late := !t.job.Destination.Abilities().WritesByRename()
	return move.Copies{Handler: copies, Rules: t.moveRules(), WritesLate: late, Wait: t.wait, Unpack: unpack}
}

func (t *taskRun) newMoveHandler() handler.Handler {
	return move.Handler{Rules: t.moveRules(), Unpack: func(k handler.Key) (move.Env, *move.Nominee) {
		it, w := itemOf(k)
		return moveEnv{w.taskRun}, it.nominee
	}}
}

// moveEnv implements move.Env.
type moveEnv struct{ *taskRun }

// Find implements move.Env.
func (e moveEnv) Find(ctx context.Context, s request.Store, key string) (*store.Object, error) {
	return e.findChanged(ctx, s, key)
}

// Once implements move.Env.
func (e moveEnv) Once(ctx context.Context, name string, test func() (bool, error)) (bool, error) {
	return e.job.Move.probes.Once(ctx, e.job.Pass, name, test)
}

// OverlapIsVisible implements move.Env.
func (e moveEnv) OverlapIsVisible() bool {
	job := e.job
	if job.Nested {
		return true
	}
	return job.SourceBucketName != "" && job.SourceBucketName == job.DestinationBucketName &&
		job.SourceEndpoint == job.DestinationEndpoint
}

// Probe implements move.Env.
func (e moveEnv) Probe(ctx context.Context, dir string, at []string) (bool, error) {
	result, err := e.prober().Probe(ctx, dir, at, false)
	return result == mount.Same, err
}

// CanRemoveTemp implements move.Env. Deleting a key that does not exist shows whether that is
// allowed.
func (e moveEnv) CanRemoveTemp(ctx context.Context, sample string) (bool, error) {
	to := e.requests.Destination()
	if e.job.hasDirectories() {
		return true, nil
	}
	if bucket := e.job.DestinationBucket; bucket != nil {
		found, hidden := bucket.BucketFeatures(ctx)
		const keeps = store.FeatureVersions | store.FeatureRetention
		if found&keeps != 0 {
			return false, nil
		}
		if hidden { // A recent object shows what the bucket does with new ones.
			o, err := to.Stat(ctx, sample)
			if err != nil || o.Features&keeps != 0 || e.engine.Now().Sub(storedAt(&o)) > 24*time.Hour {
				return false, abortedOnly(ctx, err)
			}
		}
	}
	return e.Once(ctx, "removable", func() (bool, error) {
		err := to.Delete(ctx, e.probeName("removable"))
		if class := store.ClassOf(err); class == store.Auth || class == store.Permanent {
			return false, nil
		}
		return err == nil, err
	})
}

// PutTemp implements move.Env.
func (e moveEnv) PutTemp(ctx context.Context, key string, condition store.Condition) error {
	return e.prober().PutTemp(ctx, key, condition)
}

// RemoveTemp implements move.Env.
func (e moveEnv) RemoveTemp(key string) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	to := e.job.Destination
	if versioned, _ := overlap.Keeps(ctx, e.job.DestinationBucket); versioned && versions.RemoveTemporary(ctx, to, key) == nil {
		return
	}
	if err := Retry(ctx, func() error { return to.Delete(ctx, key) }); err != nil {
		e.engine.Log.Warn("failed to delete a temporary object", "job", e.job.ID, "task", e.task.ID, "key", key, "error", err)
	}
}

// Copy implements move.Env.
func (e moveEnv) Copy(ctx context.Context, src *store.Object) error {
	res, _ := e.replaceObject(ctx, e.copyEnv(), objectcopy.Request{Source: src}, &item{verdict: compare.Absent})
	return res.Err
}

// Fingerprint implements move.Env.
func (e moveEnv) Fingerprint(src *store.Object, details *store.Metadata) string {
	return e.job.rules().Fingerprint(src, src.Features, details)
}

// SourceKeepsVersions implements move.Env.
func (e moveEnv) SourceKeepsVersions(ctx context.Context) bool {
	if e.job.SourceBucket == nil {
		return false
	}
	found, _ := e.job.SourceBucket.BucketFeatures(ctx)
	return found&store.FeatureVersions != 0
}

// Losses implements move.Env. The record of a skipped object lists none of them.
func (e moveEnv) Losses(ctx context.Context, src, dst *store.Object) ([]string, error) {
	lost, err := objectcopy.LossesOfMove(ctx, e.copyEnv(), src, dst)
	// Keep one line of every kind, however many there are.
	var lines []string
	for _, l := range lost {
		lines = record.MergeLosses(lines, record.LossLines([]store.Loss{l}))
	}
	return lines, err
}

// InfersType implements move.Env.
func (e moveEnv) InfersType(ctx context.Context, src *store.Object) bool {
	to := e.requests.Destination()
	if src.Meta == nil || src.Kind != store.KindObject || to.Raw.Abilities().Metadata {
		return false
	}
	inferred, final := e.job.rules().TypeByName(src)
	if !final {
		// If the file cannot be read, its type counts as lost.
		_ = to.Call(ctx, request.OpGet, func(ctx context.Context) error {
			file, _, err := to.Raw.Open(ctx, src.Key, store.OpenOptions{Length: -1})
			if err != nil {
				return err
			}
			defer file.Close()
			head, err := io.ReadAll(io.LimitReader(file, mediatype.SniffLength))
			inferred = mediatype.ByContent(head)
			return err
		})
	}
	plain := strings.NewReplacer(" ", "", "; charset=utf-8", "", ";charset=utf-8", "")
	return plain.Replace(strings.ToLower(src.Meta.ContentType)) == plain.Replace(strings.ToLower(inferred))
}
