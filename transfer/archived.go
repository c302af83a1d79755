package transfer

import (
	"context"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The values of Job.Archived, which says how to handle objects that must be restored before they
// can be read.
const (
	skipArchived    = "skip"
	restoreArchived = "restore"
)

// hintArchived is appended to the failure reason of an archived object if the job does not set
// Job.Archived.
const hintArchived = `set "archived: restore" in the job file to restore archived objects and wait for them, or "archived: skip" to skip them`

// hintArchivedVersions replaces hintArchived in a job with histories, which rejects archived: restore.
const hintArchivedVersions = "restore the archived versions first"

// settleArchived applies Job.Archived to the result of an object that failed because it is
// archived. A restore takes hours, so the object counts as failed for now. A later retry either
// finds it readable or requests the restore again.
func (t *taskRun) settleArchived(ctx context.Context, src *store.Object, done *keyResult) (*keyResult, error) {
	moved := done.Counts.BytesMoved
	switch t.job.Archived {
	case skipArchived:
		done = t.settle(src, record.Filtered, "archived")
	case restoreArchived:
		now, err := t.requestRestore(ctx, src, done)
		if err != nil {
			return nil, err
		}
		done = now
	default:
		hint := hintArchived
		if t.job.Histories != nil {
			hint = hintArchivedVersions
		}
		done.Record.Reason += "; " + hint
	}
	done.Counts.BytesMoved = moved
	return done, nil
}

// requestRestore asks the source to restore an object.
func (t *taskRun) requestRestore(ctx context.Context, src *store.Object, done *keyResult) (*keyResult, error) {
	from, ok := t.job.Source.(store.Restorer)
	if !ok {
		done.Record.Reason += "; this type of source does not support restoring archived objects"
		// Change the class, so that the job does not wait for a restore.
		done.Record.Class, done.Class = string(store.Permanent), string(store.Permanent)
		return done, nil
	}
	err := t.requests.Retry(ctx, func() error {
		return from.Restore(t.requests.WithHooks(ctx), src.Name(), t.job.RestoreDays, t.job.RestoreSpeed)
	})
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case request.IsAborted(err):
		return nil, err
	case err != nil:
		return t.fail(src, string(store.ClassOf(err)), sourceErr(err).Error()), nil
	}
	done.Record.Reason = fmt.Sprintf("archived: restore requested at %s (restore.days: %d)", t.engine.Now().UTC().Format(time.RFC3339), t.job.RestoreDays)
	return done, nil
}
