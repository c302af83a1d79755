package transfer

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/mediatype"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// This file connects package move to the engine.

// MoveOptions configures how a job deletes the source objects whose copies are proven.
type MoveOptions = move.Options

// Move holds the options of a job that moves objects, and the results of its probes.
type Move struct {
	MoveOptions
	overlaps overlaps
}

// recoverMoves makes the listings of a move undo the deletions that a crash has interrupted.
func (job *Job) recoverMoves() {
	if files, ok := job.Source.(store.FileRemover); ok {
		files.RecoverWhileListing()
	}
}

// previewMoves returns a function that marks the objects that the job would delete from the source,
// and calls visit.
func (job *Job) previewMoves(visit func(Preview) error) func(Preview) error {
	if job.Move == nil {
		return visit
	}
	return func(v Preview) error {
		if (v.Action == "copy" || v.Action == "skip") && !v.Refused && !v.Fails {
			v.ToMove, v.Kept = true, job.Filter.KeepReason(v.Key)
		}
		return visit(v)
	}
}

// moveList runs a move task. It ignores the records that nominate no object, and all of them if the
// job has been edited to stop moving.
func (t *taskRun) moveList(ctx context.Context) error {
	lines, err := t.readList(ctx)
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
			if m := t.job.Move; m != nil && move.Nominates(it.nominee) {
				return it, true, t.wait(ctx, m.Due(it.nominee, began, t.job.SourceOffset).Sub(t.engine.Now()))
			}
		}
	})
}

