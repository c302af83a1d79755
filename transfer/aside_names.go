package transfer

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// asideFolder is where this pass saves the nth version of a key, counted from 1. Every holder of a task arrives at the same name, and no other pass
// or job does.
func (job *Job) asideFolder(prefix string, version int) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d", job.Nonce, job.Pass))
	name := fmt.Sprintf("%sbrigade-%s-%x", prefix, job.PassStart.UTC().Format("20060102T150405Z"), sum[:4])
	if version > 1 {
		name += fmt.Sprint("-", version)
	}
	return name + "/"
}

// withAsideKeys adds to keys those that the task first saves them under.
func (t *taskRun) withAsideKeys(keys []string) []string {
	prefix := t.job.BackupDir
	if t.task.Delete {
		prefix = t.job.trash()
	}
	if prefix == "" {
		return keys
	}
	folder, all := t.job.asideFolder(prefix, 1), slices.Clone(keys)
	for _, key := range keys {
		all = append(all, folder+key)
	}
	return all
}

var asideName = regexp.MustCompile(`(^|/)brigade-\d{8}T\d{6}Z-[0-9a-f]{8}(-\d+)?/`)

// originalOf returns the key that a saved object had; ok is false for a key that no job has saved.
func originalOf(key string) (original string, ok bool) {
	if !strings.Contains(key, "brigade-") {
		return "", false
	}
	at := asideName.FindStringIndex(key)
	if at == nil {
		return "", false
	}
	return key[at[1]:], true
}

// IsSaved reports whether a key or slash-separated path lies in a folder that a pass saved objects into.
func IsSaved(key string) bool {
	_, saved := originalOf(key)
	return saved
}

// isAside reports whether a key is in the job's trash or backup folder, or was saved by any job: a run that forgets to name the folder must not
// delete what it holds.
func (job *Job) isAside(key string) bool {
	return IsSaved(key) || job.Filter.reserves(key)
}

// ReservedKey is the reason in the record of a source object that Filter.Reserved left out.
const ReservedKey = "its place at the destination is the job's trash or backup folder"

// reserves reports whether a key is in the job's trash or backup folder.
func (f *Filter) reserves(key string) bool {
	if f == nil {
		return false
	}
	for _, prefix := range f.Reserved {
		if prefix != "" && strings.HasPrefix(key, prefix) {
			return true
		}
	}
	return false
}

// SavedMark stands in the reason of a record before the folder that has what stood at the record's key.
const SavedMark = "the old object is saved in "

// withSaved adds that folder to a reason; "" adds nothing.
func withSaved(reason, folder string) string {
	if folder == "" {
		return reason
	}
	return strings.TrimPrefix(reason+"; "+SavedMark+folder, "; ")
}

// SavedIn returns the folder of the destination that has, under the same key, what was deleted or overwritten; "" for none.
func (r *Record) SavedIn() string {
	_, folder, _ := strings.Cut(r.Reason, SavedMark)
	if rest, ok := originalOf(folder); !ok || rest != "" {
		return ""
	}
	return folder
}

// keepPermissions tells a destination on a disk where its files get their permissions from.
func (job *Job) keepPermissions() {
	to, ok := job.Destination.(store.PermissionKeeper)
	if !ok {
		return
	}
	if job.BackupDir != "" || job.trash() != "" {
		to.KeepPermissions(originals{job})
	} else if from, ok := job.Source.(store.PermissionSource); ok {
		to.KeepPermissions(from)
	}
}

// originals describes each file by what it is a copy of: a file of the source or, if it is being saved, one of the destination.
type originals struct{ job *Job }

func (o originals) find(key string) (side store.Source, name string) {
	if !o.job.Filter.reserves(key) {
		return o.job.Source, key
	}
	name, _ = originalOf(key) // the folders above are like the root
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
