package breaker

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestQueuedCallsOweNoResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const wait = 40 * time.Second
		b := &Breaker{changed: make(chan struct{})}
		suspected := func() bool {
			b.mu.Lock()
			defer b.mu.Unlock()
			return b.stalled() || b.unresponsive()
		}
		queue := func() {
			b.Begin()
			b.Queue()
			time.Sleep(wait)
			if suspected() {
				t.Error("the endpoint is suspected while the call waits")
			}
			b.Dequeue(wait)
			if suspected() {
				t.Error("the endpoint is suspected when the call is sent")
			}
		}
		queue()
		b.End(Result{Took: wait, Short: true})
		queue()
		time.Sleep(stallTimeout)
		if !suspected() {
			t.Errorf("the endpoint is not suspected %v after a call was sent", stallTimeout)
		}
		b.Cancel()
	})
}

func TestOutageIsLoggedOnceForEachJob(t *testing.T) {
	var log strings.Builder
	b := &Breaker{log: slog.New(slog.NewTextHandler(&log, nil)), warned: true, users: map[any]*user{}}
	for key, job := range []string{"a", "a", "b"} {
		b.users[key] = &user{User: User{Job: job}}
	}
	b.logOutage(slog.LevelWarn, "down")
	if got := log.String(); strings.Count(got, "job=a") != 1 || strings.Count(got, "job=b") != 1 {
		t.Errorf("logOutage wrote\n%swant one line for each of a and b", got)
	}
}