// nominatedItem parses a line of a move task.
func nominatedItem(line string) (item, error) {
	r := new(record.Record)
	if err := json.Unmarshal([]byte(line), r); err != nil {
		return item{}, fmt.Errorf("decode record: %w", err)
	}
	src := &store.Object{Key: r.RawKey(), Size: r.Size, ModTime: r.ModTime, ETag: r.Version}
	return item{src: src, verdict: compare.Undecided, nominee: r}, nil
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

// beforeMove wraps the handler that copies the objects of a move, and has its writes announced.
func (t *taskRun) beforeMove(copies handler.Handler) handler.Handler {
	t.announcer = moveAnnouncer{moveEnv{&keyWorker{taskRun: t}}}
	return move.Copies{
		Handler: copies, Options: &t.job.Move.MoveOptions, Filter: t.job.Filter, Wait: t.wait,
		Now: t.sourceTime, Listed: t.job.List != nil,
		Unpack: func(k handler.Key) (env move.Env, begun, absent bool) {
			it, w := itemOf(k)
			return moveEnv{w}, it.deferred != nil, it.verdict == compare.Absent
		},
	}
}

// sourceTime returns the present time by the source's clock.
func (t *taskRun) sourceTime() time.Time { return t.engine.Now().Add(t.job.SourceOffset) }

func (t *taskRun) newMoveHandler() handler.Handler {
	h := move.Handler{
		Filter: t.job.Filter, Now: t.sourceTime, Began: t.sourceTime(), Takeover: t.task.Takeover, Intents: new(move.Intents),
	}
	if t.job.Move != nil {
		h.Options = &t.job.Move.MoveOptions
	}
	h.Unpack = func(k handler.Key) (move.Env, *record.Record) {
		it, w := itemOf(k)
		return moveEnv{w}, it.nominee
	}
	return h
}

// moveEnv implements move.Env.
type moveEnv struct{ *keyWorker }

// Find implements move.Env.
func (e moveEnv) Find(ctx context.Context, s request.Store, key string) (*store.Object, error) {
	return e.findChanged(ctx, s, key)
}

// SharesDirectory implements move.Env. It probes each directory once per pass, because a mount or a
// link behind a gateway can join the two sides at any depth.
func (e moveEnv) SharesDirectory(ctx context.Context, dir string) (bool, error) {
	return e.checkOverlap(ctx, dir, func() (bool, error) {
		// If the source is inside the destination, it shows the directory without its first elements.
		return e.appearsAtSource(ctx, dir, slices.Compact(append(pathSuffixes(dir), dir, "")))
	})
}

// Nested implements move.Env.
func (e moveEnv) Nested(ctx context.Context, key string) (bool, error) {
	if e.job.Nested || e.job.SingleKey != nil { // SharesDirectory covers the keys that the job selects.
		return false, nil
	}
	const anywhere = "\x00" // not the prefix of a directory
	return e.checkOverlap(ctx, anywhere, func() (bool, error) {
		within, err := e.withinSource(ctx)
		source, ok := e.job.Source.(store.PathBacked)
		if within || err != nil || !ok {
			return within, err
		}
		// The path of the source within the destination would be a suffix of its own path. A probe
		// creates directories, so it is written only where the destination has the source's object.
		for _, dir := range pathSuffixes(strings.Trim(source.Place(), "/")) {
			if _, err := e.requests.Destination().Stat(ctx, dir+key); request.IsAborted(err) {
				return false, err
			} else if err != nil {
				continue
			}
			if seen, err := e.appearsAtSource(ctx, dir, []string{""}); seen || err != nil {
				return seen, err
			}
		}
		return false, nil
	})
}

// checkOverlap returns the result of probe, which it caches under name for the pass.
func (e moveEnv) checkOverlap(ctx context.Context, name string, probe func() (bool, error)) (bool, error) {
	if e.MayLock(ctx) {
		// A probe could be locked for years. A bucket with locks keeps all versions, so a write or a
		// deletion through another name would lose nothing.
		return false, nil
	}
	return e.job.Move.overlaps.check(ctx, e.job.Pass, name, probe)
}

// MayLock implements move.Env.
func (e moveEnv) MayLock(ctx context.Context) bool {
	_, locks := e.job.destinationKeeps(ctx)
	return locks
}

// TakesClaims implements move.Env.
func (e moveEnv) TakesClaims(ctx context.Context, dst *store.Object) (bool, error) {
	if e.job.hasDirectories() {
		return true, nil
	}
	if e.MayLock(ctx) || dst.Features&store.FeatureRetention != 0 {
		// A claim could be locked for years. Locks also keep the versioning from being turned off.
		if dst.Features&(store.FeatureRetention|store.FeatureVersions) == 0 {
			return false, move.ErrUnprotected
		}
		return false, nil
	}
	return true, e.CheckTempRemovable(ctx)
}

// CheckTempRemovable implements move.Env. It tries one temporary object per pass, so that credentials
// that may not delete do not leave one behind for every object.
func (e moveEnv) CheckTempRemovable(ctx context.Context) error {
	const trial = "\x00claim" // not the prefix of a directory
	removable, err := e.job.Move.overlaps.check(ctx, e.job.Pass, trial, func() (bool, error) {
		key := e.probeName(trial)
		if err := e.requests.Retry(ctx, func() error { return e.PutTemp(ctx, key, e.ClaimToken(), store.Condition{}) }); err != nil {
			return false, fmt.Errorf("write a temporary object to the destination: %w", err)
		}
		err := e.RemoveTemp(ctx, key)
		if class := store.ClassOf(err); class == store.Auth || class == store.Permanent {
			return false, nil // An error would not be cached.
		}
		return err == nil, err
	})
	if err == nil && !removable {
		err = move.ErrTempStays
	}
	return err
}

// Probe implements move.Env.
func (e moveEnv) Probe(ctx context.Context, name string, probe func(key string) (bool, error)) (bool, error) {
	name = "\x00" + name // not the prefix of a directory
	return e.checkOverlap(ctx, name, func() (found bool, err error) {
		key := e.probeName(name)
		err = e.requests.Retry(ctx, func() (err error) {
			found, err = probe(key)
			return err
		})
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		_ = e.RemoveTemp(last, key) // It logs a failure.
		if err != nil {
			return false, fmt.Errorf("test how the destination handles late uploads: %w", err)
		}
		return found, nil
	})
}

// ClaimToken implements move.Env.
func (e moveEnv) ClaimToken() string { return e.job.claimToken() }

func (job *Job) claimToken() string { return job.ID + " " + store.ProbePrefix(job.Nonce, "owner") }

// PutTemp implements move.Env.
func (e moveEnv) PutTemp(ctx context.Context, key, token string, condition store.Condition) error {
	if err := e.lease.Check(); err != nil {
		return err
	}
	opts := store.PutOptions{ModTime: e.engine.Now(), Task: e.task.ID, Condition: condition}
	// The store thus learns from a probe which checksums its server accepts. An upload that was rejected for
	// one might leave an intent.
	body := store.Body{Bytes: []byte(token), Size: int64(len(token))}
	body.Sums = checksum.Sum(checksum.Set{MD5: true, CRC64NVME: true}, body.Bytes)
	return e.requests.Destination().Call(ctx, request.OpPut, func(ctx context.Context) error {
		_, err := e.job.Destination.Put(ctx, key, body, opts)
		return err
	})
}

// RemoveTemp implements move.Env.
func (e moveEnv) RemoveTemp(ctx context.Context, key string) error {
	gone, err := e.removeTempVersions(ctx, key)
	if !gone { // An object that cannot be removed for good must at least not stop other moves.
		err = cmp.Or(e.deleteTemp(ctx, key), err)
	}
	if err != nil && !request.IsAborted(err) {
		e.engine.Log.Warn("failed to delete a temporary object", "job", e.job.ID, "task", e.task.ID, "key", key, "error", err)
	}
	return err
}

// deleteTemp deletes a temporary object. It first tries a request that cannot arrive late and remove the
// next one of that name.
func (e moveEnv) deleteTemp(ctx context.Context, key string) error {
	to := e.requests.Destination()
	expires, _ := e.deletesExpire(ctx, "destination", request.Client.Destination) // An error counts as no.
	if deleter, ok := to.Raw.(store.ExpiringDeleter); ok && expires {
		err := to.Call(ctx, request.OpDelete, func(ctx context.Context) error { return deleter.DeleteExpiring(ctx, key, "") })
		if err == nil {
			return nil
		}
	}
	return to.Delete(ctx, key)
}

// removeTempVersions removes a temporary object by its version IDs. It returns false and no error if the
// destination has no versioning, or no way to remove a version.
func (e moveEnv) removeTempVersions(ctx context.Context, key string) (gone bool, err error) {
	to := e.requests.Destination()
	_, removes := to.Raw.(store.VersionRemover)
	if mayKeep, _ := e.job.destinationKeeps(ctx); !mayKeep || !removes {
		return false, nil
	}
	known := bucketFeatures(ctx, e.job.DestinationBucket)
	err = e.requests.Retry(ctx, func() error {
		temp, err := to.StatOnce(ctx, key)
		if store.ClassOf(err) == store.NotFound { // A deletion would add a marker.
			gone = true
			return nil
		}
		if err != nil || (known|temp.Features)&store.FeatureVersions == 0 {
			return err
		}
		err = to.Call(ctx, request.OpDelete, func(ctx context.Context) error {
			return versions.RemoveTemporary(ctx, to.Raw, key)
		})
		gone = err == nil
		return err
	})
	return gone, err
}

// DeletesExpire implements move.Env.
func (e moveEnv) DeletesExpire(ctx context.Context) (bool, error) {
	return e.deletesExpire(ctx, "source", request.Client.Source)
}

// deletesExpire reports whether one side lets delete requests expire. The result holds for a whole pass.
func (e moveEnv) deletesExpire(ctx context.Context, name string, side func(request.Client) request.Store) (bool, error) {
	deleter, ok := side(e.requests).Raw.(store.ExpiringDeleter)
	if !ok {
		return false, nil
	}
	return e.job.Move.overlaps.check(ctx, e.job.Pass, "\x00expiry at the "+name, func() (expires bool, err error) {
		err = e.requests.RetryRead(ctx, func() (err error) {
			e.requests.Burst(ctx, func(burst request.Client) { // The probe must not expire while it waits for its turn.
				err = side(burst).Call(ctx, request.OpGet, func(ctx context.Context) (err error) {
					expires, err = deleter.DeletesExpire(ctx)
					return err
				})
			})
			return err
		})
		return expires, err
	})
}

// SourceKeepsVersions implements move.Env.
func (e moveEnv) SourceKeepsVersions(ctx context.Context) bool {
	return bucketFeatures(ctx, e.job.SourceBucket)&store.FeatureVersions != 0
}

// bucketFeatures returns the features that a bucket is known to have. The bucket may be nil.
func bucketFeatures(ctx context.Context, bucket store.BucketInspector) store.Features {
	if bucket == nil {
		return 0
	}
	found, _ := bucket.BucketFeatures(ctx)
	return found
}

// Losses implements move.Env. It reports the properties that a new copy of src would lose, and
// those that a new copy would have but dst lacks. The record of a skipped object lists neither.
func (e moveEnv) Losses(ctx context.Context, src, dst *store.Object) ([]string, error) {
	c := newCopier(*e.taskEnv, *src, dst, nil)
	c.serverSide, c.res.Destination = false, *dst
	b := c.meta
	if err := b.readDetails(ctx); err != nil {
		return nil, err
	}
	b.putOptions(true, nil)
	// The job adds this entry, so the source loses nothing without it.
	lost := slices.DeleteFunc(c.res.Lost, func(l store.Loss) bool { return e.job.Keep.addsMD5(l.Name) })
	lost = slices.Concat(lost, b.lostOwner(), b.lostTime(dst), b.lostEncryption(), b.lostAccess())
	missing, err := b.missingProperties(ctx, dst)
	if err != nil {
		return nil, err
	}
	features, err := e.missingFeatures(ctx, src, dst)
	if err != nil {
		return nil, err
	}
	reason, err := e.xattrDifference(ctx, src, dst)
	if reason != "" {
		features = append(features, store.Loss{What: "xattr", Reason: reason})
	}
	// Keep one line of every kind, however many there are.
	var lines []string
	for _, l := range slices.Concat(features, lost, missing) {
		lines = record.MergeLosses(lines, record.LossLines([]store.Loss{l}))
	}
	return lines, err
}

// Version implements move.Env.
func (e moveEnv) Version(ctx context.Context, src *store.Object) (string, error) {
	c := newCopier(*e.taskEnv, *src, nil, nil)
	c.source.recordCtime(src)
	err := c.meta.readDetails(ctx)
	return c.describeVersion(), err
}

// ReadDetails implements move.Env.
func (e moveEnv) ReadDetails(ctx context.Context, source request.Store, key string) (details store.Metadata, err error) {
	want := store.Details{Tags: source.Raw.Abilities().Tags, Access: e.job.Keep.Access}
	reader, ok := source.Raw.(store.TagACLReader)
	if !ok || want == (store.Details{}) {
		return details, nil
	}
	err = source.Call(ctx, request.OpStat, func(ctx context.Context) error {
		_, err := reader.Detail(ctx, key, want, &details)
		return err
	})
	if class := store.ClassOf(err); class == store.Auth || class == store.Permanent {
		return details, nil // Losses reports the error if the job preserves these properties.
	}
	return details, err
}

// InfersType implements move.Env.
func (e moveEnv) InfersType(ctx context.Context, src, dst *store.Object) bool {
	to := e.requests.Destination()
	if src.Meta == nil || dst.Kind != store.KindObject || to.Raw.Abilities().Metadata {
		return false
	}
	inferred, final := newCopier(*e.taskEnv, *src, dst, nil).meta.typeByName()
	if !final {
		// If the file cannot be read, its type counts as lost.
		_ = to.Call(ctx, request.OpGet, func(ctx context.Context) error {
			file, _, err := to.Raw.Open(ctx, dst.Key, store.OpenOptions{Length: -1})
			if err != nil {
				return err
			}
			defer file.Close()
			head, err := io.ReadAll(io.LimitReader(file, mediatype.SniffLength))
			inferred = mediatype.ByContent(head)
			return err
		})
	}
	return move.SameType(src.Meta.ContentType, inferred)
}

// lostAccess returns the owner and the permissions of a file as losses if its copy lacks them. A copy
// does not report these, because the source still has them.
func (b *metadataBuilder) lostAccess() (lost []store.Loss) {
	if b.src.Kind != store.KindObject {
		return nil
	}
	var copied *store.FileStatus // nil in a bucket
	if files, ok := b.job.Destination.(store.FileSystem); ok {
		status, _ := files.Status(b.key) // The last check before the deletion notices a missing file.
		copied = &status
	}
	_, isFile := b.job.Source.(store.Owned)
	if owner, known := b.owner(); known && (isFile || b.job.Keep.Owner) {
		lost = move.LostOwner(owner, copied, b.job.Keep.Owner)
	}
	if files, ok := b.job.Source.(store.FileSystem); ok {
		if status, err := files.Status(b.src.Name()); err == nil {
			lost = slices.Concat(lost, move.LostGroup(&status, copied), move.LostPermissions(status.Mode, copied),
				move.LostPrivacy(b.job.Source, b.job.Destination, b.key, &status, copied))
		}
	}
	return lost
}

// missingProperties returns the properties in the latest putOptions that dst does not have.
func (b *metadataBuilder) missingProperties(ctx context.Context, dst *store.Object) (lost []store.Loss, err error) {
	if b.src.Meta != nil && b.src.Meta.ContentType != "" && b.job.Metadata && dst.Meta != nil {
		want := store.Metadata{ContentType: b.written.ContentType}
		if len(fileSystemLosses(&want)) > 0 && len(compare.UnmetHeaders(&want, dst.Meta)) > 0 { // not a default type
			lost = append(lost, store.Loss{What: "header", Name: "Content-Type", Reason: reasonMissingInCopy})
		}
	}
	wanted := map[store.Loss]string{}
	eachProperty(&b.written, func(what, name, value string) {
		if what != encryptionLoss && name != store.MD5Key && !b.job.Keep.addsMD5(name) {
			wanted[store.Loss{What: what, Name: name}] = value
		}
	})
	if len(wanted) == 0 {
		return lost, nil
	}
	stored := b.readStored(ctx)
	if stored == nil {
		return nil, &store.Error{Op: "stat", Key: b.key, Class: store.Changed, Err: errUnreadProperties}
	}
	for loss, value := range wanted {
		if have, exists := stored[loss]; !exists || have != value {
			loss.Reason = reasonMissingInCopy
			lost = append(lost, loss)
		}
	}
	slices.SortFunc(lost, func(a, b store.Loss) int { return strings.Compare(a.String(), b.String()) })
	return lost, nil
}

var errUnreadProperties = errors.New("the copy has changed, or its properties cannot be read")

// missingFeatures returns the features of src that the job does not preserve and dst does not have.
func (e moveEnv) missingFeatures(ctx context.Context, src, dst *store.Object) ([]store.Loss, error) {
	// The other names of a copy are not those of its source.
	features := src.Features &^ (dst.Features & (store.FeatureRetention | store.FeatureLegalHold | store.FeatureRedirect))
	if files, ok := e.job.Source.(store.XattrStore); ok && src.Kind == store.KindObject && !e.job.Keep.Xattrs {
		attrs, _, _ := files.Xattrs(src.Key) // Not every file system has attributes.
		for name := range attrs {
			features |= store.FeatureXattrs.If(!xattr.IsLocal(name))
		}
	}
	if e.job.Source.Abilities().Tags && !e.job.Keep.Tags { // Not every server counts the tags in a Stat.
		tags, _, err := readTags(ctx, e.requests.Source(), e.job.Source, src.Key)
		var have map[string]string
		if len(tags) > 0 { // A server-side copy keeps them.
			have, _, err = readTags(ctx, e.requests.Destination(), e.job.Destination, src.Key)
			features = features&^store.FeatureTags | store.FeatureTags.If(!maps.Equal(tags, have))
		}
		// If the request is denied or unsupported, the Stat is all that is known.
		if class := store.ClassOf(err); err != nil && class != store.Auth && class != store.Permanent {
			return nil, err
		}
	}
	var seen seenFeatures
	seen.add(&store.Object{Features: features})
	kept := e.job.keptFeatures() | store.FeatureXattrs.If(e.job.Keep.Xattrs) | store.FeatureRedirect.If(e.job.keepsRedirect(src))
	return seen.losses(kept), nil
}
