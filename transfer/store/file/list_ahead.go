package file

import (
	"context"
	"io/fs"
	"sync"

	"github.com/bucketbrigade/brigade/internal/leaf/stack"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file/internal/dirfd"
)

// The limits of reading ahead. The window is the run of directories that the walk will enter next.
const (
	// minWindow is the smallest number of directories in the window. It is larger if the listing may have
	// more calls in flight.
	minWindow = 8
	// maxLargeAhead is the number of directories with maxNames entries or more that the listings of a store
	// read ahead. Each listing gets at least minLargeAhead.
	maxLargeAhead, minLargeAhead = 8, 2
	// A directory leaves the window again if subtrees turn up before it. overflow is the factor by which such
	// directories may exceed the limits above.
	overflow = 2
	// A directory that is read ahead gets only this fraction of the memory for sorting its names.
	aheadSortDivisor = 4
)

// prefetcher reads the names in the directories that a lister's walk will enter next, in parallel. It
// never decides what is listed. It discards a directory after any error, and the walk then reads that
// directory itself.
//
// The methods that the lister calls do nothing if the receiver is nil.
type prefetcher struct {
	l       *lister
	ctx     context.Context // canceled when the listing has ended
	cancel  context.CancelFunc
	readers sync.WaitGroup

	mu    sync.Mutex
	top   *frame // the directory being listed; nil before the first and after the last
	open  bool   // the listing is counted in callLimiter.listings
	dirs  int    // the number of subdirs that have been started, and not yet taken or discarded
	large int    // the number of those that are large
}

// subdir is a directory that the walk has yet to enter. Its fields are guarded by prefetcher.mu.
type subdir struct {
	parent *frame
	handle *dirfd.Dir // the parent's handle, which the walk may close at any time
	name   string

	done      chan struct{} // closed when the read has ended; nil until it starts
	ended     bool          // done is closed
	frame     *frame        // nil until the read has succeeded
	paused    chan struct{} // not nil while the read waits at maxNames entries; closed to resume it
	large     bool          // the read may go past maxNames entries
	discarded bool          // the walk will not use the result
}

func newPrefetcher(l *lister) *prefetcher {
	a := &prefetcher{l: l}
	a.ctx, a.cancel = context.WithCancel(l.ctx)
	return a
}

// add notes the subdirectories among the names that have been appended to f.names.
func (a *prefetcher) add(f *frame, names []string) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	known := len(f.subdirs)
	for _, name := range names {
		if isDirName(name) {
			f.subdirs = append(f.subdirs, &subdir{parent: f, handle: f.dir.Dir, name: name})
		}
	}
	if f == a.top && len(f.subdirs) > known {
		a.schedule()
	}
}

// moveTo notes that the walk has entered f.
func (a *prefetcher) moveTo(f *frame) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.open {
		a.open = true
		a.l.d.calls.listings.Add(1)
	}
	a.top = f
	a.schedule()
}

// leave notes that the walk has returned from f.
func (a *prefetcher) leave(f *frame) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.discardFrom(f, 0)
	a.top = f.parent
}

// keep discards all but the first n subdirectories of f.
func (a *prefetcher) keep(f *frame, n int) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.discardFrom(f, n)
}

// take returns the next subdirectory of parent, or nil if the walk has to read it.
func (a *prefetcher) take(ctx context.Context, parent *frame) *frame {
	if a == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	s := parent.subdirs[0]
	if s.done != nil && !s.ended {
		a.allowLarge(s)
		a.mu.Unlock()
		select {
		case <-s.done:
		case <-ctx.Done():
		}
		a.mu.Lock()
	}
	parent.subdirs[0] = nil
	parent.subdirs = parent.subdirs[1:]
	if s.frame == nil {
		a.discard(s)
		return nil
	}
	a.uncount(s)
	return s.frame
}

