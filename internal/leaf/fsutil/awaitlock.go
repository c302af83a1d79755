package fsutil

import (
	"errors"
	"fmt"
	"os"
	"time"
)

// AwaitLock opens or creates a file and locks it, waiting up to timeout for another holder. Closing
// the file releases the lock. After the timeout, the error wraps ErrLockHeld.
func AwaitLock(name string, timeout time.Duration) (*os.File, error) {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	deadline := time.Now().Add(timeout)
	err = LockFile(f)
	for errors.Is(err, ErrLockHeld) && time.Now().Before(deadline) {
		time.Sleep(20 * time.Millisecond)
		err = LockFile(f)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", name, err), f.Close())
	}
	return f, nil
}
