package objectcopy

import (
	"context"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/uploadstate"
)

// lingerTimeout is how long a canceled stream waits for a request that creates, completes or aborts its
// upload.
const lingerTimeout = 15 * time.Second

// lingering returns a context that ends lingerTimeout after ctx.
func lingering(ctx context.Context) (context.Context, context.CancelFunc) {
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(lingerTimeout, cancel) })
	return longer, func() {
		stop()
		cancel()
	}
}

// streamUpload is the uploadstate.Recorder of a stream. Nothing can be resumed, so it only remembers the open upload.
type streamUpload struct{ open *uploadstate.Upload }

func (s *streamUpload) PlanUpload(ctx context.Context, u uploadstate.Upload) error {
	return s.OpenUpload(ctx, u)
}

func (s *streamUpload) OpenUpload(_ context.Context, u uploadstate.Upload) error {
	s.open = &u
	return nil
}

func (s *streamUpload) CloseUpload(context.Context, string) error {
	s.open = nil
	return nil
}

// abort aborts the open upload, if there is one, even if ctx has ended.
func (s *streamUpload) abort(ctx context.Context, env *Env) error {
	if s.open == nil {
		return nil
	}
	ctx, cancel := lingering(ctx)
	defer cancel()
	if err := env.abortRecorded(ctx, *s.open); err != nil {
		return &OpenUploadError{ID: s.open.ID, Err: err}
	}
	return nil
}

// OpenUploadError reports that the upload of a failed stream could not be aborted.
type OpenUploadError struct {
	ID  string // "" if the store never returned one
	Err error
}

// Error names the upload and the cause.
func (e *OpenUploadError) Error() string {
	return fmt.Sprintf("the multipart upload %q remains open, because it could not be aborted: %v", e.ID, e.Err)
}
