package objectcopy

import (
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
}

// StartEarlyRead sends the request that a copy of src would begin with. The caller must discard the result
// if no copy uses it.
func StartEarlyRead(ctx context.Context, env Env, src *store.Object) *EarlyRead {
	reader := sourceReader{Env: &env, copyState: &copyState{src: *src}}
	r := &EarlyRead{src: src, began: env.Node.Now()}
	r.pending.Store(env.Requests.Source().StartOpen(ctx, src.Name(), reader.openOptions(0, src.Size)))
	return r
}

// Fetch stats src in a source that is a store.Fetcher. If the response also has the content, and a copy
// would read that in one request, Fetch returns it as an EarlyRead. Otherwise that result is nil.
func Fetch(ctx context.Context, env Env, src *store.Object) (store.Object, *EarlyRead, error) {
	maxSize := env.Options.MultipartThreshold(env.Node.Tuning) - 1
	pending, now, err := env.Requests.Source().Fetch(ctx, src.Name(), maxSize)
	now.Key, now.Origin = src.Key, src.Origin
	if pending == nil {
		return now, nil, err
	}
	r := &EarlyRead{src: new(now), began: env.Node.Now()}
	r.pending.Store(pending)
	return now, r, nil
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
}