// close discards all results, and waits for the reads.
func (a *prefetcher) close() {
	if a == nil {
		return
	}
	a.cancel()
	a.mu.Lock()
	for ; a.top != nil; a.top = a.top.parent {
		a.discardFrom(a.top, 0)
	}
	if a.open {
		a.open = false
		a.l.d.calls.listings.Add(-1)
	}
	a.mu.Unlock()
	a.readers.Wait()
}

// The callers of the following methods must hold a.mu, except for read and awaitTurn.

func (a *prefetcher) uncount(s *subdir) {
	if s.done != nil {
		a.dirs--
	}
	if s.large {
		a.large--
	}
}

func (a *prefetcher) discard(s *subdir) {
	a.uncount(s)
	s.discarded = true
	s.resume()
	if s.frame != nil {
		a.discardFrom(s.frame, 0)
		s.frame.close()
	}
}

// discardFrom discards the subdirectories of f from index i on.
func (a *prefetcher) discardFrom(f *frame, i int) {
	for _, s := range f.subdirs[i:] {
		a.discard(s)
	}
	clear(f.subdirs[i:])
	f.subdirs = f.subdirs[:i]
}

func (a *prefetcher) allowLarge(s *subdir) {
	if !s.large {
		s.large = true
		a.large++
	}
	s.resume()
}

func (s *subdir) resume() {
	if s.paused != nil {
		close(s.paused)
		s.paused = nil
	}
}

// window is the state of one pass over the directories that the walk will enter next.
type window struct {
	dirs, large         int // how many more directories, and large ones, the window has room for
	mostDirs, mostLarge int // the limits of prefetcher.dirs and prefetcher.large
}

// schedule starts the reads in the window, and resumes those of the nearest large directories.
func (a *prefetcher) schedule() {
	calls := a.l.d.calls
	w := window{dirs: max(calls.share(), minWindow), large: max(maxLargeAhead/calls.openListings(), minLargeAhead)}
	w.mostDirs, w.mostLarge = overflow*w.dirs, overflow*w.large
	for f, depth := a.top, 0; f != nil && depth < openFrames; f, depth = f.parent, depth+1 {
		a.scheduleBelow(f, &w)
	}
}

// scheduleBelow visits the directories below f in the order of the walk, until the window is full.
func (a *prefetcher) scheduleBelow(f *frame, w *window) {
	for _, s := range f.subdirs {
		if w.dirs == 0 {
			return
		}
		w.dirs--
		switch {
		case s.done == nil && a.dirs < w.mostDirs:
			s.done = make(chan struct{})
			a.dirs++
			a.readers.Go(func() { a.read(s) })
		case s.paused != nil && w.large > 0 && a.large < w.mostLarge:
			a.allowLarge(s)
		}
		if s.large || !s.ended { // A directory that has not been read may turn out to be large.
			w.large--
		}
		if s.frame != nil {
			a.scheduleBelow(s.frame, w)
		}
	}
}

// read reads the directory s.
func (a *prefetcher) read(s *subdir) {
	stack.GrowForCall()
	l, f := a.l, s.parent.child(s.name)
	r := &dirReader{lister: l, sortLimit: l.d.sortLimit / aheadSortDivisor}
	r.whenLarge = func() error { return a.awaitTurn(s, r) }
	err := store.CatchPanic(func() error {
		if err := r.open(a.ctx, s.handle, f); err != nil {
			return err
		}
		return l.loadNames(f)
	})
	a.mu.Lock()
	defer a.mu.Unlock()
	if err != nil || s.discarded {
		f.close()
	} else {
		s.frame = f
	}
	if s.large && !s.discarded && f.total < maxNames { // The walk was waiting for it.
		s.large = false
		a.large--
	}
	s.ended = true
	close(s.done)
	a.schedule()
}

// awaitTurn waits until the read of a large directory may continue. The read has no call in flight meanwhile.
func (a *prefetcher) awaitTurn(s *subdir, r *dirReader) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !s.large && !s.discarded {
		turn := make(chan struct{})
		s.paused = turn
		a.schedule()
		a.mu.Unlock()
		r.release()
		<-turn
		a.mu.Lock()
	}
	if s.discarded {
		return fs.ErrClosed
	}
	return nil
}
