package file

import (
	"context"
	"os"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// The limits of reading ahead. A weight counts the names and stat results of a directory, and
// dirWeight for the directory itself. One unit takes at most about 600 bytes.
const (
	maxAheadFiles = 256 // a directory with more files leaves their stats to the walk
	dirWeight     = 64
	// windowWeight is how far ahead of the walk directories are read. It is about 100 small ones.
	windowWeight = 8 << 10
	// maxAheadWeight limits all that has been read ahead. A directory that was read early leaves the
	// window again if large subtrees turn up before it.
	maxAheadWeight = 4 * windowWeight
	// maxAheadAge is how long a result may wait for the walk. An older one is read again.
	maxAheadAge = 5 * time.Second
)

// A listing runs up to aheadWorkers goroutines, and keeps up to maxAheadDirs directories that the walk
// has not reached. Each may take a descriptor, so a process with a low limit reads less ahead.
var (
	aheadWorkers = int(min(maxDescriptors/256, 32))
	maxAheadDirs = int(min(maxDescriptors/64, maxAheadWeight/dirWeight))
)

// prefetcher reads the directories that a lister's walk will enter next, and stats their files, in
// parallel. It never decides what is listed. It discards a directory after any error, and the walk
// then reads that directory itself.
//
// The methods that the lister calls do nothing if the receiver is nil.
type prefetcher struct {
	l       *lister
	stopped sync.WaitGroup

	mu      sync.Mutex
	top     *frame // the directory being listed; nil after the last
	workers int
	dirs    int // the number of subdirs that have been started, and not yet taken or discarded
	weight  int // their total weight
}

// subdir is a directory that the walk has yet to enter. Its fields are guarded by prefetcher.mu.
type subdir struct {
	parent *frame
	handle *os.Root // the parent's handle, which the walk may close at any time
	name   string

	done      chan struct{} // closed when the read has ended; nil until it starts
	frame     *frame        // nil until the read has succeeded
	weight    int           // its part of prefetcher.weight
	discarded bool          // the walk will not use the result
}

// isStale reports whether the results that were read ahead are too old to be listed.
func (f *frame) isStale() bool { return time.Since(f.readAt) > maxAheadAge }

// add notes the subdirectories among the names that have been appended to f.names.
func (a *prefetcher) add(f *frame, names []string) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, name := range names {
		if isDirName(name) {
			f.subdirs = append(f.subdirs, &subdir{parent: f, handle: f.dir.Root, name: name})
		}
	}
	if f == a.top {
		a.startWorkers()
	}
}

// moveTo notes that the walk has entered f.
func (a *prefetcher) moveTo(f *frame) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.top = f
	a.startWorkers()
}

// leave notes that the walk has returned from f.
func (a *prefetcher) leave(f *frame) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.discardBelow(f)
	a.top = f.parent
}

// take returns the next subdirectory of parent, or nil if the walk has to read it.
func (a *prefetcher) take(parent *frame) *frame {
	if a == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	s := parent.subdirs[0]
	if s.done != nil && s.frame == nil {
		a.mu.Unlock()
		<-s.done
		a.mu.Lock()
	}
	parent.subdirs[0] = nil
	parent.subdirs = parent.subdirs[1:]
	if s.frame == nil || !s.frame.isStale() {
		a.uncount(s)
		return s.frame
	}
	a.discard(s)
	for i, next := range parent.subdirs {
		if next.frame != nil && next.frame.isStale() {
			a.discard(next)
			parent.subdirs[i] = &subdir{parent: parent, handle: next.handle, name: next.name}
		}
	}
	return nil
}

// close discards all results, and waits for the workers.
func (a *prefetcher) close() {
	if a == nil {
		return
	}
	a.mu.Lock()
	for ; a.top != nil; a.top = a.top.parent {
		a.discardBelow(a.top)
	}
	a.mu.Unlock()
	a.stopped.Wait()
}

// The callers of the following methods must hold a.mu, except for work and read.

func (a *prefetcher) uncount(s *subdir) {
	if s.done != nil {
		a.dirs--
		a.weight -= s.weight
	}
}

func (a *prefetcher) discard(s *subdir) {
	a.uncount(s)
	s.discarded = true
	if s.frame != nil {
		a.discardBelow(s.frame)
		s.frame.close()
	}
}

func (a *prefetcher) discardBelow(f *frame) {
	for _, s := range f.subdirs {
		a.discard(s)
	}
	f.subdirs = nil
}

func (a *prefetcher) startWorkers() {
	for a.workers < aheadWorkers {
		s := a.claim()
		if s == nil {
			return
		}
		a.workers++
		a.stopped.Go(func() { a.work(s) })
	}
}

// claim marks the first unread directory in the window as started, and returns it. It returns nil if
// there is none, or if a limit has been reached.
func (a *prefetcher) claim() *subdir {
	if a.dirs >= maxAheadDirs || a.weight >= maxAheadWeight {
		return nil
	}
	room := windowWeight
	for f, depth := a.top, 0; f != nil && depth < openFrames; f, depth = f.parent, depth+1 {
		if s := f.firstUnread(&room); s != nil {
			s.done, s.weight = make(chan struct{}), dirWeight
			a.dirs++
			a.weight += s.weight
			return s
		}
	}
	return nil
}

// firstUnread returns the first directory below f, in the order of the walk, that has not been
// started. It subtracts the weights of those before it from room, and gives up when none is left.
func (f *frame) firstUnread(room *int) *subdir {
	for _, s := range f.subdirs {
		switch {
		case *room <= 0:
			return nil
		case s.done == nil:
			return s
		}
		*room -= s.weight
		if s.frame == nil {
			continue
		}
		if below := s.frame.firstUnread(room); below != nil {
			return below
		}
	}
	return nil
}

// work reads s, and then other directories as long as the window has any.
func (a *prefetcher) work(s *subdir) {
	for s != nil {
		f := &frame{parent: s.parent, prefix: s.parent.prefix + s.name}
		err := store.CatchPanic(func() error { return a.read(s.handle, f) })
		a.mu.Lock()
		if err != nil || s.discarded {
			f.close()
		} else {
			added := len(f.names) + len(f.stats)
			s.frame, s.weight = f, s.weight+added
			a.weight += added
		}
		close(s.done)
		s = a.claim()
		if s == nil {
			a.workers--
		} else {
			a.startWorkers()
		}
		a.mu.Unlock()
	}
}

// read reads the directory of f, and stats its files if they are few.
func (a *prefetcher) read(parent *os.Root, f *frame) error {
	l := a.l
	if err := l.open(context.Background(), parent, f, maxNames-1); err != nil {
		return err
	}
	if err := l.loadNames(f); err != nil {
		return err
	}
	if files := len(f.names) - len(f.subdirs); files <= maxAheadFiles && f.sorted == nil {
		f.stats = make([]statResult, 0, files)
		for _, name := range f.names {
			if isDirName(name) {
				continue
			}
			if l.ended.Load() {
				return os.ErrClosed
			}
			f.stats = append(f.stats, l.describe(f, name))
			if err := f.stats[len(f.stats)-1].unreadable; err != nil {
				return err
			}
		}
		if len(f.subdirs) == 0 {
			f.park()
		}
	}
	f.readAt = time.Now()
	return nil
}
