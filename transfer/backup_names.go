package transfer

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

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

// keepPermissions configures a file system destination to copy file permissions from the original
// files.
func (job *Job) keepPermissions() {
	to, ok := job.Destination.(store.PermissionKeeper)
	if !ok {
		return
	}
	if files, ok := to.(store.FileSystem); ok && job.Type == TypeCopy && (job.Keep.DirTimes || job.Keep.Xattrs) {
		files.UnlockDirs() // the Finish task restores their permissions
	}
	if job.BackupDir != "" || job.trash() != "" {
		to.KeepPermissions(originals{job})
	} else if from, ok := job.Source.(store.PermissionSource); ok {
		to.KeepPermissions(from)
	}
}

// originals looks up the properties of the file that a key is copied from. That is a source file
// or, for a backup, a destination file.
type originals struct{ job *Job }

func (o originals) find(key string) (side store.Source, name string) {
	if !o.job.Filter.Reserves(key) {
		return o.job.Source, key
	}
	// Directories above the backed-up keys have no original key, so they map to the root.
	name, _ = record.OriginalKey(key)
	return o.job.Destination, name
}

// Permissions implements store.PermissionSource.
func (o originals) Permissions(key string) (fs.FileMode, bool) {
	side, name := o.find(key)
	if from, ok := side.(store.PermissionSource); ok {
		return from.Permissions(name)
	}
	return 0, false
}

// HasHoles implements store.SparseSource.
func (o originals) HasHoles(key string) bool {
	side, name := o.find(key)
	from, ok := side.(store.SparseSource)
	return ok && from.HasHoles(name)
}
