package uploadstate

import (
	"context"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/plainer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// mayBeOrphan reports whether an open upload may have been created for plan.
func mayBeOrphan(open store.Upload, plan *Upload) bool {
	if slices.Contains(plan.Known, open.ID) { // It was open before the plan was made.
		return false
	}
	// Some stores round the start time down to whole seconds, so round the plan's time too.
	return !open.Began.Before(plan.Planned.Truncate(time.Second))
}

// abortOrphans aborts an upload that was created for plan but whose ID was never received. Such an
// upload is not in plan.Known, began after the plan was made, and has no parts. There is at most
// one, because each is cleaned up before the next is created. If several uploads match, other
// clients have just started some of them. They are indistinguishable, so none is aborted.
func abortOrphans(ctx context.Context, to store.MultipartUploader, plan *Upload) error {
	open, err := to.ListUploads(ctx, plan.Key)
	if CannotList(err) {
		return nil // an orphan has no parts, so it costs nothing
	}
	if err != nil {
		return err
	}
	var orphans []string
	for _, u := range open {
		if !mayBeOrphan(u, plan) {
			continue
		}
		parts, err := to.ListParts(ctx, plan.Key, u.ID)
		switch {
		case store.ClassOf(err) == store.NotFound:
		case err != nil:
			return err
		case len(parts) == 0:
			orphans = append(orphans, u.ID)
		}
	}
	if len(orphans) != 1 {
		return nil
	}
	return to.AbortUpload(ctx, plan.Key, orphans[0])
}

// Abort makes one attempt to abort an upload that will not be resumed. If the upload was only planned,
// Abort aborts the one that may have been created for the plan. It does not touch other clients' uploads.
func Abort(ctx context.Context, to store.MultipartUploader, u Upload) error {
	if u.ID == "" {
		return abortOrphans(ctx, to, &u)
	}
	return to.AbortUpload(ctx, u.Key, u.ID)
}

// CannotList reports whether err means that the destination denies or lacks a listing of uploads or parts.
func CannotList(err error) bool {
	return store.IsDenied(err) || plainer.IsInvalid(err)
}
