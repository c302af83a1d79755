package transfer

import (
	"cmp"
	"context"
	"errors"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Trash and backup share one mechanism. Before a destination object is deleted or overwritten, it
// is copied to a directory that belongs to this pass, and the copy is verified and made durable.
// The original is not touched until then, so at worst a crash leaves an extra copy.

// maxVersions is the maximum number of different versions of one key that a pass backs up.
const maxVersions = 100

// errBackupExists means that a different object already exists at the backup key.
var errBackupExists = errors.New("a different object already exists at the backup key")

// trash returns the directory that deleted objects are moved to, or "" if there is none. As in
// rsync, the backup directory is used if the job has no separate trash.
func (job *Job) trash() string {
	if job.Deletes == nil {
		return ""
	}
	return cmp.Or(job.Deletes.Trash, job.BackupDir)
}

// backUp saves a copy of the destination object o, as returned by Stat, and returns the directory
// under prefix that holds the copy. It never overwrites an earlier backup. An error of class
// Precondition means that the object has since been changed or deleted.
func (t *taskRun) backUp(ctx context.Context, prefix string, o *store.Object) (folder string, err error) {
	if guard, ok := t.job.Destination.(store.Protector); ok {
		if err := guard.Protected(o.Key); err != nil {
			return "", err
		}
	}
	for version := 1; version <= maxVersions; version++ {
		folder = t.backupFolder(prefix, version)
		if err = t.saveAs(ctx, o, folder+o.Key); err == nil {
			return folder, nil
		}
		if !errors.Is(err, errBackupExists) {
			break
		}
	}
	return "", backupError(o.Key, prefix, err)
}

// backupError converts the error from a failed backup. It does not wrap the cause, because the
// "source" in that error is really the job's destination.
func backupError(key, prefix string, err error) error {
	if request.IsAborted(err) {
		return err
	}
	class := store.ClassOf(err)
	switch {
	case class == store.Changed, errors.Is(err, errVanished):
		class = store.Precondition
	case class == store.Archived, class == store.NotFound, class == store.Precondition:
		class = store.Permanent
	}
	var reading *handler.SourceError
	if errors.As(err, &reading) {
		err = reading.Err
	}
	return &store.Error{Op: "save", Key: key, Class: class, Err: errors.New("left in place because it cannot be backed up to " + prefix + ": " + err.Error())}
}

// saveAs ensures that key holds a durable copy of o. A copy left by an earlier attempt is verified
// in the same way as a new one.
func (t *taskRun) saveAs(ctx context.Context, o *store.Object, key string) error {
	c := t.newBackupCopier(o, key)
	saved, err := t.statDestination(ctx, key)
	if err != nil {
		return err
	}
	if saved == nil {
		err = t.saveNew(ctx, c, o)
	} else if same, failure := c.contents().SameContent(ctx, o, saved); !same {
		err = cmp.Or(failure, errBackupExists)
	}
	if err != nil {
		return err
	}
	return t.requests.Destination().Flush(ctx, []string{key})
}

// saveNew copies o and then verifies the stored object, regardless of what the store acknowledged.
// It deletes the copy if it is corrupt.
func (t *taskRun) saveNew(ctx context.Context, c *copier, o *store.Object) (err error) {
	defer func() {
		if err != nil && !request.IsAborted(err) {
			err = c.verifier.discardDamaged(ctx, err)
		}
	}()
	if err := c.copyVersion(ctx); err != nil {
		return err
	}
	saved, err := t.statDestination(ctx, c.key)
	if err != nil {
		return err
	}
	if saved != nil {
		if same, err := c.contents().SameContent(ctx, o, saved); same || err != nil {
			return err
		}
		c.verifier.markDamaged(*saved)
	}
	return &store.Error{Op: "verify", Key: c.key, Class: store.Mismatch, Err: errors.New("the backup copy is missing or differs from the original")}
}

// newBackupCopier prepares a copy of o within the destination. The copy is verified by checksum and
// keeps its metadata, even if the job's own settings require neither.
func (t *taskRun) newBackupCopier(o *store.Object, key string) *copier {
	to := t.job.Destination
	owners, ok := to.(store.OwnerKeeper)
	job := &Job{
		ID: t.job.ID, Nonce: t.job.Nonce, Type: "copy", Source: to, Destination: to, Verify: "checksum", Metadata: true, Traffic: t.job.Traffic,
		Keep: Preserve{
			Tags: t.job.Keep.Tags, Access: t.job.Keep.Access, Xattrs: t.job.Keep.Xattrs, SourceClass: true, Encryption: true,
			Redirects: t.job.Keep.Redirects, Owner: ok && owners.GivesAway(),
		},
		NoServerSideCopy: t.job.NoServerSideCopy,
	}
	// This turns off the copier's read-back, because saveNew verifies the copy itself.
	job.learned.noteNoSums()
	env := *t.taskEnv
	env.job, env.requests = job, t.requests.WithinDestination()
	if t.task.Kind == Range {
		env.committer = unrecordedUploads{env.committer}
	}
	c := newCopier(env, *o, nil, nil)
	c.key = key
	c.verifier.mayReplace = func(context.Context, request.Client, *store.Object) error { return errBackupExists }
	return c
}

// unrecordedUploads is a committer that does not record uploads. It is used for uploads outside the
// task's key range, which the real committer would reject. Jobs with a backup directory do not
// create range tasks, so this only affects range tasks that existed when the directory was added to
// the job.
type unrecordedUploads struct{ Committer }

func (unrecordedUploads) PlanUpload(context.Context, Upload) error  { return nil }
func (unrecordedUploads) OpenUpload(context.Context, Upload) error  { return nil }
func (unrecordedUploads) CloseUpload(context.Context, string) error { return nil }

// statDestination returns the destination's current object at key, or nil if there is none.
func (t *taskRun) statDestination(ctx context.Context, key string) (*store.Object, error) {
	o, err := t.requests.Destination().Stat(ctx, key)
	if store.ClassOf(err) == store.NotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	o.Key = key
	return &o, nil
}

// findEarlierBackup returns the directory in which a previous owner of the task last backed up key,
// or "" if it finds none. The result is only used in the audit record.
func (t *taskRun) findEarlierBackup(ctx context.Context, prefix, key string) (folder string) {
	for version := 1; prefix != "" && version <= maxVersions; version++ {
		next := t.backupFolder(prefix, version)
		if o, err := t.statDestination(ctx, next+key); o == nil || err != nil {
			break
		}
		folder = next
	}
	return folder
}

// toTrash copies an object that is about to be deleted to the job's trash, if there is one. If
// checkRemovable finds that the object no longer exists or must be kept, toTrash copies nothing and
// sets gone or why, respectively.
func (w *keyWorker) toTrash(ctx context.Context, listed *store.Object) (folder string, gone bool, why string, err error) {
	trash := w.job.trash()
	if trash == "" {
		return "", false, "", nil
	}
	var now *store.Object
	err = w.requests.Retry(ctx, func() (err error) {
		now, why, err = w.checkRemovable(ctx, listed)
		return err
	})
	switch {
	case err != nil || why != "":
		return "", false, why, err
	case now == nil:
		if folder = w.findEarlierBackup(ctx, trash, listed.Key); folder == "" && trash != w.job.BackupDir {
			// The job may have used BackupDir as its trash until it was edited to have a separate
			// one.
			folder = w.findEarlierBackup(ctx, w.job.BackupDir, listed.Key)
		}
		return folder, true, "", nil
	}
	folder, err = w.backUp(ctx, trash, now)
	return folder, false, "", err
}
