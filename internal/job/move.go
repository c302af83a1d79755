package job

import (
	"bytes"
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// moveOf converts a job's move settings to the engine's representation. It returns nil if the job
// does not move.
func moveOf(m fsm.MoveSpec) *transfer.Move {
	if !m.Enabled {
		return nil
	}
	options := transfer.MoveOptions{MinAge: conf.MoveAge(m), AcceptLoss: m.AcceptLoss, PruneDirs: m.PruneDirs}
	options.EmptyDirs, options.Handoff = m.EmptyDirs, m.Handoff
	return &transfer.Move{MoveOptions: options}
}

// warnOfLeftovers returns a value for transfer.Move.OnLeftover that warns once.
func (a *Env) warnOfLeftovers() func(key string) {
	var once sync.Once
	return func(key string) {
		once.Do(func() {
			text := "the destination has temporary files of another run, such as " + key +
				"; if that run was killed, delete them, or run the move again in 20 minutes"
			a.Warnf("%s", text)
			if a.Warnings == nil && a.Log != nil { // on a node
				a.jobLog().Warn(text)
			}
		})
	}
}

// MovesObject reports whether j is a move whose source has turned out to be a single object.
func MovesObject(j *fsm.Job) bool {
	return j.Limits.Move && j.Ends != nil && !bytes.HasSuffix(j.Ends.Source.Path, []byte("/"))
}

// IsMovingObject reports whether an unfinished pass of j may have deleted its single source object.
func IsMovingObject(j *fsm.Job) bool {
	unfinished := j.State == fsm.Running || j.State == fsm.Paused
	return MovesObject(j) && unfinished && j.Counts.Copied+j.Counts.Skipped > 0
}

// isEarlierBackup reports whether a source key holds an object that another job saved before replacing it.
// That may be its only copy, so a move takes it along. Each pass saves objects in a directory with a name
// of its own, so such a key cannot collide with the move's backups.
func isEarlierBackup(key string) bool {
	return strings.HasPrefix(key, conf.ReplacedDir) || record.IsSaved(key)
}

// lossRemedies returns the value of MoveOptions.Remedies for an opened move. It omits the settings
// that are on already, and those that cannot work with these stores.
func lossRemedies(job *transfer.Job) map[string]string {
	from, to, keep := job.Source.Abilities(), job.Destination.Abilities(), job.Keep
	owners, hasOwners := job.Destination.(store.OwnerKeeper)
	buckets := from.Metadata && to.Metadata
	remedies := map[string]string{}
	offer := func(key string, on, works bool, kinds ...string) {
		for _, kind := range kinds {
			if !on && works && remedies[kind] == "" {
				remedies[kind] = "preserve." + key + "=true"
			}
		}
	}
	offer("owner", keep.Owner, to.Metadata || hasOwners && owners.GivesAway(), "owner")
	offer("tags", keep.Tags, to.Tags, "tag")
	offer("encryption", keep.Encryption, buckets, "encryption")
	offer("redirects", keep.Redirects, buckets, "website redirect")
	offer("xattrs", keep.Xattrs, !job.Move.PruneDirs, "xattr", "xattrs")
	offer("refresh", keep.Refresh, to.Metadata, "header", "metadata", "tag", "storage class")
	if job.Compare == "missing" { // It never changes an existing object.
		return nil
	}
	return remedies
}

// checkMovedSource rejects a move whose source would show files from elsewhere.
func checkMovedSource(job *conf.Job, source *Side) error {
	if job.Move.Enabled && source.At.Options.Get("links") == "follow" {
		return exitcode.UsageError(job.Fail("source.url",
			"links=follow cannot be used with move, which would delete the files that the links point to", "links=keep"))
	}
	return nil
}

// deletesConditionally reports whether a store is known to keep an object that changes just before a
// move deletes it.
func deletesConditionally(s store.Source) bool {
	_, files := s.(store.FileRemover)
	_, conditional := s.(store.ConditionalDeleter)
	return files || conditional && !store.MayIgnoreHeaders(s)
}
