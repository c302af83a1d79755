package limit

import (
	"context"
	"errors"
	"runtime"
	"testing"
	"time"
)

// gets starts waiting for n bytes and returns where it is told of.
func gets(ctx context.Context, b *fairSemaphore, n int64) <-chan error {
	before := queued(b)
	got := make(chan error, 1)
	go func() { got <- b.acquire(ctx, "", n, false) }()
	for len(got) == 0 && queued(b) == before {
		runtime.Gosched()
	}
	return got
}

func queued(b *fairSemaphore) int { return b.state().waiting }

func waits(t *testing.T, what string, got <-chan error) {
	t.Helper()
	select {
	case err := <-got:
		t.Fatalf("%s did not wait: %v", what, err)
	default:
	}
}

func comes(t *testing.T, what string, got <-chan error) {
	t.Helper()
	select {
	case err := <-got:
		if err != nil {
			t.Fatalf("%s: error = %v, want nil", what, err)
		}
	case <-time.After(2 * time.Minute):
		t.Fatalf("%s waits for ever", what)
	}
}

// TestBudgetShrinksAndGrows changes the size while all of it is held and more is waited for.
func TestBudgetShrinksAndGrows(t *testing.T) {
	b := newFairSemaphore(0)
	b.resize(capacity{size: 100, floor: 100})
	comes(t, "the first", gets(t.Context(), b, 60))
	comes(t, "the second", gets(t.Context(), b, 40))
	b.resize(capacity{size: 50, floor: 50})
	third := gets(t.Context(), b, 30)
	b.release("", 60) // 40 held of 50
	waits(t, "the third", third)
	if b.tryAcquire("", 1) {
		t.Error("one passed another that waited")
	}
	b.resize(capacity{size: 70, floor: 70})
	comes(t, "the third", third)
	b.resize(capacity{size: 10, floor: 10})
	large := gets(t.Context(), b, 20) // more than all of it
	b.release("", 40)
	waits(t, "the large one", large)
	b.release("", 30)
	comes(t, "the large one", large)
	ctx, cancel := context.WithCancel(t.Context())
	late := gets(ctx, b, 5)
	behind := gets(t.Context(), b, 1)
	cancel()
	if err := <-late; !errors.Is(err, context.Canceled) {
		t.Errorf("late waiter's error = %v, want context.Canceled", err)
	}
	b.release("", 20)
	comes(t, "who came behind the one that gave up", behind)
	b.release("", 1)
	if b.used != 0 || queued(b) != 0 {
		t.Errorf("%d used, %d wait", b.used, queued(b))
	}
}
