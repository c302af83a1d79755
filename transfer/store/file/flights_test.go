package file

import (
	"sync"
	"testing"
	"testing/synctest"
)

func TestFlightsWaitOnlyForTheSamePrefix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f flights
		done := f.join("a/")
		f.join("b/")()
		var waiters sync.WaitGroup
		led := make(chan bool, 2)
		for range cap(led) {
			waiters.Go(func() { led <- f.join("a/") != nil })
		}
		synctest.Wait()
		if len(led) > 0 {
			t.Fatal("join returned while another goroutine was filling the entry, want it to wait")
		}
		done()
		waiters.Wait()
		if first, second := <-led, <-led; first || second {
			t.Error("join returned a function after waiting, want nil")
		}
		if f.join("a/") == nil {
			t.Error("join returned nil after the work had ended, want a function")
		}
	})
}

func TestConcurrentFoldTestsShareOneResult(t *testing.T) {
	var f foldCache
	first := f.keepFirst("a/", &foldingDir{})
	if got := f.keepFirst("a/", &foldingDir{}); got != first {
		t.Errorf("keepFirst() = %p, want the first result %p", got, first)
	}
}
