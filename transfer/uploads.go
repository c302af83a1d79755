package transfer

import (
	"context"
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/internal/uploadstate"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file aborts the uploads that earlier owners of a task have left, and that no copy resumes.

// isObsoleteUpload reports whether an inherited upload to uploadKey is aborted as soon as
// settledKey is settled.
func (job *Job) isObsoleteUpload(uploadKey, settledKey string) bool {
	if uploadKey == settledKey { // Job.Update may have kept the destination object.
		return job.Update
	}
	original, saved := record.OriginalKey(uploadKey)
	isItsBackup := saved && original == settledKey
	return isItsBackup && job.Filter.Reserves(uploadKey)
}

// isUnusedUpload reports whether an inherited upload to key is aborted when its task ends. The
// task's range ends before the key to, or has no end if that is "".
func (job *Job) isUnusedUpload(key, to string, attempted bool) bool {
	switch {
	case attempted: // The copy has resumed or aborted the upload.
		return false
	case job.Filter.Reserves(key): // It is a backup; see isObsoleteUpload.
		return false
	case to == "":
		return true
	}
	return key < to // Later keys belong to the task that was split off.
}

// AbortUpload aborts an upload that a task recorded and that will not be resumed. If the upload was
// only planned, it aborts the one that may have been created for the plan. It does not touch other
// clients' uploads.
func AbortUpload(ctx context.Context, to store.MultipartUploader, u Upload) error {
	return Retry(ctx, func() error { return uploadstate.Abort(ctx, to, u) })
}

// dropUploads aborts the uploads that a previous owner of the task left open for a key that is now
// settled, or for its backup. If the backup already existed or the destination object was kept, no
// copy would ever resume them.
func (t *taskRun) dropUploads(ctx context.Context, key string) error {
	return t.abortInherited(ctx, func(u Upload) bool { return t.job.isObsoleteUpload(u.Key, key) })
}

// dropUnusedUploads runs at the end of a task and aborts the inherited uploads that no copy used,
// because their objects had been deleted from the source or had already reached the destination. It
// leaves uploads beyond a split point to the task that now covers them.
func (p *pipeline) dropUnusedUploads(ctx context.Context) error {
	return p.abortInherited(ctx, func(u Upload) bool {
		_, attempted := p.attempted.Load(u.Key)
		return p.job.isUnusedUpload(u.Key, p.task.To, attempted)
	})
}

func (t *taskRun) abortInherited(ctx context.Context, which func(Upload) bool) error {
	if _, ok := t.job.Destination.(store.MultipartUploader); !ok {
		return nil
	}
	for _, u := range t.task.Uploads {
		if !which(u) {
			continue
		}
		if err := t.lease.Check(); err != nil {
			return err
		}
		err := t.abortRecorded(ctx, u)
		if request.IsAborted(err) {
			return err
		}
		if err != nil {
			t.engine.Log.Warn("failed to abort a multipart upload; it remains open",
				"job", t.job.ID, "task", t.task.ID, "key", u.Key, "error", err)
			continue
		}
		if err := t.committer.CloseUpload(ctx, u.Key); err != nil {
			return fmt.Errorf("close upload: %w", err)
		}
	}
	return nil
}

// abortRecorded is like AbortUpload, for an upload recorded by a previous owner of the task.
func (e *taskEnv) abortRecorded(ctx context.Context, u Upload) error {
	to := e.job.Destination.(store.MultipartUploader)
	return e.requests.RetryAbort(ctx, func() error { return uploadstate.Abort(e.requests.WithHooks(ctx), to, u) })
}
