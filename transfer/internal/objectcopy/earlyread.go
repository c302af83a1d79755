package objectcopy

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxEarlyAge is how long after its start an early read may still be used.
const maxEarlyAge = 5 * time.Second

// EarlyRead is a request for an object that was sent before the object's copy began.
type EarlyRead struct {
	src     *store.Object // the object as it was listed then
	began   time.Time
	pending atomic.Pointer[request.PendingOpen] // nil once it has been taken or discarded
	held    atomic.Pointer[download]            // replaces pending for a response that declared no length
}

// StartEarlyRead sends the request that a copy of src would begin with. The caller must discard the result
// if no copy uses it.
func StartEarlyRead(ctx context.Context, env Env, src *store.Object) *EarlyRead {
	reader := sourceReader{Env: &env, copyState: &copyState{src: *src}}
	r := &EarlyRead{src: src, began: env.Node.Now()}
	r.pending.Store(env.Requests.Source().StartOpen(ctx, src.Name(), reader.openOptions(0, src.Size)))
	return r
}

// Fetch stats src in a source that is a store.Fetcher. If a copy would read the content in one request,
// Fetch returns the response as an EarlyRead. Otherwise that result is nil. A response without a length is
// read at once, and held for the copy.
func Fetch(ctx context.Context, env Env, src *store.Object) (store.Object, *EarlyRead, error) {
	maxSize := env.Options.MultipartThreshold(env.Node.Tuning) - 1
	pending, now, err := env.Requests.Source().Fetch(ctx, src.Name(), maxSize)
	now.Key, now.Origin = src.Key, src.Origin
	if pending == nil {
		return now, nil, err
	}
	r := &EarlyRead{src: new(now), began: env.Node.Now()}
	r.pending.Store(pending)
	if now.Size != store.UnknownSize {
		return now, r, nil
	}
	d := r.takeDownload(ctx, &env, &now)
	if err := env.Requests.RetryRead(ctx, func() error { return env.receive(ctx, src.Name(), d, true) }); err != nil {
		d.close()
		return store.Object{}, nil, err
	}
	r.held.Store(d)
	now.Size, now.Sums = d.held.size, d.object.Sums
	return now, r, nil
}

// isOpen reports whether r has a response that no copy has taken. r may be nil.
func (r *EarlyRead) isOpen() bool {
	return r != nil && (r.pending.Load() != nil || r.held.Load() != nil)
}

// takeDownload returns the response from Fetch, or else a download that has none yet. r may be nil.
func (r *EarlyRead) takeDownload(ctx context.Context, env *Env, src *store.Object) *download {
	d := &download{}
	if r != nil {
		d = cmp.Or(r.held.Swap(nil), d)
	}
	d.origin = env.Requests.Source()
	if pending := r.take(src, env.Node.Now); pending != nil {
		ctx, d.cancel = context.WithCancel(ctx)
		d.body, d.object, _ = d.origin.FinishOpen(ctx, pending) // After an error, the request is repeated.
	}
	return d
}

// take returns the request if it can replace a read of all of src, and otherwise nil. It returns the
// request only once, so a retry reads the object again. r may be nil.
func (r *EarlyRead) take(src *store.Object, now func() time.Time) *request.PendingOpen {
	if r == nil || src.Key != r.src.Key {
		return nil
	}
	if !isSameUpload(r.src, src) || now().Sub(r.began) > maxEarlyAge {
		r.Discard()
	}
	return r.pending.Swap(nil)
}

// isSameUpload reports whether two listing entries of a key show the same content and headers. An
// upload that changes only the headers keeps the ETag, but not the time.
func isSameUpload(a, b *store.Object) bool {
	return a.ETag == b.ETag && a.Size == b.Size && a.ModTime.Equal(b.ModTime)
}

// Discard ends the request, unless it has been taken. r may be nil.
func (r *EarlyRead) Discard() {
	if r == nil {
		return
	}
	pending := r.pending.Swap(nil)
	if pending != nil {
		pending.Discard()
	}
	if d := r.held.Swap(nil); d != nil {
		d.close()
	}
}
