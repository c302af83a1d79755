package transfer

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxOverlaps is the maximum number of prefixes whose results are cached.
const maxOverlaps = 1 << 16

// overlaps caches, for each destination prefix, whether it is really the source under another name.
// That can happen with a server that exposes a directory as objects, with a second host name, or
// with a mount. No object property shows this reliably, so the check writes a temporary probe
// object to the destination and looks for it at the source.
type overlaps struct {
	mu    sync.Mutex
	pass  uint64
	inner map[string]*overlap // keyed by destination prefix
}

// overlap is the result of checking whether the source is located under one prefix. The check may
// still be running.
type overlap struct {
	known chan struct{} // closed when the check has finished
	found bool
	err   error
}

// of returns the entry for a prefix. If the entry is new, the result first is true, and the caller
// must run the check and then call settle.
func (o *overlaps) of(pass uint64, prefix string) (at *overlap, first bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.pass != pass || o.inner == nil || o.inner[prefix] == nil && len(o.inner) >= maxOverlaps {
		o.pass, o.inner = pass, map[string]*overlap{}
	}
	at = o.inner[prefix]
	if at == nil {
		at = &overlap{known: make(chan struct{})}
		o.inner[prefix] = at
		return at, true
	}
	return at, false
}

// settle wakes the goroutines waiting for a check. A failed check is forgotten, so that the next
// caller repeats it.
func (o *overlaps) settle(prefix string, at *overlap) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if at.err != nil && o.inner[prefix] == at {
		delete(o.inner, prefix)
	}
	close(at.known)
}

// probeName returns the name of the probe object for a prefix. It is a temporary file name that no
// copy uses, so a probe left by a crash is not mistaken for real data. A later owner of the task
// reuses the name. Each prefix gets a different name, because network file system clients cache
// failed lookups.
func (t *taskRun) probeName(prefix string) string {
	return fmt.Sprintf("%s%d.0%s", store.ProbePrefix(t.job.Nonce, prefix), t.task.ID, store.TempSuffix)
}

// appearsAtSource writes a probe object under a destination prefix, and reports whether that object
// is visible at the source under any of the given source prefixes.
func (t *taskRun) appearsAtSource(ctx context.Context, prefix string, at []string) (seen bool, err error) {
	to, name := t.requests.Destination(), t.probeName(prefix)
	if err := t.lease.Check(); err != nil {
		return false, err
	}
	err = t.requests.Retry(ctx, func() error {
		body := store.Body{Bytes: []byte(name), Size: int64(len(name))}
		opts := store.PutOptions{ModTime: t.engine.Now(), Task: t.task.ID}
		_, err := t.job.Destination.Put(t.requests.WithHooks(ctx), prefix+name, body, opts)
		// The write bypassed the request layers, so report its result to them now.
		return to.Call(ctx, request.OpPut, func(context.Context) error { return err })
	})
	if err != nil {
		return false, fmt.Errorf("check whether the source and destination overlap: %w", err)
	}
	defer func() {
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		gone := to.Delete(last, prefix+name)
		if gone != nil { // the destination denies deletes, or the lease is lost
			t.engine.Log.Warn("failed to delete a temporary object", "job", t.job.ID, "task", t.task.ID, "key", prefix+name, "error", gone)
		}
	}()
	for _, above := range at {
		_, err := t.requests.Source().Stat(ctx, above+name)
		switch class := store.ClassOf(err); class {
		case "":
			return true, nil
		case store.NotFound, store.Permanent, store.Misconfigured:
			// Permanent and Misconfigured mean that the key is not valid at the source.
		default:
			return false, err
		}
	}
	return false, nil
}

// containsSource reports whether the given destination prefix is really the source under another
// name.
func (t *taskRun) containsSource(ctx context.Context, prefix string) (bool, error) {
	o := &t.job.Deletes.overlaps
	for {
		at, first := o.of(t.job.Pass, prefix)
		if first {
			at.err = store.CatchPanic(func() (err error) {
				at.found, err = t.appearsAtSource(ctx, prefix, []string{""})
				return err
			})
			o.settle(prefix, at)
			return at.found, at.err
		}
		select {
		case <-at.known:
			if at.err == nil {
				return at.found, nil
			}
		case <-ctx.Done():
			return false, request.Canceled(ctx.Err())
		}
	}
}

// withinSource reports whether the destination is a directory inside the source. In that case its
// path within the source is a suffix of its own path, so withinSource looks for a probe object
// under each such suffix.
func (t *taskRun) withinSource(ctx context.Context) (bool, error) {
	by, ok := t.job.Destination.(store.PathBacked)
	if !ok {
		return false, nil
	}
	path := strings.Trim(by.Place(), "/")
	if path == "" {
		return false, nil
	}
	at := []string{""}
	for i := len(path) - 1; i >= 0; i-- {
		if i == 0 || path[i-1] == '/' {
			at = append(at, path[i:]+"/")
		}
	}
	return t.appearsAtSource(ctx, "", at)
}
