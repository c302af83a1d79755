package transfer

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/escape"
)

// checkRemovable checks the source and the destination just before an object is deleted. It returns
// the current destination object, or nil if that no longer exists. It also returns the reason to
// keep the object, or "" if it may be deleted.
func (t *taskRun) checkRemovable(ctx context.Context, listed *store.Object) (now *store.Object, why string, err error) {
	return t.recheckExtra(ctx, listed, true)
}

// whyKept returns the reason that checkRemovable would give, but does not write a probe to check
// whether the source is inside the destination.
func (t *taskRun) whyKept(ctx context.Context, listed *store.Object) (why string, err error) {
	err = t.requests.Retry(ctx, func() (err error) {
		_, why, err = t.recheckExtra(ctx, listed, false)
		return err
	})
	return why, err
}

// recheckExtra implements checkRemovable and whyKept. It checks the destination a second time at
// the end, because the object may have changed while the source was being checked.
func (t *taskRun) recheckExtra(ctx context.Context, listed *store.Object, mayProbe bool) (now *store.Object, why string, err error) {
	now, why, err = t.statUnchanged(ctx, listed)
	if now == nil || why != "" || err != nil {
		return now, why, err
	}
	if why, err := t.destinationKeepReason(ctx, listed.Key); why != "" || err != nil {
		return now, why, err
	}
	if mayProbe {
		own, err := t.belongsToSource(ctx, now)
		if err != nil {
			return now, "", err
		}
		if own {
			return now, "it belongs to the source, which is located inside the destination", nil
		}
	}
	if why, err := t.hiddenAtSource(ctx, listed.Key); why != "" || err != nil {
		return now, why, err
	}
	if why, err := t.otherKeyReason(ctx, listed.Key); why != "" || err != nil {
		return now, why, err
	}
	at, err := statOnce(ctx, t.requests.Source(), listed.Key)
	if at != nil {
		why, err = t.sourceKeepReason(ctx, at, mayProbe)
	}
	if why != "" || err != nil {
		return now, why, err
	}
	if unmounted, err := t.maybeUnmounted(ctx, now); unmounted || err != nil {
		return now, record.CodeKeptUnmounted.Text(), err
	}
	return t.statUnchanged(ctx, listed)
}

// maybeUnmounted reports whether the object's directory at the source is empty and was last
// modified before the object was written to the destination. If the source file had really been
// deleted, the directory would have been modified after the copy. The directory is therefore
// probably a mount point whose disk is not mounted on this node.
func (t *taskRun) maybeUnmounted(ctx context.Context, o *store.Object) (bool, error) {
	by, ok := t.job.Source.(store.EmptyFolderSource)
	if !ok {
		return false, nil
	}
	var since time.Time
	var empty bool
	err := t.requests.Source().Call(ctx, request.OpStat, func(ctx context.Context) (err error) {
		since, empty, err = by.EmptySince(ctx, o.Key)
		return err
	})
	if err != nil || !empty {
		return false, err
	}
	slack := time.Second
	if t.job.Watched {
		slack = clockSlack // a short-lived file is deleted at about the time of its copy
	}
	written, known := t.job.writtenSince(o, since.Add(slack))
	return written && known, nil
}

// statUnchanged returns the current state of a listed destination object, or nil if it no longer
// exists. It also returns any reason to keep the object that can be found without a request to the
// source, such as a change since the listing.
func (t *taskRun) statUnchanged(ctx context.Context, listed *store.Object) (now *store.Object, why string, err error) {
	now, err = statOnce(ctx, t.requests.Destination(), listed.Key)
	if now == nil || now.Deleted || err != nil {
		return nil, "", err
	}
	if t.task.Spares != "" {
		return now, t.task.Spares, nil
	}
	if now.Size != listed.Size || now.ETag != listed.ETag || !t.job.hasListedTime(now, listed) {
		why = record.CodeKeptChanged.Text()
	} else if t.job.Keep.HardLinks && listed.Features&store.FeatureHardLink != 0 {
		// Deleting or replacing another name of the file has changed its ctime since the listing.
		now.Written = listed.Written
	}
	return now, cmp.Or(t.job.keepReason(now), t.job.keepReasonByRecordedTime(now), why), nil
}

