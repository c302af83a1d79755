//go:build integration

package file

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// heapPeak runs f and returns how far the heap grew meanwhile, in bytes.
func heapPeak(f func()) uint64 {
	defer debug.SetGCPercent(debug.SetGCPercent(10))
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	base, peak := m.HeapAlloc, m.HeapAlloc
	stop := make(chan struct{})
	var sampler sync.WaitGroup
	sampler.Go(func() {
		tick := time.NewTicker(2 * time.Millisecond)
		defer tick.Stop()
		for {
			select {
			case <-stop:
				return
			case <-tick.C:
				runtime.ReadMemStats(&m)
				peak = max(peak, m.HeapAlloc)
			}
		}
	})
	f()
	close(stop)
	sampler.Wait()
	return peak - base
}

func TestHeavyListHugeDirectoryInBoundedMemory(t *testing.T) {
	const files, perInode, bound = 200_000, 50_000, 24 << 20
	dir := t.TempDir()
	pad := strings.Repeat("p", 200) // all names together take 45 MiB
	for i := range files {
		name := filepath.Join(dir, fmt.Sprintf("%06d%s", (i*7919)%files, pad))
		origin := filepath.Join(dir, fmt.Sprintf("%06d%s", (i/perInode*perInode*7919)%files, pad))
		if i%perInode == 0 { // hard links are cheaper than files, but an inode has only so many
			must(t, os.WriteFile(name, nil, 0o666))
			continue
		}
		must(t, os.Link(origin, name))
	}
	src := open(t, dir, store.RoleSource)
	n, last := 0, ""
	grown := heapPeak(func() {
		l := src.List(store.ListOptions{})
		for {
			page, err := l.Next(t.Context())
			if errors.Is(err, io.EOF) {
				return
			}
			if err != nil {
				t.Error(err)
				return
			}
			for _, o := range page {
				if o.Key <= last {
					t.Errorf("listed %q after %q, want ascending keys", o.Key, last)
				}
				last = o.Key
			}
			n += len(page)
		}
	})
	if n != files {
		t.Errorf("%d files listed, want %d", n, files)
	}
	t.Logf("heap grew by %.1f MiB", float64(grown)/(1<<20))
	if grown > bound {
		t.Errorf("the heap grew by %d bytes, want at most %d", grown, bound)
	}
}
