package history

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// A replay lists the destination before and after its writes. The keys that a task has in flight are
// neighbors, so they share those listings. A shared listing only confirms what the replay expects. In any
// other case, the replay lists its key alone.

const (
	// maxSharedAge is the age up to which a listing shows that no other client has written a key.
	maxSharedAge = time.Second
	// sharedPageSpare is the number of entries that a shared listing requests beyond those of its waiters.
	sharedPageSpare = 64
	maxVisibleDirs  = 1000
)

// sharedListings sends one listing at a time, on behalf of all replays that are waiting for one.
type sharedListings struct {
	mu      sync.Mutex
	waiting map[string]int64 // the expected number of entries, by key
	busy    chan struct{}    // closed when the listing in flight ends; nil if there is none
	latest  sharedPage
	visible map[string]bool // directories in which a shared listing has shown a key
}

// sharedPage is the result of a shared listing.
type sharedPage struct {
	began     time.Time
	from      string // the first key that the page covers
	histories []*versions.History
	ended     bool // no key follows histories
}

// find returns the history of key, or nil if the page does not cover it.
func (p *sharedPage) find(key string) *versions.History {
	i, found := slices.BinarySearchFunc(p.histories, key, func(h *versions.History, key string) int { return strings.Compare(h.Key, key) })
	switch {
	case found:
		return p.histories[i]
	case key >= p.from && (i < len(p.histories) || p.ended):
		return &versions.History{Key: key}
	}
	return nil
}

// listShared returns the destination's history from a listing that began after since, or nil if the key must
// be listed alone. The history is expected to have n entries.
func (r *Replay) listShared(ctx context.Context, since time.Time, n int64) *versions.History {
	if !r.InRange || isDirectory(r.key) || n > maxCachedLen {
		return nil
	}
	s := &r.destinationKeys().shared
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.waiting == nil {
		s.waiting, s.visible = map[string]int64{}, map[string]bool{}
	}
	s.waiting[r.key] = n
	defer delete(s.waiting, r.key)
	for ctx.Err() == nil {
		if s.latest.began.After(since) {
			if h := s.latest.find(r.key); h != nil && h.Err == nil {
				return h
			} else if h != nil || s.latest.from == r.key {
				return nil
			}
		}
		if busy := s.busy; busy != nil {
			s.mu.Unlock()
			select {
			case <-busy:
			case <-ctx.Done():
			}
			s.mu.Lock()
		} else if r.fetchShared(ctx, s) != nil {
			break
		}
	}
	return nil
}

// fetchShared lists from the first waiting key. The caller must hold s.mu, which is released meanwhile.
func (r *Replay) fetchShared(ctx context.Context, s *sharedListings) (err error) {
	page, entries := sharedPage{began: time.Now(), from: r.key}, int64(sharedPageSpare)
	for key, n := range s.waiting {
		page.from, entries = min(page.from, key), entries+2*n // Other keys lie between them.
	}
	s.busy = make(chan struct{})
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		close(s.busy)
		s.busy = nil
		if err == nil {
			s.accept(page)
		}
	}()
	opts := r.destinationOptions(entries)
	opts.From = store.JustBefore(page.from)
	page.histories, page.ended, err = versions.ReadPage(ctx, r.Stores.Destination, opts)
	return err
}

func (s *sharedListings) accept(page sharedPage) {
	s.latest = page
	if len(s.visible) > maxVisibleDirs {
		clear(s.visible)
	}
	for _, h := range page.histories {
		if !isDirectory(h.Key) {
			s.visible[directoryOf(h.Key)] = true
		}
	}
}

// mayBeHidden reports whether the destination could have the key without listing it. MinIO hides all keys
// in a directory that has the name of an object, so a listed neighbor rules that out.
func (r *Replay) mayBeHidden() bool {
	if hider, ok := r.Stores.Destination.(store.KeyHider); ok && hider.Hides() == store.HidesParent {
		return true
	}
	s := &r.destinationKeys().shared
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.visible[directoryOf(r.key)]
}

func directoryOf(key string) string { return key[:strings.LastIndexByte(key, '/')+1] }
