package conformance

import (
	"context"
	"errors"
	"time"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// throttleTimeout is how long a request waits for a store that throttles it. A job waits longer,
// because it runs unattended.
const throttleTimeout = 10 * time.Second

// Retry runs an operation with a job's attempts and backoff, and returns its last error. Unlike a
// job, it does not repeat a write with a wrong checksum, which checks provoke.
func Retry(ctx context.Context, op func() error) error {
	var last error
	stopped := request.Plain(nil).WithThrottleTimeout(throttleTimeout).Retry(ctx, func() error {
		last = op()
		if isTemporary(last) {
			return last
		}
		return nil
	})
	if last != nil {
		return last
	}
	return stopped
}

func isTemporary(err error) bool {
	class := store.ClassOf(err)
	return (class == store.Transient || class == store.Throttled) && !errors.Is(err, errStopped)
}

// HasResponse reports whether err is a server's error response, as opposed to a network error.
func HasResponse(err error) bool {
	e, ok := errors.AsType[*store.Error](err)
	return ok && e.Status != 0
}

// do sends a request, with retries if Harness.Retries is set. The checks that have a topic send all
// of their requests through it.
func (t *T) do(op func() error) error {
	if !t.retries {
		return op()
	}
	var last error
	return Retry(t.ctx, func() error {
		if last != nil {
			t.mu.Lock()
			t.outcome.Retried = last
			t.mu.Unlock()
		}
		last = op()
		return last
	})
}

// get is T.do for a request with a result.
func get[V any](t *T, op func() (V, error)) (v V, err error) {
	err = t.do(func() (err error) {
		v, err = op()
		return err
	})
	return v, err
}

func (t *T) stat(s store.Source, key string) (store.Object, error) {
	return get(t, func() (store.Object, error) { return s.Stat(t.ctx, key) })
}

// open returns the error of a read that is expected to fail.
func (t *T) open(s store.Source, key string, opts store.OpenOptions) error {
	return t.do(func() error {
		r, _, err := s.Open(t.ctx, key, opts)
		if err != nil {
			return err
		}
		return r.Close()
	})
}

func (t *T) delete(s store.Destination, key string) error {
	return t.do(func() error { return s.Delete(t.ctx, key) })
}

// errStopped is the result of a write after the check was asked to stop.
var errStopped = errors.New("the check was stopped")

// beginWrite records that key is about to be written, and completes the options.
func (t *T) beginWrite(key string, opts *store.PutOptions) error {
	select {
	case <-t.stop:
		return errStopped
	default:
	}
	if opts.Meta.Class == (store.StorageClass{}) {
		opts.Meta.Class = t.class
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.outcome.Keys = append(t.outcome.Keys, key)
	return nil
}

// The checks that have a topic make all of their writes with the following methods.

func (t *T) put(s store.Destination, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	if err := t.beginWrite(key, &opts); err != nil {
		return store.Object{}, err
	}
	return get(t, func() (store.Object, error) { return s.Put(t.ctx, key, rewound(body), opts) })
}

func (t *T) copy(c store.Copier, src store.Source, from store.Object, key string, opts store.PutOptions) (store.Object, error) {
	if err := t.beginWrite(key, &opts); err != nil {
		return store.Object{}, err
	}
	return get(t, func() (store.Object, error) { return c.Copy(t.ctx, src, from, key, opts) })
}

func (t *T) createUpload(m store.MultipartUploader, key string, opts store.PutOptions) (string, error) {
	if err := t.beginWrite(key, &opts); err != nil {
		return "", err
	}
	return get(t, func() (string, error) {
		id, err := m.CreateUpload(t.ctx, key, opts)
		if err == nil || store.ClassOf(err).MayPass() && !HasResponse(err) {
			t.mu.Lock()
			defer t.mu.Unlock()
			t.outcome.Uploads = append(t.outcome.Uploads, Upload{key, id})
		}
		return id, err
	})
}
