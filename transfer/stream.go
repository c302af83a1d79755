package transfer

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Stream is the content of one object. Its length is unknown, and it can be read only once.
type Stream struct {
	Content      io.Reader
	ExpectedSize int64 // an estimate in bytes; 0 if there is none
	Memory       int64 // the limit for the parts in memory, in bytes
	Concurrency  int   // the maximum number of parts in memory; 0 selects the default
	AllowEmpty   bool  // an empty stream may replace an object that has content
	// LoadMoved brings Job.OnlyCopy up to date. It is called before an object is replaced, and may be nil.
	LoadMoved func(context.Context) error
}

// ErrEmptyStream is returned for an empty stream that could have replaced an object with content.
var ErrEmptyStream = errors.New("the stream is empty, so the command that produces it may have failed")

// These errors are returned by Engine.WriteStream.
type (
	// StreamLimitError reports that a stream, or its expected size, is larger than its upload can hold.
	StreamLimitError = objectcopy.StreamLimitError
	// OpenUploadError reports that the upload of a failed stream could not be aborted.
	OpenUploadError = objectcopy.OpenUploadError
)

// IsStream reports whether the job is being run by Engine.WriteStream.
func (job *Job) IsStream() bool {
	_, ok := job.Source.(*objectcopy.StreamSource)
	return ok
}

// WriteStream writes s to the key job.SingleKey, and verifies it like a copy. It supplies the job's Source.
// The object is replaced only after s has ended. If ctx ends or an error occurs, the upload is aborted.
func (e *Engine) WriteStream(ctx context.Context, job *Job, lease Lease, s Stream) (Result, error) {
	source := objectcopy.NewStreamSource(*job.SingleKey, e.Now().UTC(), s.Content)
	job.Source, job.NoServerSideCopy = source, true
	requests, release := e.hub.Open(e.requestConfig(), job.requestJob(), lease)
	defer release()
	w := &keyWorker{taskRun: newTaskRun(e.newEnv(job, &Task{}, lease, nil, requests))}
	res, err := objectcopy.WriteStream(ctx, w.copyEnv(), objectcopy.StreamRequest{
		Source: source, ExpectedSize: s.ExpectedSize, Memory: s.Memory, Concurrency: s.Concurrency,
		Guard: &streamGuard{w, s, source}, Detached: request.NewClient(e.requestConfig(), job.requestJob(), lease),
	})
	if err != nil {
		return res, err
	}
	return res, w.confirmStream(ctx, &source.Object, &res)
}

// confirmStream checks that a written stream has the requested values, and sets its lock.
func (w *keyWorker) confirmStream(ctx context.Context, src *store.Object, res *Result) error {
	it := &item{src: src}
	if !w.needsConfirmation(it, record.Copied) {
		return nil
	}
	written := record.Record{Outcome: record.Copied, Sent: res.SentChecked, ETag: res.Destination.ETag}
	unmet, err := w.meetRequested(ctx, it, &written)
	if err == nil && unmet != "" {
		err = errors.New(unmet)
	}
	if err != nil {
		return fmt.Errorf("the object was written, but may lack a requested value: %w", err)
	}
	return nil
}

// streamGuard is the objectcopy.StreamGuard of a Stream.
type streamGuard struct {
	*keyWorker
	stream Stream
	source *objectcopy.StreamSource
}

// CheckKey implements objectcopy.StreamGuard.
func (w *streamGuard) CheckKey(ctx context.Context, dst *store.Object) error {
	return w.checkNesting(ctx, &item{src: &w.source.Object, dst: dst}, new(recentDirectories))
}

// Existing implements objectcopy.StreamGuard. It also returns nil if the credentials may only write.
func (w *streamGuard) Existing(ctx context.Context) (*store.Object, error) {
	dst, err := listing.Stat(ctx, w.requests.Destination(), w.source.Object.Key)
	switch {
	case store.ClassOf(err) == store.NotFound:
		return nil, nil
	case store.IsDenied(err):
		w.job.WriteOnly, w.copying.WriteOnly = true, true
		if erasesContent(w.source.BytesRead(), store.UnknownSize, w.stream.AllowEmpty) {
			return nil, ErrEmptyStream
		}
		return nil, nil
	case err != nil:
		return nil, err
	}
	dst.Key = w.source.Object.Key
	return &dst, w.CheckReplace(ctx, &dst)
}

// erasesContent reports whether an empty stream could replace content without the user's consent. The
// size of the stored object may be store.UnknownSize.
func erasesContent(streamSize, storedSize int64, allowEmpty bool) bool {
	return streamSize == 0 && storedSize != 0 && !allowEmpty
}

// CheckReplace implements objectcopy.StreamGuard.
func (w *streamGuard) CheckReplace(ctx context.Context, dst *store.Object) error {
	if erasesContent(w.source.BytesRead(), dst.Size, w.stream.AllowEmpty) {
		return ErrEmptyStream
	}
	if w.stream.LoadMoved == nil {
		return nil
	}
	if err := w.stream.LoadMoved(ctx); err != nil {
		return fmt.Errorf("look for moved objects: %w", err)
	}
	if !w.job.isMoved(dst) {
		return nil
	}
	return &store.Error{
		Op: "put", Key: dst.Key, Class: store.Permanent,
		Err:  errors.New("the object was moved there, so it may be the only copy"),
		Hint: "to give it up, run " + w.job.OnlyCopyRemedy(dst.Key),
	}
}
