package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/streamparts"
	"github.com/bucketbrigade/brigade/transfer/internal/verify"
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

// streamWriter writes one Stream.
type streamWriter struct {
	*keyWorker
	stream Stream
	input  *streamparts.Input
	object store.Object // describes the stream as a source object; its size is set when the stream ends
	copier *copier      // nil until the first part has been read
}

// WriteStream writes s to the key job.SingleKey, and verifies it like a copy. It supplies the job's Source.
// The object is replaced only after s has ended. If ctx ends or an error occurs, the upload is aborted.
func (e *Engine) WriteStream(ctx context.Context, job *Job, lease Lease, s Stream) (Result, error) {
	w := &streamWriter{stream: s, input: streamparts.NewInput(s.Content)}
	w.object = store.Object{Key: *job.SingleKey, ETag: "stream", ModTime: e.Now().UTC()}
	job.Source, job.NoServerSideCopy = streamPiece{object: &w.object}, true
	requests, release := e.hub.Open(e.requestConfig(), job.requestJob(), lease)
	defer release()
	upload := new(streamUpload)
	w.keyWorker = &keyWorker{taskRun: newTaskRun(e.newEnv(job, &Task{}, lease, upload, requests))}
	if err := w.write(ctx); err != nil {
		return Result{}, errors.Join(w.noteDamage(err), upload.abort(ctx, w.taskEnv))
	}
	return w.confirm(ctx)
}

func (w *streamWriter) write(ctx context.Context) error {
	if w.job.Destination.Abilities().WritesByRename() {
		return w.writeFile(ctx)
	}
	if to, ok := w.job.Destination.(store.MultipartUploader); ok {
		return w.writeParts(ctx, to)
	}
	head, err := w.begin(ctx, make([]byte, w.engine.Tuning.StreamBuffer))
	if err != nil {
		return err
	}
	return w.writeWithoutParts(ctx, head)
}

// begin reads the start of the stream into buf, checks the destination, and creates the copier.
func (w *streamWriter) begin(ctx context.Context, buf []byte) (head []byte, err error) {
	if head, err = w.input.Fill(ctx, buf); err != nil {
		return nil, err
	}
	dst, err := w.checkDestination(ctx)
	if err != nil {
		return nil, err
	}
	w.copier = newCopier(*w.taskEnv, w.object, dst, nil)
	w.copier.verifier.mayReplace = func(ctx context.Context, _ request.Client, now *store.Object) error {
		return w.checkReplace(ctx, now)
	}
	if !w.input.Ended() { // The rest may take hours, and not every store has conditional writes.
		w.copier.guard = func(ctx context.Context) error {
			now, err := w.checkDestination(ctx)
			w.copier.cond = conditionOn(w.job, now)
			return err
		}
	}
	return head, w.checkNesting(ctx, &item{src: &w.object, dst: dst}, new(recentDirectories))
}

// end records the size of a stream that has ended.
func (w *streamWriter) end() {
	w.object.Size = w.input.Size()
	w.copier.src = w.object
}

// writeWhole writes a stream that is entirely in memory as an ordinary copy.
func (w *streamWriter) writeWhole(ctx context.Context, content []byte) error {
	w.end()
	return w.copier.with(w.readingFrom(0, content)).run(ctx)
}

// writeWithoutParts writes a stream that starts with head to a store that has no multipart uploads.
func (w *streamWriter) writeWithoutParts(ctx context.Context, head []byte) error {
	if w.input.Ended() {
		return w.writeWhole(ctx, head)
	}
	held := int64(len(head))
	content := make([]byte, max(min(w.stream.Memory-held, maxSinglePut), held))
	if _, err := w.input.Fill(ctx, content[copy(content, head):]); err != nil {
		return err
	}
	if !w.input.Ended() {
		return &StreamLimitError{Limit: int64(len(content)), ByMemory: int64(len(content)) < maxSinglePut}
	}
	return w.writeWhole(ctx, content[:w.input.Size()])
}

// writeFile writes the stream to a file system. A failed write is not retried, because the data is gone.
func (w *streamWriter) writeFile(ctx context.Context) error {
	head, err := w.begin(ctx, make([]byte, w.engine.Tuning.StreamBuffer))
	if err != nil {
		return err
	}
	c := w.copier
	hash := checksum.NewHasher(chooseSums(w.job, store.Checksums{}, summedAfter))
	content := &streamBody{ctx: ctx, requests: w.requests, input: w.input, buf: head, unread: head, hash: hash}
	opts := store.PutOptions{BeforeCommit: func() error { return c.checkGuard(ctx) }}
	dst, err := w.requests.Destination().Put(ctx, c.key, store.Body{Reader: content, Size: store.UnknownSize}, opts)
	if err != nil {
		return err
	}
	w.end()
	c.res.How = "stream"
	if err := c.verifier.checkResponse(dst, w.object.Size, hash.Sums()); err != nil {
		return err
	}
	return w.requests.Destination().Flush(ctx, []string{c.key})
}

// noteDamage adds to err that a corrupt object was stored, if one was. Unlike a corrupt copy, that object
// is not deleted, because there is no source to write it from again.
func (w *streamWriter) noteDamage(err error) error {
	if w.copier == nil || w.copier.verifier.damaged == nil {
		return err
	}
	return fmt.Errorf("%w; the stored object is corrupt, and was kept because the stream has no other copy", err)
}

// confirm checks that the written object exists and has the requested values, and sets its lock.
func (w *streamWriter) confirm(ctx context.Context) (Result, error) {
	c := w.copier
	if err := cmp.Or(w.checkSpelling(ctx, c.key), w.checkStored(ctx)); err != nil {
		return Result{}, err
	}
	c.checkStoredMetadata(ctx, w.job)
	res := c.result(nil)
	w.object.Sums = res.Sums
	it := &item{src: &w.object}
	if !w.needsConfirmation(it, record.Copied) {
		return res, nil
	}
	written := record.Record{Outcome: record.Copied, Sent: res.SentChecked, ETag: res.Destination.ETag}
	unmet, err := w.meetRequested(ctx, it, &written)
	if err == nil && unmet != "" {
		err = errors.New(unmet)
	}
	if err != nil {
		return res, fmt.Errorf("the object was written, but may lack a requested value: %w", err)
	}
	return res, nil
}

// checkStored returns an error if the destination has acknowledged a write that it did not make.
func (w *streamWriter) checkStored(ctx context.Context) error {
	if w.job.Verify == verify.None || w.job.WriteOnly {
		return nil
	}
	c := w.copier
	now, err := w.lookUp(ctx, c.key, true)
	switch {
	case store.IsDenied(err):
		return nil
	case err != nil:
		return fmt.Errorf("confirm the written object: %w", err)
	case isLostWrite(c.verifier.previousETag, c.res.Destination.ETag, now.ETag):
		return &store.Error{Op: "verify", Key: c.key, Class: store.Mismatch,
			Err: errors.New("the destination acknowledged the write, but still has the old object")}
	}
	return nil
}

// isLostWrite reports whether the ETags from before, of and after a write show that it had no effect.
// An unknown ETag is "".
func isLostWrite(before, written, after string) bool {
	known := before != "" && written != ""
	return known && after == before && after != written
}
