package bucketsetup

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestSiblingsShareARecentBucketList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cache ListCache
		var calls atomic.Int64
		list := func() ([]store.Bucket, error) {
			calls.Add(1)
			time.Sleep(time.Minute)
			return make([]store.Bucket, 1), nil
		}
		for range 2 {
			var children sync.WaitGroup
			for _, parent := range []string{"a", "a", "a", "b", "b"} {
				children.Go(func() {
					if got, err := cache.List(t.Context(), &fsm.Job{Parent: parent}, list); len(got) != 1 || err != nil {
						t.Errorf("List() = %v, %v; want one bucket", got, err)
					}
				})
			}
			children.Wait()
			time.Sleep(2 * listLifetime)
		}
		if got := calls.Load(); got != 4 {
			t.Errorf("two parents listed %d times in two rounds, want 4", got)
		}
	})
}
