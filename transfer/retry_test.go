package transfer

import (
	"errors"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestRetryElapsed: a store that asks for a longer pause than a request may take in all is not waited for.
func TestRetryElapsed(t *testing.T) {
	b := newCopyBench(t, memstore.New(), memstore.New())
	calls := 0
	err := b.env(b).requests.Retry(t.Context(), func() error {
		calls++
		return &store.Error{Class: store.Throttled, RetryAfter: 6 * time.Minute, Err: errors.New("slow down")}
	})
	if calls != 1 || store.ClassOf(err) != store.Throttled || len(b.slept) != 0 {
		t.Errorf("%d calls, %v, slept %v", calls, err, b.slept)
	}
}

func TestRetryEndsWithLease(t *testing.T) {
	b := newCopyBench(t, memstore.New(), memstore.New())
	calls := 0
	err := b.env(b).requests.Retry(t.Context(), func() error {
		calls++
		b.fence()
		return memstore.ErrLostAnswer
	})
	if calls != 1 || !errors.Is(err, ErrFenced) || !errors.Is(err, memstore.ErrLostAnswer) || store.ClassOf(err) != store.Canceled {
		t.Errorf("got %d calls and error %v, want 1 call and a canceled error wrapping ErrFenced and memstore.ErrLostAnswer", calls, err)
	}
}
