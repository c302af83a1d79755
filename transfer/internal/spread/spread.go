// Package spread chooses the order in which a task's keys start, so that they are written to many
// directories at once. See "Writing to a NAS" in transfer/DESIGN.md.
package spread

import (
	"slices"
	"sync"
)

const (
	// busyWriters is the number of files in flight that keep a directory's lock taken, because about a
	// quarter of a file's calls hold it.
	busyWriters = 4
	// MaxPostponed limits the postponed keys of a task, and so how far it searches for another directory.
	MaxPostponed = 1000
)

// Order postpones the keys whose directories are busy. It never leaves a permit unused. A nil Order keeps
// the key order. Only one goroutine may call its methods, apart from Finished and Any.
type Order[K any] struct {
	mu        sync.Mutex
	dirs      map[string]*directory[K] // the directories with keys in flight or postponed, by prefix
	waiting   []*directory[K]          // those with postponed keys, oldest first
	postponed int                      // the number of postponed keys
	offered   int64                    // the position of the latest key that was offered
	furthest  int64                    // the highest position of a key that has started
}

// directory holds the unfinished small files of one directory.
type directory[K any] struct {
	inFlight  int
	postponed []entry[K] // in key order
}

type entry[K any] struct {
	key      *K
	position int64
}

// New returns an Order without keys.
func New[K any]() *Order[K] { return &Order[K]{dirs: map[string]*directory[K]{}} }

// Skip notes that the task's next key starts at once, without counting toward its directory.
func (o *Order[K]) Skip() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.offered++
	o.furthest = o.offered
}

// Offer takes the task's next key, and reports whether it is postponed. Otherwise it counts as started.
func (o *Order[K]) Offer(key *K, prefix string) (postponed bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.offered++
	if o.dirs[prefix] == nil {
		o.dirs[prefix] = &directory[K]{}
	}
	dir := o.dirs[prefix]
	if len(dir.postponed) == 0 {
		if dir.inFlight < busyWriters {
			dir.inFlight++
			o.furthest = o.offered
			return false
		}
		o.waiting = append(o.waiting, dir)
	}
	dir.postponed = append(dir.postponed, entry[K]{key, o.offered})
	o.postponed++
	return true
}

// Next returns the postponed key to start next. It returns nil if there is none, or if all their
// directories are busy and the caller can take another key instead.
func (o *Order[K]) Next(hasMore bool) *K {
	if o == nil {
		return nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.postponed == 0 {
		return nil
	}
	if i := slices.IndexFunc(o.waiting, func(dir *directory[K]) bool { return dir.inFlight < busyWriters }); i >= 0 {
		return o.waiting[i].postponed[0].key
	}
	if hasMore && o.postponed < MaxPostponed {
		return nil
	}
	return slices.MinFunc(o.waiting, func(a, b *directory[K]) int { return a.inFlight - b.inFlight }).postponed[0].key
}

// Overtaken returns a postponed key that precedes a key that has started, or nil if there is none.
func (o *Order[K]) Overtaken() *K {
	o.mu.Lock()
	defer o.mu.Unlock()
	var least *directory[K]
	for _, dir := range o.waiting {
		if dir.postponed[0].position > o.furthest {
			continue
		}
		if least == nil || dir.inFlight < least.inFlight {
			least = dir
		}
	}
	if least == nil {
		return nil
	}
	return least.postponed[0].key
}

// Take counts the key that Next or Overtaken has returned as started. prefix is its directory.
func (o *Order[K]) Take(prefix string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	dir := o.dirs[prefix]
	o.furthest = max(o.furthest, dir.postponed[0].position)
	dir.postponed = slices.Delete(dir.postponed, 0, 1)
	if len(dir.postponed) == 0 {
		o.waiting = slices.DeleteFunc(o.waiting, func(other *directory[K]) bool { return other == dir })
	}
	dir.inFlight++
	o.postponed--
}

// Finished records that a key that was offered is no longer in flight. prefix is its directory.
func (o *Order[K]) Finished(prefix string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	dir := o.dirs[prefix]
	dir.inFlight--
	if dir.inFlight == 0 && len(dir.postponed) == 0 {
		delete(o.dirs, prefix)
	}
}

// Any reports whether keys are postponed.
func (o *Order[K]) Any() bool {
	if o == nil {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.postponed > 0
}
