package file

import (
	"context"
	"sync"

	"github.com/bucketbrigade/brigade/internal/leaf/stack"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxRun is the number of files that one goroutine stats in a row while calls are fast.
const maxRun = 32

// maxBatchDirs is the number of directories that the walk may have left while their files are in a
// statBatch. Each takes a descriptor.
var maxBatchDirs = int(min(max(maxDescriptors/256, 1), 256))

// statResult is the result of calling stat on one directory entry.
type statResult struct {
	object     store.Object
	gone       bool
	unreadable error // the entry's error, which has yet to be passed to unreadableFile
	err        error // an error that ends the listing
}

// statBatch holds the entries that the walk has passed, in order, and stats the files among them in
// parallel while the walk continues. Only the walk calls its methods, apart from start and work.
type statBatch struct {
	l       *lister
	workers sync.WaitGroup

	runs    [][]statResult
	entries int          // the total length of runs
	buffer  []statResult // holds the latest runs, and is reused for the next batch
	left    []*frame     // the directories to close when their files have been described
}

// newRun appends n empty results to the batch, and returns them.
func (b *statBatch) newRun(n int) []statResult {
	if len(b.buffer)+n > cap(b.buffer) { // Workers may be writing to the old buffer, so it is not copied.
		b.buffer = make([]statResult, 0, max(n, min(2*cap(b.buffer), b.l.page)))
	}
	from := len(b.buffer)
	b.buffer = b.buffer[:from+n]
	run := b.buffer[from:]
	b.runs, b.entries = append(b.runs, run), b.entries+n
	return run
}

// addObjects appends entries that need no stat.
func (b *statBatch) addObjects(objects []store.Object) {
	for _, o := range objects {
		b.newRun(1)[0] = statResult{object: o}
	}
}

// addFiles appends some files of f. It returns when all their stats have started.
func (b *statBatch) addFiles(ctx context.Context, f *frame, names []string) {
	b.start(ctx, f, names, b.newRun(len(names)))
}

// start starts the stats of names, whose results go to found. Slow calls get a goroutine each.
func (b *statBatch) start(ctx context.Context, f *frame, names []string, found []statResult) {
	calls := b.l.d.calls
	for len(names) > 0 {
		if err := calls.acquire(ctx); err != nil {
			found[0] = statResult{err: err}
			return
		}
		n := 1
		if calls.fast.Load() {
			n = min(len(names), maxRun)
		}
		run, results := names[:n], found[:n]
		b.workers.Go(func() {
			stack.GrowForCall()
			done := b.work(ctx, f, run, results)
			calls.release()
			b.start(ctx, f, run[done:], results[done:])
		})
		names, found = names[n:], found[n:]
	}
}

// work stats files until a call is slow, and returns how many need no further work.
func (b *statBatch) work(ctx context.Context, f *frame, names []string, found []statResult) (done int) {
	err := store.CatchPanic(func() error {
		for done < len(names) {
			slow, err := b.l.stat(ctx, f, names[done], &found[done], done == 0)
			if err != nil {
				return err
			}
			if found[done].unreadable != nil {
				found[done].object.Key = f.prefix + names[done]
			}
			done++
			if slow {
				break
			}
		}
		return nil
	})
	if err != nil {
		found[done] = statResult{err: err}
		return len(names)
	}
	return done
}

// stat describes one file, and reports whether that was slow. On a local disk only the first call of a run is
// timed, because reading the clock would add noticeably to the others.
func (l *lister) stat(ctx context.Context, f *frame, name string, result *statResult, first bool) (slow bool, err error) {
	if !l.remote && !first {
		*result = l.describe(f, name)
		return false, nil
	}
	if l.fresh && l.remote {
		// The lookup is timed apart from the call that bypasses the cache. Together they would look like a
		// server that has slowed down. describe meets any error again.
		if _, err := l.call(ctx, func() { _, _ = f.dir.Lstat(name) }); err != nil {
			return false, err
		}
	}
	return l.call(ctx, func() { *result = l.describe(f, name) })
}

// closeLater closes a directory that the walk has left, as soon as no stat needs it.
func (b *statBatch) closeLater(f *frame) {
	if b.entries == 0 {
		f.close()
		return
	}
	b.left = append(b.left, f)
}

// isFull reports whether the batch has n entries, or keeps too many directories open.
func (b *statBatch) isFull(n int) bool { return b.entries >= n || len(b.left) >= maxBatchDirs }

// wait returns when no stat is in flight.
func (b *statBatch) wait() { b.workers.Wait() }

// finish appends the batch's objects to page, and empties the batch. After an error that ends the
// listing, it returns the objects before that error.
func (b *statBatch) finish(page []store.Object) ([]store.Object, error) {
	b.wait()
	defer b.reset()
	if page == nil {
		page = make([]store.Object, 0, b.entries)
	}
	for _, run := range b.runs {
		for i := range run {
			r := &run[i]
			if r.unreadable != nil {
				*r = b.l.unreadableFile(r.object.Key, r.unreadable)
			}
			if r.err != nil {
				return page, r.err
			}
			if !r.gone {
				page = append(page, r.object)
			}
		}
	}
	return page, nil
}

func (b *statBatch) reset() {
	for _, f := range b.left {
		f.close()
	}
	b.runs, b.entries, b.buffer, b.left = nil, 0, b.buffer[:0], nil
}
