package transfer

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// bundlingDisk is a destination that always wants bundles.
type bundlingDisk struct {
	store.Destination
	fault func(*store.BundledFile) // changes a file of a bundle before it is written; may be nil
	files atomic.Int64             // the number of files in all bundles
}

func (*bundlingDisk) WantsBundles() bool { return true }

func (d *bundlingDisk) PutBundle(ctx context.Context, files []store.BundledFile) {
	d.files.Add(int64(len(files)))
	for i, f := range files {
		if d.fault != nil {
			d.fault(&f)
		}
		if f.Err == nil {
			f.Stored, f.Err = d.Put(ctx, f.Key, store.Body{Bytes: f.Content, Size: int64(len(f.Content))}, f.Options)
		}
		files[i].Stored, files[i].Err = f.Stored, f.Err
	}
}

// bundleBench copies small files between in-memory disks in bundles.
type bundleBench struct {
	*bench
	src, dst *memstore.Disk
	bundles  *bundlingDisk
}

func newBundleBench(t *testing.T, files int) bundleBench {
	t.Helper()
	b := bundleBench{src: memstore.NewDisk(), dst: memstore.NewDisk()}
	for i := range files {
		b.src.Set(fmt.Sprintf("k%04d", i), fmt.Appendf(nil, "content %04d", i))
	}
	b.bundles = &bundlingDisk{Destination: b.dst}
	b.bench = newBench(t, b.src, b.bundles)
	return b
}

func TestFileThatFailsInABundleIsCopiedIndividually(t *testing.T) {
	const files, faulty = 50, "k0007"
	for name, fault := range map[string]func(*store.BundledFile){
		"error":     func(f *store.BundledFile) { f.Err = &store.Error{Class: store.Transient, Err: errors.New("I/O error")} },
		"truncated": func(f *store.BundledFile) { f.Content = f.Content[:1] },
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newBundleBench(t, files)
			b.bundles.fault = func(f *store.BundledFile) {
				if f.Key == faulty {
					fault(f)
				}
			}
			b.pass()
			b.equal(b.src.Store, b.dst.Store)
			if held := b.n.Memory.InUse(); held != 0 {
				t.Errorf("%s: the pass left %d B of buffers in use, want 0", name, held)
			}
			if bundled := b.bundles.files.Load(); bundled != files || b.totals.Copied != files {
				t.Errorf("%s: the pass bundled %d files and copied %d, want %d", name, bundled, b.totals.Copied, files)
			}
			if failed, next := b.record(faulty).Attempts, b.record("k0008").Attempts; failed != 2 || next != 1 {
				t.Errorf("%s: the faulty file took %d attempts and the next one %d, want 2 and 1", name, failed, next)
			}
		})
	}
}

func TestTaskEndsIfItsBundleIsFencedOrPanics(t *testing.T) {
	for _, panics := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			b := newBundleBench(t, 50)
			b.bundles.fault = func(f *store.BundledFile) {
				if panics {
					panic("bug")
				}
				b.mu.Lock()
				b.fence = ErrFenced
				b.mu.Unlock()
				f.Err = f.Options.BeforeCommit()
			}
			_, err := b.one(&Task{ID: 1, Kind: Range})
			if isPanic(err) != panics || errors.Is(err, ErrFenced) == panics {
				t.Errorf("panics = %t: the task returned %v, want the cause of its end", panics, err)
			}
			if len(b.records) > 0 || len(b.dst.Objects) > 0 || b.n.Memory.InUse() > 0 {
				t.Errorf("panics = %t: the task left %d records, %d files and %d B of buffers, want none",
					panics, len(b.records), len(b.dst.Objects), b.n.Memory.InUse())
			}
		})
	}
}
