package transfer

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// pacedLease holds requests to a limit, and may be lost meanwhile.
type pacedLease struct {
	limitLease
	lost error
}

func (l *pacedLease) Check() error { return l.lost }
func (l *pacedLease) Pace(ctx context.Context, _ string) error {
	return l.limiter.Take(ctx, l, 1000)
}

// TestRequestsWaitForTheirLimit: requests go one by one at the rate that holds, and none goes under a lease that ended while it waited.
func TestRequestsWaitForTheirLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lease := &pacedLease{limitLease: limitLease{limiter: NewLimiter(5000)}}
		ctx := t.Context()
		begin, pass := time.Now(), (&pacer{lease: lease, flow: &flow{}}).Pass
		for range 51 {
			if err := pass(ctx, "s3://a"); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(begin); took < 9900*time.Millisecond || took > 10200*time.Millisecond {
			t.Errorf("51 requests at 5 a second took %v", took)
		}
		lease.lost = ErrFenced
		if err := pass(ctx, "s3://a"); !errors.Is(err, ErrFenced) || store.ClassOf(err) != store.Canceled {
			t.Errorf("a request went on without a lease: %v", err)
		}
	})
}

// TestWaitingForALimitIsNoSilence: an endpoint is not probed, or taken for slow, because requests wait for their turn.
func TestWaitingForALimitIsNoSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := (&Node{}).newBreaker("s3://a")
		suspected := func() bool {
			b.mu.Lock()
			defer b.mu.Unlock()
			return b.silent() || b.unanswered()
		}
		p := &pacer{lease: &pacedLease{limitLease: limitLease{limiter: NewLimiter(25)}}, line: line{b}, flow: &flow{}}
		send := func() (sent chan error) {
			sent = make(chan error, 1)
			b.begin()
			go func() { sent <- p.Pass(t.Context(), "s3://a") }()
			return sent
		}
		began, sent := time.Now(), send()
		time.Sleep(30 * time.Second)
		if suspected() {
			t.Error("the endpoint is suspected while the request waits")
		}
		if err := <-sent; err != nil || suspected() {
			t.Errorf("the endpoint is suspected when the request is sent: %v", err)
		}
		b.end(opGet, nil, time.Since(began))
		if err := <-send(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(silence)
		if !suspected() {
			t.Error("a request that was sent and gets no answer is not noticed")
		}
		b.end(opGet, nil, 0)
	})
}

// TestLimitersAbove: two jobs share a limit evenly, and one of them has a lower one of its own.
func TestLimitersAbove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const shared = 8 << 20
		above := NewLimiter(shared)
		a, b := NewLimiter(NoLimit, above), NewLimiter(NoLimit, above)
		both := func() (ofA, ofB float64) {
			stopA, stopB := takers(a, 12, 256<<10), takers(b, 2, 256<<10)
			time.Sleep(50 * time.Second)
			eachA, _ := stopA()
			eachB, _ := stopB()
			return float64(sum(eachA)) / (50 * shared), float64(sum(eachB)) / (50 * shared)
		}
		if ofA, ofB := both(); ofA < 0.48 || ofA > 0.52 || ofB < 0.48 || ofB > 0.52 {
			t.Errorf("two jobs take %.2f and %.2f of what they share", ofA, ofB)
		}
		b.Set(shared / 4)
		if ofA, ofB := both(); ofA < 0.73 || ofA > 0.77 || ofB < 0.23 || ofB > 0.27 {
			t.Errorf("beside one with a quarter the other takes %.2f, and that one %.2f", ofA, ofB)
		}
	})
}
