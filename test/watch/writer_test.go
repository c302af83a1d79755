//go:build integration

package watch_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
)

// keyFormats includes a key that senders of events encode in different ways.
var keyFormats = []string{"k%d", "docs/k%d.txt", "docs/a b+c%%41é %d"}

// writer is an application that writes to one server. It is not safe for concurrent use.
type writer struct {
	*account.Client
	name    string
	rand    *rand.Rand
	buckets []string
	exists  map[[2]string]bool // by bucket and key
	writes  int
}

// put writes unique content. Most versions have the same size, and many the same second.
func (w *writer) put(ctx context.Context, bucket, key string) error {
	w.writes++
	w.exists[[2]string{bucket, key}] = true
	data := fmt.Appendf(nil, "%s %*d", w.name, 100+w.rand.IntN(4)/3, w.writes)
	_, err := w.Put(ctx, bucket, key, account.Object{Data: data, ContentType: "text/plain"})
	return err
}

// change creates, overwrites or deletes n random objects, at up to 40 per second. Low key numbers
// change most often.
func (w *writer) change(ctx context.Context, n int) error {
	for range n {
		time.Sleep(25 * time.Millisecond)
		number := w.rand.IntN(1 + w.rand.IntN(60))
		bucket, key := w.buckets[w.rand.IntN(len(w.buckets))], fmt.Sprintf(keyFormats[number%len(keyFormats)], number)
		var err error
		if id := [2]string{bucket, key}; w.exists[id] && w.rand.IntN(3) == 0 {
			delete(w.exists, id)
			err = w.Delete(ctx, bucket, key, "")
		} else {
			err = w.put(ctx, bucket, key)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// changeDuring makes changes before, during and after a call of f.
func (w *writer) changeDuring(ctx context.Context, f func()) error {
	const few = 30
	if err := w.change(ctx, few); err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	defer stop()
	result := make(chan error, 1)
	go func() {
		var err error
		for began := time.Now(); err == nil && running.Err() == nil; {
			time.Sleep(time.Since(began) / 100) // A slow machine must not get more and more work.
			err = w.change(ctx, 1)
		}
		result <- err
	}()
	f()
	stop()
	if err := <-result; err != nil {
		return err
	}
	return w.change(ctx, few)
}
