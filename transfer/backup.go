package transfer

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/internal/rights"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Trash and backup share one mechanism. Before a destination object is deleted or overwritten, it
// is copied to a directory that belongs to this pass, and the copy is verified and made durable.
// The original is not touched until then, so at worst a crash leaves an extra copy.

// maxVersions is the maximum number of different versions of one key that a pass backs up.
const maxVersions = 100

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
	env := t.copyEnv()
	if t.task.Kind == Range {
		env.Uploads = unrecordedUploads{}
	}
	for version := 1; version <= maxVersions; version++ {
		folder = t.backupFolder(prefix, version)
		if err = objectcopy.BackUp(ctx, env, o, folder+o.Key); err == nil {
			return folder, nil
		}
		if !errors.Is(err, objectcopy.ErrBackupExists) {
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
	case class == store.Changed, errors.Is(err, handler.ErrVanished):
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

// unrecordedUploads is an uploadstate.Recorder that records nothing. It is used for uploads outside the
// task's key range, which the real committer would reject. Jobs with a backup directory do not
// create range tasks, so this only affects range tasks that existed when the directory was added to
// the job.
type unrecordedUploads struct{}

func (unrecordedUploads) PlanUpload(context.Context, Upload) error  { return nil }
func (unrecordedUploads) OpenUpload(context.Context, Upload) error  { return nil }
func (unrecordedUploads) CloseUpload(context.Context, string) error { return nil }

// statDestination returns the destination's current object at key, or nil if there is none.
func (t *taskRun) statDestination(ctx context.Context, key string) (*store.Object, error) {
	o, err := t.requests.Destination().Stat(ctx, key)
	return existing(key, &o, err)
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
	trash := w.job.trashFor(listed)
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

// backupFolder returns the directory in which this pass saves the given version of a key. Versions
// are numbered from 1. Every owner of a task computes the same name, and the name is unique to the
// job and pass.
func (job *Job) backupFolder(prefix string, version int) string {
	return backupFolderName(prefix, fmt.Sprintf("%s %d", job.Nonce, job.Pass), job.PassStart, version)
}

// backupFolder is like Job.backupFolder, but gives each task for changed keys its own directory,
// because a follower may overwrite one key any number of times.
func (t *taskRun) backupFolder(prefix string, version int) string {
	c := t.task.Changes
	if c == nil {
		return t.job.backupFolder(prefix, version)
	}
	return backupFolderName(prefix, fmt.Sprintf("%s %d", t.job.Nonce, c.Created.UnixNano()), t.startTime(), version)
}

func backupFolderName(prefix, id string, at time.Time, version int) string {
	sum := sha256.Sum256([]byte(id))
	name := fmt.Sprintf("%sbrigade-%s-%x", prefix, at.UTC().Format("20060102T150405Z"), sum[:4])
	if version > 1 {
		name += fmt.Sprint("-", version)
	}
	return name + "/"
}

// withBackupKeys returns keys followed by the keys under which the task would save their first
// backups.
func (t *taskRun) withBackupKeys(keys []string) []string {
	prefix := t.job.BackupDir
	if t.task.Delete || t.task.Changes != nil && t.task.Changes.MayDelete {
		prefix = t.job.trash()
	}
	if prefix == "" {
		return keys
	}
	folder, all := t.backupFolder(prefix, 1), slices.Clone(keys)
	for _, key := range keys {
		all = append(all, folder+key)
	}
	return all
}

// isBackup reports whether key is in this job's trash or backup directory, or is a backup made by
// any job. The second check keeps a run that omits the directory option from deleting earlier
// backups.
func (job *Job) isBackup(key string) bool {
	return record.IsSaved(key) || job.Filter.Reserves(key)
}

// originals looks up the properties of the file that a key is copied from. That is a source file
// or, for a backup, a destination file.
type originals struct{ job *Job }

func (o originals) find(key string) (side store.Source, name string) {
	if !o.isSaved(key) {
		return o.job.Source, key
	}
	// Directories above the backed-up keys have no original key, so they map to the root.
	name, _ = record.OriginalKey(key)
	return o.job.Destination, name
}

// isSaved reports whether key is in the trash or backup directory, and comes from the destination.
func (o originals) isSaved(key string) bool {
	return o.job.Filter.Reserves(key) && !o.isMovedBackup(key)
}

// isMovedBackup reports whether a key in the backup directory comes from the source.
func (o originals) isMovedBackup(key string) bool {
	from, hasFiles := o.job.Source.(store.PermissionSource)
	if !hasFiles || !o.job.Filter.Exempts(key) {
		return false
	}
	_, exists := from.Permissions(key)
	return exists
}

// Permissions implements store.PermissionSource. The backup of a replaced file gets no right that its source has
// lost, because the pass would have removed it from a file that stays.
func (o originals) Permissions(key string) (store.FileRights, bool) {
	side, name := o.find(key)
	from, ok := side.(store.PermissionSource)
	if !ok {
		return store.FileRights{}, false
	}
	g, ok := from.Permissions(name)
	if !o.isSaved(key) || name == "" {
		return g, ok
	}
	if source := o.laterRights(name); source.Known {
		g.Mode = rights.Within(g, source, g.GID != source.GID && o.sharesGroup(name, g.Rights))
	}
	return g, ok
}

// laterRights returns the rights of the source's entry at key, unless the destination's is a file that has changed
// more recently. Such a file is not the copy that the job made, so its backup keeps its mode.
func (o originals) laterRights(key string) (source store.FileRights) {
	from, fromFiles := o.job.Source.(store.RightsReader)
	to, toFiles := o.job.Destination.(store.RightsReader)
	if !fromFiles || !toFiles {
		return source
	}
	src, _ := from.StatRights(key) // Without rights, it restricts nothing.
	dst, _ := to.StatRights(key)
	if !dst.Rights.Mode.IsDir() && dst.Written.After(src.Written) {
		return source
	}
	source, _ = from.Permissions(key)
	return source
}

// sharesGroup reports whether the destination's entry at key has its group from a setgid directory.
func (o originals) sharesGroup(key string, r store.Rights) bool {
	to, ok := o.job.Destination.(store.RightsReader)
	if !ok || o.job.Keep.Owner {
		return false
	}
	dir, _ := to.StatRights(key[:strings.LastIndexByte(key, '/')+1]) // A directory's key ends in a slash.
	return rights.SharesGroup(dir.Rights, r.Owner().GID)
}

// PreservesOwner implements store.OwnerPreserver.
func (o originals) PreservesOwner(key string) bool { return o.job.Keep.Owner || o.isSaved(key) }

// HasHoles implements store.SparseSource.
func (o originals) HasHoles(key string) bool {
	side, name := o.find(key)
	from, ok := side.(store.SparseSource)
	return ok && from.HasHoles(name)
}
