package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"syscall"

	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/escape"
	"github.com/bucketbrigade/brigade/transfer/store/file/internal/dirfd"
)

// Errors from walking a path.
var (
	errNotDir = dirfd.ErrNotDir
	errLink   = dirfd.ErrLink
)

// newError returns a classified error with the message reason.
func newError(class store.Class, op, key, reason string) error {
	return &store.Error{Op: op, Key: key, Class: class, Err: errors.New(reason)}
}

// classify converts an operating system error to a *store.Error. It returns nil and already
// classified errors unchanged.
func classify(op, key string, err error) error {
	if _, done := errors.AsType[*store.Error](err); done || err == nil {
		return err
	}
	e := &store.Error{Op: op, Key: key, Err: rootCause(err), Class: store.Transient}
	var errno syscall.Errno
	switch {
	case errors.As(err, &errno):
		e.Class, e.Code, e.Hint = classOfErrno(errno), nameOfErrno(errno), hintOfErrno(errno)
	case errors.Is(err, fs.ErrNotExist):
		e.Class = store.NotFound
	case errors.Is(err, fs.ErrPermission):
		e.Class = store.Auth
	case errors.Is(err, fs.ErrExist):
		e.Class = store.Precondition
	case errors.Is(err, errNotDir), errors.Is(err, errLink), errors.Is(err, store.ErrOwnState), errors.Is(err, fs.ErrInvalid), errors.Is(err, fs.ErrClosed):
		e.Class = store.Permanent
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		e.Class = store.Canceled
	}
	if e.Class == store.Full {
		e.Hint = "free up space or make the destination writable, then run the job again"
	}
	if e.Class == store.Auth || errno == syscall.EROFS {
		e.Hint = process.WithServiceHint(e.Hint)
	}
	// FAT, NTFS and APFS reject some names that Linux and macOS otherwise accept.
	if op == "put" && (errno == syscall.EINVAL || errno == syscall.EILSEQ) && escape.Path(key) != key {
		e.Hint = escapeHint
	}
	return e
}

// classifyRoot classifies an error on the root directory and adds its path. An error that would be
// Permanent for a key becomes Misconfigured.
func classifyRoot(op, path string, err error) error {
	err = classify(op, "", err)
	var e *store.Error
	if !errors.As(err, &e) || e.Class == store.Misconfigured {
		return err
	}
	named := *e
	named.Err = fmt.Errorf("%s: %w", path, e.Err)
	if named.Class == store.Permanent {
		named.Class = store.Misconfigured
	}
	return &named
}

// contextError returns an error of class Canceled if ctx is done, and nil otherwise.
func contextError(ctx context.Context, op, key string) error {
	if ctx.Err() == nil {
		return nil
	}
	return &store.Error{Op: op, Key: key, Class: store.Canceled, Err: context.Cause(ctx)}
}

// rootCause strips the operation and path that package os adds to an error. They would confuse the
// user, because they refer to a temporary file or are relative to a directory handle.
func rootCause(err error) error {
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		return path.Err
	}
	if link, ok := errors.AsType[*os.LinkError](err); ok {
		return link.Err
	}
	return err
}

// isMissing reports whether err means that a file or one of its ancestors does not exist.
func isMissing(err error) bool { return errors.Is(err, fs.ErrNotExist) && !isUnreachable(err) }

// isAbsent reports whether err means that there is no object at a path, because it does not exist
// or an ancestor is not a directory.
func isAbsent(err error) bool {
	return isMissing(err) || errors.Is(err, errNotDir) || errors.Is(err, syscall.ENOTDIR)
}

const (
	maxEntryFailures = 3    // the number of failures after which an error is attributed to the entry
	maxFailedEntries = 1024 // maximum number of entries to track
)

// entryFailures counts transient errors, such as I/O errors, for each directory entry. A brief file
// system outage fails the listing, which is then retried. An entry that keeps failing is probably
// corrupt, and must not block the rest of the listing.
type entryFailures struct {
	mu     sync.Mutex
	failed map[string]int // number of failures by key
}

// owns reports whether err should be blamed on the single entry rather than fail the listing. That
// is the case if the error is not transient, or if the entry has failed repeatedly.
func (d *entryFailures) owns(key string, err error) bool {
	switch store.ClassOf(err) {
	case store.Auth, store.Permanent:
		return true
	case store.Transient:
		if errors.Is(err, errOtherRoot) {
			return false
		}
	default:
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.failed == nil || len(d.failed) >= maxFailedEntries {
		d.failed = map[string]int{}
	}
	d.failed[key]++
	return d.failed[key] >= maxEntryFailures
}
