package fsutil

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestWithTimeoutBlocksOneCallPerKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mounted, calls, began := make(chan struct{}), make(chan bool, 10), time.Now()
		stat := func() int {
			calls <- true
			<-mounted
			return 7
		}
		for range 3 {
			if got, ok := WithTimeout("/mnt", time.Second, stat); ok {
				t.Errorf("WithTimeout() = %d on a hung mount, want a timeout", got)
			}
		}
		if took := time.Since(began); len(calls) != 1 || took != time.Second {
			t.Errorf("%d calls blocked for %v, want 1 for 1s", len(calls), took)
		}
		close(mounted)
		synctest.Wait()
		if got, ok := WithTimeout("/mnt", time.Second, stat); got != 7 || !ok {
			t.Errorf("WithTimeout() = %d, %t once the mount is back, want 7, true", got, ok)
		}
	})
}
