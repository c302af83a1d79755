package history

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// CurrentLock is the lock of a destination object in a job without histories. It addresses one version,
// so that it never locks an object that another client has written since.
type CurrentLock struct {
	requests request.Client
	locker   store.CurrentLocker
	key, id  string
	have     store.VersionLock
}

// ReadCurrentLock reads the lock of the current version of key, which must have the given ETag.
func ReadCurrentLock(ctx context.Context, requests request.Client, to store.Source, key, etag string) (*CurrentLock, error) {
	locker, ok := to.(store.CurrentLocker)
	if !ok {
		return nil, unsupported(to, "locks", "S3")
	}
	l := &CurrentLock{requests: requests, locker: locker, key: key}
	var now string
	err := l.call(ctx, request.OpStat, func(ctx context.Context) (err error) {
		l.id, now, err = locker.CurrentVersion(ctx, key)
		return err
	})
	if err != nil {
		return nil, err
	}
	if now != etag {
		err := errors.New("another client replaced the copy")
		return nil, &store.Error{Op: "lock", Key: key, Class: store.Precondition, Err: err}
	}
	return l, l.read(ctx)
}

func (l *CurrentLock) call(ctx context.Context, op request.Op, send func(context.Context) error) error {
	return l.requests.Retry(ctx, func() error { return l.requests.Destination().Call(ctx, op, send) })
}

func (l *CurrentLock) read(ctx context.Context) error {
	return l.call(ctx, request.OpStat, func(ctx context.Context) (err error) {
		l.have, err = l.locker.ReadLock(ctx, l.key, l.id)
		return err
	})
}

// Lacks describes the lock if it is weaker than want, and returns "" otherwise.
func (l *CurrentLock) Lacks(want store.VersionLock) string {
	if covers(l.have, want) {
		return ""
	}
	return fmt.Sprintf("the lock is %s, but the job requests %s", lockText(l.have), lockText(want))
}

// Raise sets the parts of want that the version lacks, and reads the lock back. It never shortens a
// retention or weakens its mode, and never sets a compliance lock that ends after the requested date.
func (l *CurrentLock) Raise(ctx context.Context, want store.VersionLock) error {
	if want.LegalHold && !l.have.LegalHold {
		err := l.call(ctx, request.OpPut, func(ctx context.Context) error {
			return l.locker.SetLegalHold(ctx, l.key, l.id, true)
		})
		if err != nil {
			return err
		}
	}
	if retains(l.have, want) {
		return l.read(ctx)
	}
	if !want.Until.After(time.Now()) {
		err := errors.New("object_lock.retain_until has passed; set a later date")
		return &store.Error{Op: "lock", Key: l.key, Class: store.Misconfigured, Err: err}
	}
	if have := active(l.have); have.Until.After(want.Until) || have.Mode == store.LockCompliance && want.Mode != have.Mode {
		return l.read(ctx) // Lacks reports the conflict.
	}
	failure := l.call(ctx, request.OpPut, func(ctx context.Context) error {
		return l.locker.SetRetention(ctx, l.key, l.id, want.Mode, want.Until)
	})
	// Some servers refuse to set a retention twice, as a retry after a lost response does.
	if err := l.read(ctx); failure == nil || err == nil && retains(l.have, want) {
		return err
	}
	return failure
}
