package listing

import (
	"context"
	"errors"
	"fmt"
	"path"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// statStore answers Stat only, and counts how many ask at once.
type statStore struct {
	store.Source
	has  map[string]bool
	fail string // key that cannot be looked at

	mu    sync.Mutex
	now   int
	most  int
	asked []string
	full  chan struct{} // closed once statAtOnce ask at once; nil: nobody waits for it
}

func (s *statStore) Abilities() store.Capabilities {
	return store.Capabilities{Order: store.OrderBytes}
}

func (s *statStore) Check(context.Context) (time.Time, error) { return time.Time{}, nil }

func (s *statStore) Stat(ctx context.Context, key string) (store.Object, error) {
	s.mu.Lock()
	s.now++
	s.most = max(s.most, s.now)
	s.asked = append(s.asked, key)
	if s.full != nil && s.now == statAtOnce {
		close(s.full)
		s.full = nil
	}
	full := s.full
	s.mu.Unlock()
	if full != nil {
		select {
		case <-full:
		case <-ctx.Done():
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now--
	switch {
	case key == s.fail:
		return store.Object{}, &store.Error{Op: "stat", Key: key, Class: store.Auth, Err: errors.New("no")}
	case !s.has[key]:
		return store.Object{}, &store.Error{Op: "stat", Key: key, Class: store.NotFound, Err: errors.New("none")}
	}
	return store.Object{Key: key, Size: int64(len(key))}, nil
}

// TestLookupsByStatGoTogether: a store that cannot list from a key on is asked for many keys at once, but not for all, and each
// answer goes to its key.
func TestLookupsByStatGoTogether(t *testing.T) {
	s := &statStore{has: map[string]bool{}, full: make(chan struct{})}
	var keys []string
	for i := range 3*statAhead + 5 {
		key := fmt.Sprintf("%04d", i)
		keys = append(keys, key)
		s.has[key] = i%3 != 0
	}
	s.fail = keys[10]
	l := NewLookup(request.Plain(s).Source(), keys, ByListing)
	defer l.Close()
	for i, key := range keys {
		if i == 20 || i == statAhead+3 {
			continue // who asks may pass over some
		}
		o, err := l.Find(t.Context(), key)
		switch {
		case key == s.fail:
			if store.ClassOf(err) != store.Auth || !IsObjectError(err) {
				t.Errorf("Find(%q) error = %v, want an object error of class auth", key, err)
			}
		case err != nil:
			t.Errorf("Find(%q) error = %v, want nil", key, err)
		case (o != nil) != s.has[key] || o != nil && o.Key != key:
			t.Errorf("Find(%q) = %v, want found = %v, with the same key", key, o, s.has[key])
		}
	}
	if s.most != statAtOnce {
		t.Errorf("%d asked at once, want %d", s.most, statAtOnce)
	}
	if len(s.asked) != len(keys) {
		t.Errorf("%d requests for %d keys", len(s.asked), len(keys))
	}
}

// TestLookupsOutOfOrder: keys that come in no order are looked at all the same.
func TestLookupsOutOfOrder(t *testing.T) {
	s := &statStore{has: map[string]bool{"a": true, "b": true, "d": true}}
	keys := []string{"d", "a", "c", "b"}
	l := NewLookup(request.Plain(s).Source(), slices.Clone(keys), ByListing)
	defer l.Close()
	for _, key := range keys {
		if o, err := l.Find(t.Context(), key); err != nil || (o != nil) != s.has[key] || o != nil && o.Key != key {
			t.Errorf("Find(%q) = %v, %v, want found = %v and no error", key, o, err, s.has[key])
		}
	}
}

// cursorStore counts how often one of its cursors moves to another directory.
type cursorStore struct {
	statStore
	moves atomic.Int32
}

func (s *cursorStore) NewStatCursor() store.StatCursor { return &countingCursor{s: s} }

type countingCursor struct {
	s   *cursorStore
	dir string
}

func (c *countingCursor) Close() {}

func (c *countingCursor) Stat(ctx context.Context, key string) (store.Object, error) {
	if dir := path.Dir(key); dir != c.dir {
		c.dir = dir
		c.s.moves.Add(1)
	}
	runtime.Gosched() // Let the other cursors take their turns.
	return c.s.Stat(ctx, key)
}

func TestEachDirectoryIsOpenedByFewCursors(t *testing.T) {
	const dirs, files = 50, 20
	s := &cursorStore{statStore: statStore{has: map[string]bool{}}}
	var keys []string
	for i := range dirs * files {
		keys = append(keys, fmt.Sprintf("%02d/%04d", i/files, i))
		s.has[keys[i]] = i%3 != 0
	}
	l := NewLookup(request.Plain(s).Source(), keys, ByListing)
	defer l.Close()
	for _, key := range keys {
		if o, err := l.Find(t.Context(), key); err != nil || (o != nil) != s.has[key] {
			t.Errorf("Find(%q) = %v, %v, want found = %v", key, o, err, s.has[key])
		}
	}
	if got := s.moves.Load(); got > 3*dirs {
		t.Errorf("the cursors opened directories %d times, want at most %d", got, 3*dirs)
	}
}
