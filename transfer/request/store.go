package request

import (
	"context"
	"io"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Store wraps a job's source or destination in its layers. A method that needs an optional
// interface from package store panics if Raw does not implement it.
//
// The methods that transfer content make one attempt, as part of an operation that the caller
// retries. The other methods document whether they retry.
type Store struct {
	Raw store.Source // the underlying store, for methods that send no request

	client    Client
	stack     *stack
	readsBack bool // content that is read counts as Traffic.ReadBack
}

// With returns the same store for a client that was derived from its own, such as that of a part.
func (s Store) With(c Client) Store {
	s.client = c
	return s
}

// Client returns the client that s belongs to.
func (s Store) Client() Client { return s.client }

// IsServer reports whether s is a server, whose calls time out, rather than a file system.
func (s Store) IsServer() bool {
	t := s.client.task
	if s.stack == &t.source {
		return isServer(t.job.Source.Endpoint)
	}
	return isServer(t.job.Destination.Endpoint)
}

// Call makes one call through the layers. The given function must pass the context that it receives
// to the store.
func (s Store) Call(ctx context.Context, op Op, call func(context.Context) error) error {
	if err := s.refusal(op); err != nil {
		return err
	}
	began := s.begin(op)
	err := call(s.client.WithHooks(ctx))
	s.end(op, began, err)
	return err
}

// refusal returns the error for a call that is not made, because its scope is known to hang.
func (s Store) refusal(op Op) error { return s.client.object.refusal(s.stack.kindOf(op), op) }

// startWait records that a call or a read is waiting for the store. endWait must follow.
func (s Store) startWait(op Op) {
	s.stack.waits.add(1)
	s.client.object.wait(1, s.stack.kindOf(op))
	if o := s.client.object; o != nil && (op == OpCopy || op == OpCopyPart || op == OpCompleteUpload) {
		o.inStore.Store(true)
	}
}

func (s Store) endWait() {
	s.stack.waits.add(-1)
	s.client.object.wait(-1, 0)
}

func (s Store) begin(op Op) (began time.Time) {
	s.startWait(op)
	if s.stack.timed {
		began = s.client.task.Now()
	}
	for _, l := range s.stack.layers {
		l.Begin()
	}
	return began
}

func (s Store) end(op Op, began time.Time, err error) { s.endCall(Call{Op: op, Err: err}, began) }

func (s Store) endCall(call Call, began time.Time) {
	if s.stack.timed {
		call.Took = s.client.task.Now().Sub(began)
	}
	s.endWait()
	s.client.object.called(s.stack.kindOf(call.Op), call.Err)
	for _, l := range s.stack.layers {
		l.End(call)
	}
}

// once is like Call, for a call that returns a result.
func once[T any](ctx context.Context, s Store, op Op, call func(context.Context) (T, error)) (result T, err error) {
	if err := s.refusal(op); err != nil {
		return result, err
	}
	began := s.begin(op)
	result, err = call(s.client.WithHooks(ctx))
	s.end(op, began, err)
	return result, err
}

// retried is like once, but retries the call.
func retried[T any](ctx context.Context, s Store, op Op, call func(context.Context) (T, error)) (result T, err error) {
	err = s.client.Retry(ctx, func() (err error) {
		result, err = once(ctx, s, op, call)
		return err
	})
	return result, err
}

// Stat returns an object's properties, with retries.
func (s Store) Stat(ctx context.Context, key string) (store.Object, error) {
	return retried(ctx, s, OpStat, func(ctx context.Context) (store.Object, error) { return s.Raw.Stat(ctx, key) })
}

// StatOnce is Stat without retries.
func (s Store) StatOnce(ctx context.Context, key string) (store.Object, error) {
	return once(ctx, s, OpStat, func(ctx context.Context) (store.Object, error) { return s.Raw.Stat(ctx, key) })
}

// StatWith is StatOnce through one of the store's cursors.
func (s Store) StatWith(ctx context.Context, cursor store.StatCursor, key string) (store.Object, error) {
	began := s.begin(OpStat)
	o, err := cursor.Stat(ctx, key)
	s.end(OpStat, began, err)
	return o, err
}

// Check tests the connection to the store and returns the store's current time, without retries.
func (s Store) Check(ctx context.Context) (time.Time, error) {
	return once(ctx, s, OpCheck, s.Raw.Check)
}

// NextPage returns the next page of one of the store's listings, without retries.
func (s Store) NextPage(ctx context.Context, l store.Lister) ([]store.Object, error) {
	return once(ctx, s, OpList, l.Next)
}

// Open opens a range of an object. Its content should be read with ReadFull, Read or Reader.
func (s Store) Open(ctx context.Context, key string, opts store.OpenOptions) (r io.ReadCloser, o store.Object, err error) {
	err = s.Call(ctx, OpGet, func(ctx context.Context) (err error) {
		r, o, err = s.Raw.Open(ctx, key, opts)
		return err
	})
	return r, o, err
}

// Put writes an object. body.Reader must be nil or a Stream.
func (s Store) Put(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	return send(ctx, s, OpPut, body, func(ctx context.Context, body store.Body) (store.Object, error) {
		o, err := s.Raw.(store.Destination).Put(ctx, key, body, opts)
		return o, s.explainWrite(err, opts)
	})
}

// explainWrite is store.ExplainWrite for a write that also carries the options of the store's URL.
func (s Store) explainWrite(err error, opts store.PutOptions) error {
	if !store.IsDenied(err) {
		return err
	}
	if o := s.client.object; o != nil {
		o.extras.Store(&store.Metadata{Tags: opts.Meta.Tags, Access: opts.Meta.Access, Encryption: opts.Meta.Encryption})
	}
	always := store.WritePolicyOf(s.Raw.(store.Destination)).Options
	if always.ACL != "" {
		opts.Meta.Access = store.Access(always.ACL)
	}
	if always.KMSKeyID != "" || strings.Contains(strings.ToLower(always.SSE), "kms") {
		opts.Meta.Encryption = store.EncryptionKMS
	}
	return store.ExplainWrite(err, opts)
}

// Copy makes a server-side copy of an object of src.
func (s Store) Copy(ctx context.Context, src store.Source, from store.Object, key string, opts store.PutOptions) (store.Object, error) {
	return once(ctx, s, OpCopy, func(ctx context.Context) (store.Object, error) {
		o, err := s.Raw.(store.Copier).Copy(ctx, src, from, key, opts)
		return o, s.explainWrite(err, opts)
	})
}

// DeleteOnce deletes an object, without retries. If etag is set and the store supports it, the
// object must still have that ETag.
func (s Store) DeleteOnce(ctx context.Context, key, etag string) error {
	return s.Call(ctx, OpDelete, func(ctx context.Context) error {
		if d, ok := s.Raw.(store.ConditionalDeleter); ok && etag != "" {
			return d.DeleteIf(ctx, key, etag)
		}
		return s.Raw.(store.Destination).Delete(ctx, key)
	})
}

// Delete deletes an object, with retries.
func (s Store) Delete(ctx context.Context, key string) error {
	return s.client.Retry(ctx, func() error { return s.DeleteOnce(ctx, key, "") })
}

// Flush makes written keys durable, if the store needs that. It does not retry.
func (s Store) Flush(ctx context.Context, keys []string) error {
	f, ok := s.Raw.(store.Flusher)
	if !ok {
		return nil
	}
	return s.Call(ctx, OpFlush, func(ctx context.Context) error { return f.Flush(ctx, keys) })
}

func (s Store) uploader() store.MultipartUploader { return s.Raw.(store.MultipartUploader) }

// CreateUpload starts a multipart upload. It does not retry, because a lost response leaves an
// upload behind.
func (s Store) CreateUpload(ctx context.Context, key string, opts store.PutOptions) (id string, err error) {
	return once(ctx, s, OpCreateUpload, func(ctx context.Context) (string, error) {
		id, err := s.uploader().CreateUpload(ctx, key, opts)
		return id, s.explainWrite(err, opts)
	})
}

// UploadPart writes part n of an upload. body.Reader must be nil or a Stream.
func (s Store) UploadPart(ctx context.Context, key, id string, n int, body store.Body) (store.Part, error) {
	return send(ctx, s, OpUploadPart, body, func(ctx context.Context, body store.Body) (store.Part, error) {
		return s.uploader().UploadPart(unwatched(ctx), key, id, n, body)
	})
}

// CopyPart makes a server-side copy of a part.
func (s Store) CopyPart(ctx context.Context, part store.PartCopy) (store.Part, error) {
	return once(ctx, s, OpCopyPart, func(ctx context.Context) (store.Part, error) {
		return s.Raw.(store.Copier).CopyPart(unwatched(ctx), part)
	})
}

// unwatched hides the context's store.Receipt from a request that cannot change an object.
func unwatched(ctx context.Context) context.Context { return new(store.Receipt).Watch(ctx) }

// ListUploads returns the open uploads of a key, with retries.
func (s Store) ListUploads(ctx context.Context, key string) ([]store.Upload, error) {
	return retried(ctx, s, OpListUploads, func(ctx context.Context) ([]store.Upload, error) {
		return s.uploader().ListUploads(ctx, key)
	})
}

// ListParts returns the parts that an upload holds, with retries.
func (s Store) ListParts(ctx context.Context, key, id string) ([]store.Part, error) {
	return retried(ctx, s, OpListParts, func(ctx context.Context) ([]store.Part, error) {
		return s.uploader().ListParts(ctx, key, id)
	})
}

// CompleteUpload turns an upload into an object, with retries.
func (s Store) CompleteUpload(ctx context.Context, key, id string, parts []store.Part, opts store.PutOptions) (store.Object, error) {
	return retried(ctx, s, OpCompleteUpload, func(ctx context.Context) (store.Object, error) {
		return s.uploader().CompleteUpload(ctx, key, id, parts, opts)
	})
}

// AbortUpload aborts an upload, with the retries of RetryAbort.
func (s Store) AbortUpload(ctx context.Context, key, id string) error {
	return s.client.RetryAbort(ctx, func() error {
		return s.Call(ctx, OpAbortUpload, func(ctx context.Context) error { return s.uploader().AbortUpload(ctx, key, id) })
	})
}

// CreateRanged prepares an object that is written in ranges, with retries. Writes and the commit on
// the result also pass through the layers, but are not retried.
func (s Store) CreateRanged(ctx context.Context, key string, size int64, opts store.PutOptions) (store.Ranged, error) {
	out, err := retried(ctx, s, OpCreateRanged, func(ctx context.Context) (store.Ranged, error) {
		return s.Raw.(store.RangeWriter).CreateRanged(ctx, key, size, opts)
	})
	if err != nil {
		return nil, err
	}
	return &ranged{out, s}, nil
}
