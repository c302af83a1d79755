package fsutil

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/cenkalti/backoff/v5"
)

// lockInterval is the time between two attempts to take a lock.
const lockInterval = 5 * time.Millisecond

// Lock opens or creates a file and locks it. It tries at least once, and waits for another holder
// until ctx ends, in which case it returns the cause. Closing the file releases the lock.
func Lock(ctx context.Context, name string) (*os.File, error) {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	try := func() (*os.File, error) {
		err := LockFile(f)
		if errors.Is(err, ErrLockHeld) {
			return nil, err
		}
		return f, backoff.Permanent(err)
	}
	pauses := backoff.WithBackOff(backoff.NewConstantBackOff(lockInterval))
	if _, err := backoff.Retry(ctx, try, pauses, backoff.WithMaxElapsedTime(0)); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// AwaitLock is like Lock, but waits up to timeout. After that, the error wraps ErrLockHeld.
func AwaitLock(name string, timeout time.Duration) (*os.File, error) {
	ctx, cancel := context.WithTimeoutCause(context.Background(), timeout, fmt.Errorf("lock %s: %w", name, ErrLockHeld))
	defer cancel()
	return Lock(ctx, name)
}
