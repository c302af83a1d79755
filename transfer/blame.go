package transfer

import (
	"cmp"
	"context"
	"crypto/md5"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/internal/blame"
	"github.com/bucketbrigade/brigade/transfer/internal/overlap"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file decides whether a failed key stops its job, and gathers the evidence that package blame
// asks for.

const (
	// maxSamples is the number of keys from all over a job that are tried before the job is blamed.
	maxSamples = 24
	// inquiryTimeout limits the search for evidence. Without evidence, only the key fails.
	inquiryTimeout = time.Minute
	// roomProbeSize is the size in bytes of the write that shows that smaller objects still fit.
	roomProbeSize = 64 << 10
	// minRoom is the free space in bytes below which a destination counts as full.
	minRoom = 1 << 20
)

// blameJob returns a *JobError if the result of a key shows that the job cannot continue.
func (p *pipeline) blameJob(ctx context.Context, it *item, done *keyResult) error {
	switch store.Class(done.Record.Class) {
	case store.Auth:
		if err := p.blameDenial(ctx, it); err != nil {
			return err
		}
	case store.Throttled:
		if _, expired := p.requests.Throttling(); expired && p.job.blame.Throttled() {
			side, reason := failedSide(&done.Record)
			return &JobError{Class: store.Throttled, Err: fmt.Errorf("the %s has been throttling requests for more than %v; "+
				"check its request limits, then resume the job: %s", side, breaker.ThrottleTimeout, reason)}
		}
	}
	return p.job.stopAt(done)
}

// failedSide returns the side at which a key has failed, and the reason without that side.
func failedSide(r *record.Record) (store.Role, string) {
	if cause, isSource := record.CodeSourceError.Cut(r.Reason); isSource {
		return store.RoleSource, cause
	}
	return store.RoleDestination, r.Reason
}

// stopIfUnwritable returns a *JobError if the copy of src has failed because the destination is full,
// read-only or misconfigured.
func (t *taskRun) stopIfUnwritable(ctx context.Context, src *store.Object, err error) error {
	class := store.ClassOf(err)
	switch {
	case class != store.Full && class != store.Misconfigured, isSourceErr(err):
		return nil
	case class == store.Full && t.hasRoomForSmaller(ctx, src):
		return nil
	}
	return &JobError{Class: class, Err: fmt.Errorf("destination: %w", err)}
}

// hasRoomForSmaller reports whether a destination that had no room for src still takes small objects.
func (t *taskRun) hasRoomForSmaller(ctx context.Context, src *store.Object) bool {
	if src.Size >= 0 && src.Size <= minRoom {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, inquiryTimeout)
	defer cancel()
	err := t.probeWrite(ctx, parent(src.Key), "room/"+src.Key, make([]byte, roomProbeSize), store.Metadata{})
	return store.ClassOf(err) != store.Full
}

// stopAt returns a *JobError if the job has StopOnError set and the given result is a failure that
// retrying cannot fix. The object is tried again when the job is resumed. Differences found by a
// verify job, and objects that are being restored from an archive, do not stop the job.
func (job *Job) stopAt(done *keyResult) error {
	class := store.Class(done.Class)
	switch {
	case !job.StopOnError, class == "", class == classMissing, class == classDiffers, class == classPostponed,
		class.MayPass(),
		class == store.Archived && job.Archived == restoreArchived, class == classBlocked && job.Deletes.applied():
		return nil
	}
	return &JobError{Class: class, Err: fmt.Errorf("%q failed and on_error is set to stop: %s", done.Record.RawKey(), done.Record.Reason)}
}

// blameDenial returns a *JobError if the denial of a key concerns the whole job. That is so if the
// store rejects the credentials themselves, or denies the same request all over the job. Files have
// individual permissions, so only denied writes can stop a job at a file system.
func (p *pipeline) blameDenial(ctx context.Context, it *item) error {
	kind, denial := it.object.Denial()
	from, role := p.currentSource(), store.RoleSource
	if kind&blame.AtSource == 0 {
		from, role = p.currentDestination(), store.RoleDestination
	}
	if denial == nil || from.Raw.Abilities().HasDirectories() && kind&blame.Writes == 0 {
		return nil
	}
	ofCopy := kind&blame.Writes != 0 || it.attempted && role == store.RoleDestination
	cause := p.job.blame.Denied(ctx, blame.Denial{Kind: kind, Unexplained: !store.IsDenied(denial), OfCopy: ofCopy}, func(probe bool) error {
		ctx, cancel := context.WithTimeout(ctx, inquiryTimeout)
		defer cancel()
		_, err := from.Check(ctx)
		switch {
		case store.ClassOf(err) == store.Auth && !store.IsDenied(err) && !from.Raw.Abilities().HasDirectories():
			return err
		case probe && p.deniedEverywhere(ctx, from, kind, it):
			return denial
		}
		return nil
	})
	if cause == nil {
		return nil
	}
	return &JobError{Class: store.Auth, Err: fmt.Errorf("%s: %w", role, cause)}
}

// deniedEverywhere reports whether a store denies a kind of request all over the job, and not only
// near the item. A denied deletion loses nothing, so it never counts.
func (t *taskRun) deniedEverywhere(ctx context.Context, at request.Store, kind blame.Kind, it *item) bool {
	denied, extras := it.key(), it.object.DeniedExtras()
	if kind&(blame.SourceDelete|blame.DestinationDelete) != 0 {
		return false
	}
	if kind&blame.Writes != 0 && !t.deniesWrite(ctx, "", extras) {
		return false
	}
	probed := []string{"", parent(denied)}
	for o, err := range t.samples(ctx, denied) {
		dir := parent(o.Key)
		switch {
		case err != nil:
			return store.ClassOf(err) == store.Auth
		case kind&blame.Writes == 0:
			if !deniesRead(ctx, at, kind, &o) {
				return false
			}
		case !slices.Contains(probed, dir):
			probed = append(probed, dir)
			if !t.deniesWrite(ctx, dir, extras) {
				return false
			}
		}
	}
	return true
}

// deniesRead reports whether a store denies a Stat or a read of an object.
func deniesRead(ctx context.Context, at request.Store, kind blame.Kind, o *store.Object) bool {
	name := o.Key
	if kind&blame.AtSource != 0 {
		name = o.Name()
	}
	if kind&(blame.SourceRead|blame.DestinationRead) == 0 {
		_, err := at.StatOnce(ctx, name)
		return store.ClassOf(err) == store.Auth
	}
	body, _, err := at.Open(ctx, name, store.OpenOptions{Length: 1})
	if err == nil {
		_ = body.Close() // Only the response matters.
	}
	return store.ClassOf(err) == store.Auth
}

// deniesWrite reports whether the destination denies writes with the given metadata to a directory.
func (t *taskRun) deniesWrite(ctx context.Context, dir string, meta store.Metadata) bool {
	return store.ClassOf(t.probeWrite(ctx, dir, "permissions of "+dir, []byte("probe"), meta)) == store.Auth
}

// probeWrite returns the error of a write to a directory of the destination. The probe carries a wrong
// checksum, so a store that permits it still stores nothing. If a store ignores the checksum, the probe is deleted.
func (t *taskRun) probeWrite(ctx context.Context, dir, purpose string, content []byte, meta store.Metadata) error {
	to, key, wrong := t.currentDestination(), dir+t.probeName(purpose), md5.Sum(nil)
	body := store.Body{Bytes: content, Size: int64(len(content)), Sums: store.Checksums{MD5: string(wrong[:])}}
	if err := t.lease.Check(); err != nil {
		return err
	}
	err := to.Call(ctx, request.OpPut, func(ctx context.Context) error {
		_, err := t.job.Destination.Put(ctx, key, body, store.PutOptions{Meta: meta, ModTime: t.engine.Now(), Task: t.task.ID})
		return err
	})
	if class := store.ClassOf(err); class == store.Auth || class == store.Full {
		return err
	}
	if status := store.StatusOf(err); status/100 != 4 {
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		versioned, _ := overlap.Keeps(last, t.job.DestinationBucket)
		if gone := t.prober().Remove(last, key, versioned); gone != nil && store.ClassOf(gone) != store.NotFound {
			t.engine.Log.Warn("failed to delete a temporary object", "job", t.job.ID, "task", t.task.ID, "key", key, "error", gone)
		}
	}
	return err
}

// samples returns up to about maxSamples source objects from all over the job. An error ends them.
func (t *taskRun) samples(ctx context.Context, near string) iter.Seq2[store.Object, error] {
	return func(yield func(store.Object, error) bool) {
		var err error
		visit := func(o *store.Object) bool { return yield(*o, nil) }
		switch {
		case t.job.List != nil:
			err = t.sampleList(ctx, visit)
		case t.job.SingleKey == nil && t.job.Source.Abilities().Order == store.OrderBytes:
			err = t.sampleListing(ctx, near, visit)
		}
		if err != nil {
			yield(store.Object{}, err)
		}
	}
}

// sampleList calls visit for evenly spaced lines of the job's list, until it returns false.
func (t *taskRun) sampleList(ctx context.Context, visit func(*store.Object) bool) error {
	s := &listScan{scanRun: &scanRun{taskRun: t}}
	size, version, err := t.job.List.Text.Stat(t.requests.WithHooks(ctx))
	s.version = version
	for i := int64(0); i < maxSamples && err == nil; i++ {
		if i > 0 {
			s.pos, err = s.lineFrom(ctx, size*i/maxSamples)
		}
		if err != nil || s.pos >= size {
			break
		}
		var line keylist.Line
		var ok bool
		line, ok, err = s.line(ctx)
		s.close()
		if ok && line.Problem == "" && !visit(line.Object()) {
			return nil
		}
	}
	return err
}

// sampleListing calls visit for keys of the source until it returns false. It takes one key from
// each branch that follows the key near, and then one from each top-level branch.
func (t *taskRun) sampleListing(ctx context.Context, near string, visit func(*store.Object) bool) (err error) {
	left := maxSamples
	next := func(from string) (key string, ok bool) {
		p := listing.NewPager(t.currentSource(), store.ListOptions{From: from, Page: 1, MayOmit: true})
		defer p.Close()
		var o *store.Object
		if left > 0 {
			left--
			o, err = p.Peek(ctx)
		}
		if o == nil {
			return "", false
		}
		if !visit(o) {
			left = 0
		}
		return o.Key, true
	}
	behind := func(prefix string) string { return store.Next(prefix + store.Highest) }
	top := near
	for ok := true; ok && top != ""; {
		var key string
		if key, ok = next(behind(top)); ok {
			top = sharedPrefix(top, key)
		}
	}
	for from := ""; err == nil; {
		key, ok := next(from)
		if !ok {
			break
		}
		top = sharedPrefix(top, key)
		_, branch := utf8.DecodeRuneInString(key[len(top):])
		from = behind(key[:len(top)+cmp.Or(strings.IndexByte(key[len(top):], '/')+1, branch)])
	}
	return err
}

// sharedPrefix returns the longest common prefix of a and b that ends between two characters.
func sharedPrefix(a, b string) string {
	for !strings.HasPrefix(b, a) {
		_, size := utf8.DecodeLastRuneInString(a)
		a = a[:len(a)-size]
	}
	return a
}

// writeOutages returns an outage for each job whose destination is a server that rejects all
// writes.
func (e *Engine) writeOutages() (all []breaker.Outage) {
	for _, status := range e.hub.Jobs() {
		job := status.Key.(*Job)
		if !strings.Contains(job.DestinationEndpoint, "://") {
			continue
		}
		if o, ok := job.blame.WriteOutage(e.Log, "job", job.ID, "endpoint", job.DestinationEndpoint); ok {
			all = append(all, breaker.Outage{
				Endpoint: job.DestinationEndpoint, Since: o.Since, Reason: "writes are failing: " + breaker.Reason(o.Err),
				Sides: []breaker.OutageSide{{Job: job.ID, Side: string(store.RoleDestination)}},
			})
		}
	}
	return all
}
