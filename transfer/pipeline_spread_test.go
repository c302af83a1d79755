package transfer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/concurrency"
	"github.com/bucketbrigade/brigade/transfer/internal/spread"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// lockTime is how long a write to a lockingDisk holds its directory.
const lockTime = 10 * time.Millisecond

// lockingDisk is a destination in which the writes to one directory take turns. Those below "free/" take
// no time.
type lockingDisk struct {
	store.Destination
	admitsIt bool // the result of LocksDirectories

	mu       sync.Mutex
	locks    map[string]chan struct{}
	inFlight int
	begun    []string // the keys of all writes
}

func (d *lockingDisk) LocksDirectories() bool { return d.admitsIt }

func (d *lockingDisk) Put(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	d.mu.Lock()
	if d.locks[parent(key)] == nil {
		d.locks[parent(key)] = make(chan struct{}, 1)
	}
	lock := d.locks[parent(key)]
	d.inFlight++
	d.begun = append(d.begun, key)
	d.mu.Unlock()
	if !strings.HasPrefix(key, "free/") {
		lock <- struct{}{}
		time.Sleep(lockTime)
		<-lock
	}
	d.mu.Lock()
	d.inFlight--
	d.mu.Unlock()
	return d.Destination.Put(ctx, key, body, opts)
}

// spreadBench copies files to a lockingDisk, with at most concurrency.Initial in flight.
type spreadBench struct {
	*bench
	src, dst *memstore.Disk
	disk     *lockingDisk
}

func newSpreadBench(t *testing.T, dirs, files, size int) spreadBench {
	t.Helper()
	b := spreadBench{src: memstore.NewDisk(), dst: memstore.NewDisk()}
	data := content(size, 1)
	for i := range dirs * files {
		b.src.Set(fmt.Sprintf("d%02d/f%04d", i/files, i%files), data)
	}
	b.disk = &lockingDisk{Destination: b.dst, admitsIt: true, locks: map[string]chan struct{}{}}
	b.bench = newBench(t, b.src, b.disk)
	b.n = NewEngine("n1", b.n.Spool, slog.New(slog.DiscardHandler), concurrency.Initial, 64<<20)
	return b
}

// copyAll runs one task for all keys, checks its result, and returns how long it took.
func (b spreadBench) copyAll() time.Duration {
	b.t.Helper()
	began := time.Now()
	if done, err := b.one(&Task{ID: 1, Kind: Range}); !done || err != nil {
		b.t.Fatalf("the task returned %t, %v; want true, nil", done, err)
	}
	took := time.Since(began)
	b.equal(b.src.Store, b.dst.Store)
	b.checkReleased()
	if want := len(b.src.Objects); len(b.records) != want || len(b.disk.begun) != want {
		b.t.Errorf("the task made %d records and %d writes, want %d", len(b.records), len(b.disk.begun), want)
	}
	return took
}

// firstWrites calls copyAll, and returns the writes that were in flight before any lock was released.
func (b spreadBench) firstWrites() int {
	b.t.Helper()
	inFlight := make(chan int, 1)
	time.AfterFunc(lockTime/2, func() {
		b.disk.mu.Lock()
		defer b.disk.mu.Unlock()
		inFlight <- b.disk.inFlight
	})
	b.copyAll()
	return <-inFlight
}

func TestSmallFilesAreWrittenToManyDirectoriesAtOnce(t *testing.T) {
	const dirs, files = 8, 100
	const oneDirectory = files * lockTime
	for _, c := range []struct {
		name     string
		size     int
		admitsIt bool
		spreads  bool
	}{
		{"small files", 10, true, true},
		{"large files", maxPostponedSize + 1, true, false},
		{"a local disk", 10, false, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newSpreadBench(t, dirs, files, c.size)
			b.disk.admitsIt, b.job.Verify = c.admitsIt, "none"
			if took := b.copyAll(); took <= oneDirectory*3/2 != c.spreads {
				t.Errorf("%s: the task took %v where one directory takes %v, want spreading = %t", c.name, took, oneDirectory, c.spreads)
			}
		})
	}
}

// With a distant source, one directory needs all permits although its lock is mostly free.
func TestOneLargeDirectoryGetsAllPermits(t *testing.T) {
	for _, files := range []int{100, 2 * spread.MaxPostponed} {
		synctest.Test(t, func(t *testing.T) {
			b := newSpreadBench(t, 1, files, 10)
			if early := b.firstWrites(); early != concurrency.Initial {
				t.Errorf("%d files: %d writes began at once, want %d", files, early, concurrency.Initial)
			}
		})
	}
}

func TestPostponedKeysStartWhenTheQueueIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newSpreadBench(t, 1, 50, 10)
		for i := range maxPendingKeys {
			b.src.Set(fmt.Sprintf("free/%d/f", i), []byte("x"))
		}
		if early := b.firstWrites(); early != 50 {
			t.Errorf("%d writes began at once, want all 50 of the directory", early)
		}
	})
}

func TestQuotaKeepsTheKeyOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newSpreadBench(t, 3, 20, 10)
		if err := b.copyAtMost(20); !errors.Is(err, ErrStopped) || b.totals.Copied != 20 {
			t.Errorf("the task copied %d files and returned %v, want 20 and ErrStopped", b.totals.Copied, err)
		}
		if last := slices.Max(b.disk.begun); last != "d00/f0019" {
			t.Errorf("the last key that was written is %s, want d00/f0019", last)
		}
	})
}

func TestStoppedTaskRecordsTheKeysThatOvertookOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newSpreadBench(t, 30, 50, 10)
		err := b.endEarly(Task{ID: 1, Kind: Range}, 5*lockTime, waysToEnd["stopped"])
		written := len(b.dst.Objects)
		if !errors.Is(err, ErrStopped) || written == len(b.src.Objects) {
			t.Fatalf("the task wrote %d files and returned %v, want some and ErrStopped", written, err)
		}
		if b.totals.Copied != int64(written) {
			t.Errorf("the task counted %d copies, want all %d", b.totals.Copied, written)
		}
		b.checkReleased()
	})
}

func TestTaskWithPostponedKeysEndsSoon(t *testing.T) {
	for name, end := range waysToEnd {
		synctest.Test(t, func(t *testing.T) {
			b, began := newSpreadBench(t, 2, 900, 10), time.Now()
			err := b.endEarly(Task{ID: 1, Kind: Range}, 5*lockTime, end)
			if took := time.Since(began); err == nil || took > catchUpTime+2*time.Second {
				t.Errorf("%s: the task returned %v after %v, want an error within about %v", name, err, took, catchUpTime)
			}
			for _, r := range b.records {
				if b.dst.Objects[r.Key] == nil {
					t.Errorf("%s: %s has a record but no copy", name, r.Key)
				}
			}
			b.checkReleased()
		})
	}
}
