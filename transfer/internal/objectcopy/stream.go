package objectcopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/streamparts"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// StreamRequest asks for an object whose content can be read only once, and whose length is unknown.
type StreamRequest struct {
	Source       *StreamSource // also the Source of the Env's options and client
	ExpectedSize int64         // an estimate in bytes; 0 if there is none
	Memory       int64         // the limit for the parts in memory, in bytes
	Concurrency  int           // the maximum number of parts in memory; 0 selects the default
	Guard        StreamGuard
	// Detached aborts the upload of a failed stream. It must bypass the circuit breakers, because an
	// outage may be the reason for the failure.
	Detached request.Client
}

// A StreamGuard decides whether a stream may be written to its key. It is called once the start of the
// stream has been read.
type StreamGuard interface {
	// Existing returns the object that the stream would replace, or nil, or an error if it must not.
	Existing(ctx context.Context) (*store.Object, error)
	// CheckKey returns an error if the destination cannot hold the key. dst is the result of Existing.
	CheckKey(ctx context.Context, dst *store.Object) error
	// CheckReplace returns an error if the stream must not replace dst, which has appeared in the meantime.
	CheckReplace(ctx context.Context, dst *store.Object) error
}

// WriteStream writes a stream, and verifies it like a copy. The object is replaced only after the stream has
// ended. Nothing can be resumed, so if ctx ends or an error occurs, the upload is aborted.
func WriteStream(ctx context.Context, env Env, req StreamRequest) (Result, error) {
	upload := new(streamUpload)
	env.Uploads = upload
	w := &streamWriter{Env: &env, stream: req, input: req.Source.input, object: &req.Source.Object}
	if err := w.write(ctx); err != nil {
		return Result{}, errors.Join(w.noteDamage(err), upload.abort(ctx, env.with(req.Detached)))
	}
	c := w.copier
	if err := cmp.Or(w.checkSpelling(ctx, c.key), w.checkStored(ctx)); err != nil {
		return Result{}, err
	}
	c.checkStoredMetadata(ctx, w.Env)
	res := c.result(nil)
	w.object.Sums = res.Sums
	return res, nil
}

// streamWriter writes one stream.
type streamWriter struct {
	*Env
	stream StreamRequest
	input  *streamparts.Input
	object *store.Object // see StreamSource.Object
	copier *copier       // nil until the first part has been read
}

// begin reads the start of the stream into buf, checks the destination, and creates the copier.
func (w *streamWriter) begin(ctx context.Context, buf []byte) (head []byte, err error) {
	if head, err = w.input.Fill(ctx, buf); err != nil {
		return nil, err
	}
	guard := w.stream.Guard
	dst, err := guard.Existing(ctx)
	if err != nil {
		return nil, err
	}
	w.copier = newCopier(*w.Env, Request{Source: w.object, Existing: dst})
	w.copier.verifier.mayReplace = func(ctx context.Context, _ request.Client, now *store.Object) error {
		return guard.CheckReplace(ctx, now)
	}
	if !w.input.Ended() { // The rest may take hours, and not every store has conditional writes.
		w.copier.guard = func(ctx context.Context) error {
			now, err := guard.Existing(ctx)
			w.copier.cond = w.conditionOn(now)
			return err
		}
	}
	return head, guard.CheckKey(ctx, dst)
}

func (w *streamWriter) write(ctx context.Context) error {
	if w.Options.Destination.Abilities().WritesByRename() {
		return w.writeFile(ctx)
	}
	if to, ok := w.Options.Destination.(store.MultipartUploader); ok {
		return w.writeParts(ctx, to)
	}
	head, err := w.begin(ctx, make([]byte, w.Node.Tuning.StreamBuffer))
	if err != nil {
		return err
	}
	return w.writeWithoutParts(ctx, head)
}

// end records the size of a stream that has ended.
func (w *streamWriter) end() {
	w.object.Size = w.input.Size()
	w.copier.src = *w.object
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
	head, err := w.begin(ctx, make([]byte, w.Node.Tuning.StreamBuffer))
	if err != nil {
		return err
	}
	c := w.copier
	hash := checksum.NewHasher(chooseSums(w.Options, store.Checksums{}, summedAfter))
	content := &streamBody{ctx: ctx, client: w.Requests, input: w.input, buf: head, unread: head, hash: hash}
	opts := store.PutOptions{BeforeCommit: func() error { return c.checkGuard(ctx) }}
	dst, err := w.Requests.Destination().Put(ctx, c.key, store.Body{Reader: content, Size: store.UnknownSize}, opts)
	if err != nil {
		return err
	}
	w.end()
	c.res.How = "stream"
	if err := c.verifier.checkResponse(dst, w.object.Size, hash.Sums()); err != nil {
		return err
	}
	return w.Requests.Destination().Flush(ctx, []string{c.key})
}

// noteDamage adds to err that a corrupt object was stored, if one was. Unlike a corrupt copy, that object
// is not deleted, because there is no source to write it from again.
func (w *streamWriter) noteDamage(err error) error {
	if w.copier == nil || w.copier.verifier.damaged == nil {
		return err
	}
	return fmt.Errorf("%w; the stored object is corrupt, and was kept because the stream has no other copy", err)
}

// checkStored returns an error if the destination has acknowledged a write that it did not make.
func (w *streamWriter) checkStored(ctx context.Context) error {
	if w.Options.Verify == "none" || w.Options.WriteOnly {
		return nil
	}
	c := w.copier
	now, err := w.lookUp(ctx, c.key)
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
