package transfer

import (
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Result describes how one object was copied and verified.
type Result = objectcopy.Result

// copySetup holds the parts of an objectcopy.Env that are made once for a task.
type copySetup struct {
	objectcopy.Options
	node objectcopy.Node
}

// newCopySetup translates a job and its policy to the options of its copies.
func (e *Engine) newCopySetup(job *Job, p *policy) *copySetup {
	s := &copySetup{
		Options: objectcopy.Options{
			Rules: *job.rules(),
			JobID: job.ID, Verify: job.Verify, PartsFrom: job.PartsFrom, PartSize: job.PartSize,
			NoServerSideCopy: job.NoServerSideCopy, RecordMD5: job.RecordMD5, Logs: job.Logs,
			RecordsTime: job.Update, SetsOwnerLater: job.refreshesAccess(),
			WriteOnly: job.WriteOnly, KeepsExisting: p.keepsExisting, KeepsConditions: job.readsBeforeOverwrite(),
			SingleKey: job.SingleKey != nil, KeyList: job.List != nil,
			Order: &job.Order, DestinationBucket: job.DestinationBucket,
			Privacy: e.privacyGuard(job), GoesBack: job.Switch != nil,
		},
		node: objectcopy.Node{
			Tuning: &e.Tuning, Slots: e.Slots, Spool: e.Spool, Meter: &e.Meter, Log: e.Log, Now: e.Now, Sleep: e.Sleep,
		},
	}
	if job.Move != nil {
		s.Move = &job.Move.MoveOptions
	}
	return s
}

// copyEnv returns the environment of the task's copies.
func (e *taskEnv) copyEnv() objectcopy.Env {
	env := objectcopy.Env{
		Options: &e.copying.Options, Node: &e.copying.node, Learned: &e.job.learned,
		Requests: e.requests, Lease: e.lease, TaskID: e.task.ID, Started: e.startTime().Add(e.job.Skew),
		Uploads: e.committer, Inherited: e.task.Uploads,
	}
	if e.keepsJournal() {
		env.NoteWrite = func(o store.Object, within time.Duration) { e.noteWrite(&o, within) }
	}
	return env
}

// multipartThreshold returns the size in bytes at which the task's objects are uploaded in parts.
func (e *taskEnv) multipartThreshold() int64 { return e.copying.MultipartThreshold(&e.engine.Tuning) }
