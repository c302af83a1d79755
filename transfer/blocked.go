package transfer

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A file system cannot hold a file and a directory with the same name. After one replaces the other
// at the source, the stale entry at the destination blocks the copy. The copy never deletes this
// obstacle itself, because that would bypass the deletion limits and the trash. Instead it fails
// with classBlocked if the pass is going to delete the obstacle. The state machine allows deletions
// despite failures of that class, and retries the blocked keys afterward.

// classBlocked is the class of a copy that failed only because of stale keys or empty directories
// that the job may delete. It must equal fsm.BlockedClass.
const classBlocked = "blocked"

// hintSharedObstacle is the remedy for an obstacle under another job's destination.
const hintSharedObstacle = "move it out of the way yourself, or exclude the source object"

// obstacle describes a file or directory that blocks the path of a key at the destination.
type obstacle struct {
	// This is the path of the obstacle, or "" if there is none. It names either a file where a
	// parent directory should be, or a directory (ending in "/") where the key should be.
	path  string
	stays string // why the job will not remove it; "" if it will
}

// findObstacle returns the obstacle that prevents key from being created at the destination. It
// writes nothing.
func (t *taskRun) findObstacle(ctx context.Context, key string) (obstacle, error) {
	dir := key + "/"
	for i := range len(key) {
		if key[i] != '/' {
			continue
		}
		file, err := t.statDestination(ctx, key[:i])
		if err != nil {
			return obstacle{}, err
		}
		if file != nil {
			stays, err := t.whyObstacleStays(ctx, file)
			return obstacle{file.Key, stays}, err
		}
	}
	if strings.HasSuffix(key, "/") {
		return obstacle{}, nil
	}
	found, err := t.statDestination(ctx, dir)
	if found == nil || err != nil {
		return obstacle{}, err
	}
	in := obstacle{path: dir}
	err = t.walkDirectory(ctx, dir, func(o *store.Object) (more bool, err error) {
		in.stays, err = t.whyObstacleStays(ctx, o)
		return in.stays == "", err
	})
	return in, err
}

// walkDirectory visits a directory of the destination and everything below it, in key order.
func (t *taskRun) walkDirectory(ctx context.Context, dir string, visit func(*store.Object) (more bool, err error)) error {
	end := strings.TrimSuffix(dir, "/") + "0" // "0" is the byte that follows "/"
	p := listing.NewPager(t.requests.Destination(), store.ListOptions{From: dir, To: end, Since: t.arrivalsSince()})
	defer p.Close()
	for {
		o, err := p.Peek(ctx)
		if o == nil || err != nil || !strings.HasPrefix(o.Key, dir) {
			return err
		}
		p.Take()
		if more, err := visit(o); !more || err != nil {
			return err
		}
	}
}

// whyObstacleStays returns why the job will not remove a file or directory, or "" if it will.
func (t *taskRun) whyObstacleStays(ctx context.Context, o *store.Object) (why string, err error) {
	switch {
	case t.job.Deletes == nil:
		return "deletion is not enabled for this job", nil
	case o.Kind == store.KindDir:
		why, err = t.whyDirectoryStays(ctx, o)
	default:
		why, err = t.whyKept(ctx, o)
	}
	if why != "" {
		why = fmt.Sprintf("%q will not be deleted: %s", o.Key, why)
	}
	return why, err
}

// whyDirectoryStays returns why a directory must not be removed even when it is empty, or "".
func (t *taskRun) whyDirectoryStays(ctx context.Context, dir *store.Object) (string, error) {
	if why := t.job.protectingFilter().ExcludedDirectory(dir.Key); why != "" {
		return why, nil
	}
	if why := t.job.Deletes.sharedObstacleReason(dir.Key); why != "" {
		return why, nil
	}
	if why, err := t.directoryKeepReason(ctx, dir); why != "" || err != nil {
		return why, err
	}
	marker, err := statOnce(ctx, t.requests.Source(), dir.Key)
	if marker != nil {
		return "it exists at the source", nil
	}
	return "", err
}

// directoryKeepReason returns why a directory must not be removed even if the source does not have
// it, or "". It ignores the filter's patterns, which do not protect a directory from pruning: the
// job has deleted an object in it, so a later include rule has overridden any that excludes it.
func (t *taskRun) directoryKeepReason(ctx context.Context, dir *store.Object) (string, error) {
	if dir.Err != nil {
		return "it cannot be read", nil
	}
	if t.job.Filter.Reserves(dir.Key) {
		return "it belongs to the trash or backup directory", nil
	}
	if why, err := t.destinationKeepReason(ctx, dir); why != "" || err != nil {
		return why, err
	}
	if why := t.job.mountReason(dir.Key); why != "" {
		return why, nil
	}
	return t.hiddenAtSource(ctx, dir.Key)
}

// classifyBlocked assigns classBlocked to a failed copy whose obstacle the job may delete. If the
// obstacle will be kept, it adds the reason to the record. It returns an error only if the task
// must end.
func (t *taskRun) classifyBlocked(ctx context.Context, key string, done *keyResult) error {
	if done.Class != string(store.Permanent) {
		return nil
	}
	fromURL := t.job.Source.Abilities().Scheme == store.ListScheme
	if t.job.Deletes == nil && !fromURL {
		return nil
	}
	in, err := t.findObstacle(ctx, key)
	switch {
	case request.IsAborted(err):
		return err
	case err != nil || in.path == "": // the failure keeps its class
	case t.job.Deletes == nil: // A site can have both /a and /a/b.
		done.Record.Reason += "; " + keylist.UniqueKeysHint
	case in.stays != "":
		done.Record.Reason += "; " + in.stays
		if t.job.Deletes.isShared(in.path) {
			done.Record.Reason += "; " + hintSharedObstacle
		}
	default:
		done.Class, done.Record.Class = classBlocked, classBlocked
	}
	return nil
}

// removeEmptyDirectories removes the directory at a blocked key if it contains only directories. It
// returns an error only if the task must end, and leaves other failures for the copy to report.
func (t *taskRun) removeEmptyDirectories(ctx context.Context, key string) error {
	if !t.job.Deletes.applied() || strings.HasSuffix(key, "/") {
		return nil
	}
	var dirs []string
	empty := true
	err := t.walkDirectory(ctx, key+"/", func(o *store.Object) (bool, error) {
		if o.Kind != store.KindDir {
			empty = false
			return false, nil
		}
		why, err := t.whyDirectoryStays(ctx, o)
		dirs, empty = append(dirs, o.Key), why == ""
		return empty, err
	})
	for _, dir := range slices.Backward(dirs) {
		if !empty || err != nil {
			break
		}
		err = t.requests.Retry(ctx, func() error {
			if err := t.lease.Check(); err != nil {
				return err
			}
			return t.requests.Destination().DeleteOnce(ctx, dir, "")
		})
	}
	if request.IsAborted(err) {
		return err
	}
	return nil
}