// hasListedTime reports whether a destination object still has the time in its listing entry.
// "rclone serve s3" lists the time in an object's metadata, but responds to HEAD with that of the upload.
func (job *Job) hasListedTime(now, listed *store.Object) bool {
	unit := compare.UnitOf(job.Destination)
	recorded, ok := compare.RecordedTime(now.Meta)
	return compare.SameTime(now.ModTime, listed.ModTime, unit) ||
		ok && now.ETag != "" && store.MayIgnoreHeaders(job.Destination) && recorded.Sub(listed.ModTime).Abs() < time.Millisecond
}

// destinationKeepReason asks the destination store for a reason not to delete key, such as a mount
// point in its path. It returns "" if there is none.
func (t *taskRun) destinationKeepReason(ctx context.Context, key string) (why string, err error) {
	by, ok := t.job.Destination.(store.DeleteChecker)
	if !ok {
		return "", nil
	}
	err = t.requests.Destination().Call(ctx, request.OpStat, func(ctx context.Context) (err error) {
		why, err = by.Doubt(ctx, key, t.job.arrivalsSince(), t.job.protectingFilter().MayExclude())
		return err
	})
	return why, err
}

// belongsToSource reports whether a destination object is really a source object. A second host
// name, a mount or a gateway can hide the fact that the source is a directory inside the
// destination. Every source object would then appear to exist only at the destination.
func (t *taskRun) belongsToSource(ctx context.Context, o *store.Object) (bool, error) {
	source := t.requests.Source()
	if t.job.Histories == nil { // The size of a history can be compared only with that of another.
		source = t.currentSource() // a view of an earlier time hides the newer source objects
	}
	for i := range len(o.Key) - 1 {
		if o.Key[i] != '/' {
			continue
		}
		at, err := statOnce(ctx, source, o.Key[i+1:])
		// Permanent and Misconfigured mean that the key is not valid at the source.
		if class := store.ClassOf(err); err != nil && class != store.Permanent && class != store.Misconfigured {
			return false, err
		}
		if at == nil || at.Size != o.Size {
			continue
		}
		if own, err := t.containsSource(ctx, o.Key[:i+1]); own || err != nil {
			return own, err
		}
	}
	return false, nil
}

// hiddenAtSource returns a reason to suspect that key exists at the source even though the listing
// does not show it, or "" if there is no such reason. If one of the key's parent directories is a
// symbolic link at the source, the file may exist behind that link. A regular file in that position
// cannot hide any keys.
func (t *taskRun) hiddenAtSource(ctx context.Context, key string) (why string, err error) {
	if !t.job.Source.Abilities().HasDirectories() {
		return "", nil
	}
	for i := range len(key) {
		if key[i] != '/' {
			continue
		}
		above, err := statOnce(ctx, t.requests.Source(), key[:i])
		if err != nil {
			return "", err
		}
		if above != nil && above.Kind != store.KindObject {
			return fmt.Sprintf("%q is not a directory at the source, so the keys below it cannot be checked", strings.ToValidUTF8(key[:i], "?")), nil
		}
	}
	return "", nil
}

// otherKeyReason returns why the destination's file for key may belong to another key, or "".
func (t *taskRun) otherKeyReason(ctx context.Context, key string) (string, error) {
	disk, ok := t.job.Destination.(escape.Store)
	if !ok {
		return "", nil
	}
	return escape.OtherKeyReason(ctx, disk, key, t.requests.Source().StatOnce, t.requests.Destination().StatOnce)
}

// statOnce returns the current object at key, or nil if there is none. It does not retry.
func statOnce(ctx context.Context, s request.Store, key string) (*store.Object, error) {
	o, err := s.StatOnce(ctx, key)
	if store.ClassOf(err) == store.NotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	o.Key = key
	return &o, nil
}
