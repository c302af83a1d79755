package objectcopy

import (
	"context"
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/internal/uploadstate"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// mustAbortUpload reports whether the upload with the given ID is aborted after its copy has ended
// with err.
func mustAbortUpload(id string, err error) bool {
	switch {
	case err == nil:
		return false
	case request.IsAborted(err): // The task has ended, and its next owner resumes the upload.
		return false
	case id == "": // No upload was created, or it was completed with the wrong content.
		return false
	}
	return true
}

// abortPlanned aborts any upload that was created for plan, and removes the plan from the task's
// state.
func (m *multipart) abortPlanned(ctx context.Context, plan *uploadstate.Upload) error {
	err := m.Requests.RetryAbort(ctx, func() error { return m.abortOrphans(ctx, plan) })
	if err != nil {
		return err
	}
	return m.forgetUpload(ctx)
}

// abortOrphans aborts any upload that was created for plan but whose ID was never received.
func (m *multipart) abortOrphans(ctx context.Context, plan *uploadstate.Upload) error {
	planned := *plan
	planned.ID = ""
	return uploadstate.Abort(m.Requests.WithHooks(ctx), m.uploader, planned)
}

// abortRecorded aborts an upload that was recorded earlier and will not be resumed.
func (e *Env) abortRecorded(ctx context.Context, u uploadstate.Upload) error {
	to := e.Options.Destination.(store.MultipartUploader)
	return e.Requests.RetryAbort(ctx, func() error { return uploadstate.Abort(e.Requests.WithHooks(ctx), to, u) })
}

// abort aborts the upload and removes it from the task's state. If the store rejects the request,
// the upload stays recorded for the next owner.
func (m *multipart) abort(ctx context.Context, id string) error {
	if err := m.Requests.Destination().AbortUpload(ctx, m.key, id); err != nil {
		return fmt.Errorf("abort upload: %w", err)
	}
	return m.forgetUpload(ctx)
}

// abandon is like abort, but leaves the upload open if the credentials may not abort it.
func (m *multipart) abandon(ctx context.Context, id string) error {
	err := m.abort(ctx, id)
	if !store.IsDenied(err) {
		return err
	}
	m.Node.Log.Warn("failed to abort a multipart upload; it remains open",
		"job", m.Options.JobID, "task", m.TaskID, "key", m.key, "error", err)
	return m.forgetUpload(ctx)
}
