package transfer

import (
	"context"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Pruning needs no coordination and no state. Every deletion is followed by an attempt to remove
// the object's parents, so whichever task deletes a directory's last object finds it empty. A key
// advances only after that attempt, so the task's next owner repeats it after a crash. A file system
// refuses to remove a directory that has gained an entry, and in a bucket only the marker is deleted.

// pruneAfter removes the directories that deleting key has emptied, if the job asks for that. It
// returns the reason for the key's record, to which it adds any failure, because the object itself
// was deleted. It returns an error only if the task must end.
func (t *taskRun) pruneAfter(ctx context.Context, key, reason string) (string, error) {
	if !t.appliesDeletions() || !t.job.Deletes.PruneDirs || t.task.Spares != "" {
		return reason, nil
	}
	err := t.pruneParents(ctx, key)
	if err == nil || ctx.Err() != nil || request.IsAborted(err) {
		return reason, err
	}
	t.engine.Log.Warn("failed to remove an emptied directory", "job", t.job.ID, "task", t.task.ID, "key", key, "error", err)
	return reason + "; an emptied directory above it was not removed: " + err.Error(), nil
}

// pruneParents removes the empty directories above key, from the innermost outward. It never
// removes the root of the destination.
func (t *taskRun) pruneParents(ctx context.Context, key string) error {
	for dir := parent(strings.TrimSuffix(key, "/")); dir != ""; dir = parent(strings.TrimSuffix(dir, "/")) {
		gone := false
		err := t.requests.Retry(ctx, func() (err error) {
			gone, err = t.pruneDirectory(ctx, dir)
			return err
		})
		// NotFound means that another worker removed the directory while it was being examined.
		if !gone && store.ClassOf(err) != store.NotFound {
			return err
		}
	}
	return nil
}

// pruneDirectory removes dir if it is empty and nothing protects it. It reports whether dir no
// longer exists, in which case its parent may be empty too.
func (t *taskRun) pruneDirectory(ctx context.Context, dir string) (gone bool, err error) {
	found, err := statOnce(ctx, t.requests.Destination(), dir)
	if found == nil || found.Kind != store.KindDir {
		return found == nil && err == nil, err
	}
	// The ctime of a real directory only shows the deletion that emptied it.
	if !t.job.hasDirectories() && t.job.protects(found) {
		return false, nil
	}
	if empty, err := t.isEmptied(ctx, dir); !empty || err != nil {
		return false, err
	}
	if why, err := t.directoryKeepReason(ctx, found); why != "" || err != nil {
		return false, err
	}
	if copied, err := t.copiesDirectory(ctx, dir); copied || err != nil {
		return false, err
	}
	if err := t.lease.Check(); err != nil {
		return false, err
	}
	err = t.requests.Destination().DeleteOnce(ctx, dir, "")
	return err == nil, err
}

// isEmptied reports whether a destination directory has no entries. It returns false for a bucket
// that cannot list one prefix cheaply. It ignores the time of a marker, because a store with real
// directories updates that time when an object is deleted.
func (t *taskRun) isEmptied(ctx context.Context, dir string) (empty bool, err error) {
	if disk, ok := t.job.Destination.(store.EmptyFolderSource); ok {
		// A listing would read and sort the whole directory after each deletion.
		err = t.requests.Destination().Call(ctx, request.OpStat, func(ctx context.Context) (err error) {
			_, empty, err = disk.EmptySince(ctx, dir+"entry")
			return err
		})
		return empty, err
	}
	if a := t.job.Destination.Abilities(); a.Order != store.OrderBytes || !a.ListsByKeys {
		return false, nil
	}
	p := listing.NewPager(t.requests.Destination(), store.ListOptions{From: store.Next(dir), First: 1})
	defer p.Close()
	next, err := p.Peek(ctx)
	return err == nil && (next == nil || !strings.HasPrefix(next.Key, dir)), err
}

// copiesDirectory reports whether dir exists at the source and the job copies empty directories, so
// that the destination should have it too.
func (t *taskRun) copiesDirectory(ctx context.Context, dir string) (bool, error) {
	if disk, ok := t.job.Source.(store.DirectoryLister); ok && !disk.ListsEmptyDirectories() {
		return false, nil
	}
	if t.job.deletesExcluded() && t.job.Filter.SkipsDirectory(strings.TrimSuffix(dir, "/")) {
		return false, nil
	}
	found, err := statOnce(ctx, t.requests.Source(), dir)
	if store.ClassOf(err) == store.Permanent && t.job.Source.Abilities().HasDirectories() {
		return true, nil // a file system returns this class for a directory that is not empty
	}
	return found != nil, err
}
