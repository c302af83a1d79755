package transfer

import (
	"strconv"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/journal"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Job.Authors knows only the copies that were committed before a task was assigned. If the source of any
// other copy changes or is deleted, that copy looks like an application's object. This happens after a
// task has been killed, and while a pass and a follower work side by side. A job with KeepNewer therefore
// also notes its writes in the node's journal.

// SetJournalDir sets the directory in which the engine notes the writes that have no records yet. It must
// be called before the first task. Without it, the notes end with the process.
func (e *Engine) SetJournalDir(dir string) { e.journal.Dir = dir }

// writeID identifies a version of a destination object by its ETag or, for a file, its modification time.
// A job and its followers have the same nonce.
func (job *Job) writeID(o *store.Object) journal.ID {
	version := o.ETag
	if job.hasDirectories() {
		version = strconv.FormatInt(o.ModTime.UnixNano(), 10)
	}
	return journal.NewID(job.Nonce, job.SourceBucketName, job.DestinationBucketName, o.Key, strconv.FormatInt(o.Size, 10), version)
}

// deletionID identifies the deletion of a key in one pass.
func (job *Job) deletionID(key string, pass uint64) journal.ID {
	return journal.NewID(job.Nonce, job.ID, key, strconv.FormatUint(pass, 10))
}

func (e *taskEnv) keepsJournal() bool { return e.notes != nil && e.policy.keepsNewer }

// noteWrite notes that the destination gets the object o within the given time, if at all.
func (e *taskEnv) noteWrite(o *store.Object, within time.Duration) {
	identified := o.ETag != "" || e.job.hasDirectories()
	if identified && e.keepsJournal() {
		now := e.engine.Now().Add(e.job.SourceOffset + e.job.Skew)
		e.notes.Note(e.job.writeID(o), now.Add(within+skewNoise))
	}
}

// noteResult notes the object that a copy to key has produced.
func (e *taskEnv) noteResult(key string, res *Result) {
	switch {
	case !e.keepsJournal() || res.Attempts == 0:
	case res.Err != nil:
		e.notes.Keep() // The write may have taken effect, although its record shows a failure.
	default:
		dst := res.Destination
		dst.Key = key
		e.noteWrite(&dst, 0)
	}
}

// noteDeletion is called before a pass deletes a key. Only checkFilled needs the note.
func (e *taskEnv) noteDeletion(key string) {
	if e.keepsJournal() && e.policy.notesDeletions {
		e.notes.Note(e.job.deletionID(key, e.job.Pass), e.engine.Now())
	}
}

// mayHaveDeleted reports whether this pass or the previous one has set out to delete a key. If an earlier
// pass did, the key may have been copied again since.
func (e *taskEnv) mayHaveDeleted(key string) bool {
	_, now := e.engine.journal.Deadline(e.job.deletionID(key, e.job.Pass))
	_, before := e.engine.journal.Deadline(e.job.deletionID(key, e.job.Pass-1))
	return now || before
}

// writerOf is like Job.authorOf, but also knows the copies that have no record. Those may be unverified.
func (e *taskEnv) writerOf(dst *store.Object) Author {
	author := e.job.authorOf(dst)
	if author != AuthorUnknown {
		return author
	}
	deadline, noted := e.engine.journal.Deadline(e.job.writeID(dst))
	if noted && !storedAt(dst).After(deadline) {
		return AuthorJob
	}
	return AuthorUnknown
}

// mayBeFollowersCopy reports whether a follower on another node may have written dst since the pass began.
// The next pass has the follower's records, and the last one begins when the follower is idle.
func (e *taskEnv) mayBeFollowersCopy(dst *store.Object) bool {
	return e.policy.besideFollower && e.job.writtenThisPass(dst)
}
