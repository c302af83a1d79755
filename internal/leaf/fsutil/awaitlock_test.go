package fsutil

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestLockWaitsForTheHolder(t *testing.T) {
	name := filepath.Join(t.TempDir(), "lock")
	synctest.Test(t, func(t *testing.T) {
		holder, err := AwaitLock(name, 0)
		if err != nil {
			t.Fatalf("AwaitLock(0) of a free lock = %v, want nil", err)
		}
		if _, err := AwaitLock(name, time.Second); !errors.Is(err, ErrLockHeld) {
			t.Errorf("AwaitLock() of a held lock = %v, want ErrLockHeld", err)
		}
		cause := errors.New("interrupted")
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Second, cause)
		defer cancel()
		if _, err := Lock(ctx, name); !errors.Is(err, cause) {
			t.Errorf("Lock() = %v, want the cause of the context", err)
		}
		// This is longer than the library's default limit.
		time.AfterFunc(16*time.Minute, func() { _ = holder.Close() })
		next, err := Lock(t.Context(), name)
		if err != nil {
			t.Fatalf("Lock() = %v, want the lock after its release", err)
		}
		_ = next.Close()
	})
}
