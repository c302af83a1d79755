//go:build integration

package sorting

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// liveHeap is what is reachable, in bytes. Garbage does not count: on a busy machine the collector falls behind.
func liveHeap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// Objects as S3 describes them, shuffled: 30 MB of records, sorted in batches of 1 MiB.
func TestHeavyListingInBoundedMemory(t *testing.T) {
	const objects, limit, bound = 250_000, 1 << 20, 8 << 20
	modified := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	base, grown := liveHeap(), int64(0)
	weigh := func(i int) {
		if i%5000 == 0 {
			grown = max(grown, liveHeap()-base)
		}
	}
	g := Listing{Limit: limit, Read: func(_ context.Context, emit func(store.Object) error) error {
		for i := range objects {
			weigh(i)
			n := i * 7919 % objects
			o := store.Object{
				Key: fmt.Sprintf("data/2026/%03d/part-%07d.parquet", n/1000, n), Size: int64(n), ModTime: modified,
				ETag: fmt.Sprintf("%032x", n), Sums: store.Checksums{MD5: fmt.Sprintf("%016x", n)},
			}
			if err := emit(o); err != nil {
				return err
			}
		}
		return nil
	}}
	n := 0
	began := time.Now()
	l := g.List(store.ListOptions{})
	defer l.Close()
	for {
		page, err := l.Next(t.Context())
		if errors.Is(err, io.EOF) {
			break
		}
		must(t, err)
		for _, o := range page {
			if o.Size != int64(n) {
				t.Fatalf("object %d is %q", n, o.Key)
			}
			weigh(n)
			n++
		}
	}
	t.Logf("%d objects in %v; the heap grew by %.1f MiB", n, time.Since(began).Round(time.Millisecond), float64(grown)/(1<<20))
	if n != objects || grown > bound {
		t.Errorf("%d objects, want %d; the heap grew by %d bytes, want at most %d", n, objects, grown, bound)
	}
}
