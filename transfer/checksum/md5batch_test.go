package checksum

import (
	"bytes"
	"crypto/md5"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func md5Of(content []byte) string {
	sum := md5.Sum(content)
	return string(sum[:])
}

func TestMD5BatcherReturnsTheSumOfEachBuffer(t *testing.T) {
	var b MD5Batcher
	var wg sync.WaitGroup
	for i := range 3 * maxDeferred {
		wg.Go(func() {
			content := bytes.Repeat([]byte{byte(i)}, i*5001)
			wait, want := b.Defer(content, i), md5Of(content)
			for range 2 {
				if got := wait().MD5; got != want {
					t.Errorf("MD5 of buffer %d = %x, want %x", i, got, want)
				}
				clear(content) // the buffer may be reused after the first call
			}
		})
	}
	wg.Wait()
}

// The test changes the buffers to find out when they were hashed.
func TestMD5BatcherStartsWhenASumIsNeededOrTheBatchIsFull(t *testing.T) {
	for _, tc := range []struct {
		buffers, room int
		needed        bool
		want          string
	}{
		{maxDeferred - 1, 100, false, "new"}, {3, 100, true, "old"}, {maxDeferred, 100, false, "old"},
		{3, 4, false, "new"}, {4, 4, false, "old"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var b MD5Batcher
			var waits []func() store.Checksums
			content := []byte("old")
			for range tc.buffers {
				waits = append(waits, b.Defer(content, tc.room))
			}
			if tc.needed {
				waits[1]()
			}
			synctest.Wait()
			copy(content, "new")
			for i, wait := range waits {
				if got, want := wait().MD5, md5Of([]byte(tc.want)); got != want {
					t.Errorf("%+v: MD5 of buffer %d = %x, want %x", tc, i, got, want)
				}
			}
		})
	}
}
