package listing

import (
	"context"
	"slices"
	"sync"

	"github.com/bucketbrigade/brigade/internal/leaf/stack"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Lookup finds a known set of keys in ascending order. It lists the store where the keys are dense,
// and uses Stat where they are sparse and on file systems.
type Lookup struct {
	s    request.Store
	how  Method
	to   string   // the bound just after the last key
	keys []string // the keys that have not been looked up yet
	p    *Pager
	seen []statResult // prefetched Stat results for upcoming keys
}

// statResult is the result of a Stat for one key.
type statResult struct {
	key string
	o   *store.Object
	err error
}

// Keys that need a Stat are prefetched in batches of statAhead, with statAtOnce concurrent
// requests. Sequential round trips would delay a task for minutes. A store with cursors gets batches
// of cursorAhead, so that each cursor serves a longer run.
const (
	statAhead   = 64
	cursorAhead = 512
	statAtOnce  = 8
	// runsPerCursor is the number of runs of consecutive keys for each cursor, which evens out their work.
	runsPerCursor = 4
)

// maxSkipped is how many other keys a lookup lists before it stats the wanted key instead.
const maxSkipped = 1000

// Method is the way in which a Lookup or a Sweep finds keys.
type Method int

// The methods. A store that cannot list from any key always gets ByStat.
const (
	ByStat         Method = iota
	ByListing             // a key that is not found does not exist
	ByQuickListing        // a key that is not found may exist; see store.ListOptions.MayOmit
	ByPrefix              // each key is the prefix of a listing of its own, which need not start after a key
)

// limitedTo returns the method that replaces m for a store.
func (m Method) limitedTo(s request.Store) Method {
	if a := s.Raw.Abilities(); !a.ListsByKeys || a.Order != store.OrderBytes {
		return ByStat
	}
	return m
}

// NewLookup returns a Lookup for keys, which must be in ascending order.
func NewLookup(s request.Store, keys []string, how Method) *Lookup {
	return &Lookup{s: s, how: how.limitedTo(s), to: store.Next(keys[len(keys)-1]), keys: keys}
}

// Find returns the object at key, or nil if the store does not have it. An error for which
// IsObjectError is true concerns only this key.
func (l *Lookup) Find(ctx context.Context, key string) (*store.Object, error) {
	i, _ := slices.BinarySearch(l.keys, key)
	l.keys = l.keys[i:]
	if l.how == ByStat {
		return l.statMany(ctx, key)
	}
	if l.how == ByPrefix {
		return find(ctx, l.s, key)
	}
	if l.p == nil { // the page size allows for unrelated keys among the requested ones
		l.p = NewPager(l.s, store.ListOptions{
			From: store.Before(key), To: l.to, First: len(l.keys) + ShortPage, MayOmit: l.how == ByQuickListing,
		})
	}
	for range maxSkipped {
		o, err := l.p.Peek(ctx)
		if err != nil {
			return nil, err
		}
		if o == nil || o.Key > key {
			return nil, nil
		}
		l.p.Take()
		if o.Key == key {
			return o, nil
		}
	}
	// The requested keys are far apart. Stat this one, and start a new listing near the next.
	l.Close()
	return l.stat(ctx, key)
}

// MayHaveKeysBelow is Pager.MayHaveKeysBelow for the key of the latest Find. It is true if that sent a Stat.
func (l *Lookup) MayHaveKeysBelow(key string) bool { return l.p == nil || l.p.MayHaveKeysBelow(key) }

// statMany stats key, and prefetches the results for the keys that follow it.
func (l *Lookup) statMany(ctx context.Context, key string) (*store.Object, error) {
	i := slices.IndexFunc(l.seen, func(s statResult) bool { return s.key == key })
	if i < 0 {
		// the key was not passed to NewLookup, or is out of order
		if len(l.keys) == 0 || l.keys[0] != key {
			return l.stat(ctx, key)
		}
		l.prefetch(ctx)
		i = 0
	}
	now := l.seen[i]
	l.seen = l.seen[i+1:]
	return now.o, now.err
}

// prefetch fills l.seen with the results for the next keys.
func (l *Lookup) prefetch(ctx context.Context) {
	ahead := statAhead
	cursors, hasCursors := l.s.Raw.(store.CursorSource)
	if hasCursors {
		ahead = cursorAhead
	}
	l.seen = make([]statResult, min(ahead, len(l.keys)))
	for i := range l.seen {
		l.seen[i].key = l.keys[i]
	}
	length := 1
	if hasCursors { // Neighbors are usually in one directory, which a cursor keeps open.
		length = max(1, len(l.seen)/(runsPerCursor*statAtOnce))
	}
	runs := make(chan []statResult, len(l.seen))
	for run := range slices.Chunk(l.seen, length) {
		runs <- run
	}
	close(runs)
	var workers sync.WaitGroup
	for range min(statAtOnce, len(l.seen)) {
		workers.Go(func() {
			stack.GrowForCall()
			var cursor store.StatCursor
			if hasCursors {
				cursor = cursors.NewStatCursor()
				defer cursor.Close()
			}
			for run := range runs {
				l.statRun(ctx, cursor, run)
			}
		})
	}
	workers.Wait()
}

// statRun fills in the results for the keys of a run.
func (l *Lookup) statRun(ctx context.Context, cursor store.StatCursor, run []statResult) {
	for i := range run {
		at := &run[i]
		at.err = store.CatchPanic(func() (err error) {
			at.o, err = l.statWith(ctx, cursor, at.key)
			return err
		})
	}
}

// statWith tries the cursor, which may be nil, and leaves failures to stat, which retries.
func (l *Lookup) statWith(ctx context.Context, cursor store.StatCursor, key string) (*store.Object, error) {
	if cursor == nil {
		return l.stat(ctx, key)
	}
	o, err := l.s.StatWith(ctx, cursor, key)
	switch {
	case store.ClassOf(err) == store.NotFound:
		return nil, nil
	case err != nil:
		return l.stat(ctx, key)
	}
	o.Key = key
	return &o, nil
}

func (l *Lookup) stat(ctx context.Context, key string) (*store.Object, error) {
	o, err := Stat(ctx, l.s, key)
	switch {
	case store.ClassOf(err) == store.NotFound:
		return nil, nil
	case err != nil:
		return nil, AsObjectError(ctx, l.s, err)
	}
	o.Key = key
	return &o, nil
}

// Close ends the current listing, if there is one.
func (l *Lookup) Close() {
	if l.p != nil {
		l.p.Close()
		l.p = nil
	}
}

// Contains reports whether a key appears in the listing of a store that can list from any key.
func Contains(ctx context.Context, s request.Store, key string) (bool, error) {
	o, err := find(ctx, s, key)
	return o != nil, err
}

// ContainsName is like Contains, for a name from a listing. A server that garbles a key does not find the
// result as a prefix, so it also lists the keys nearby.
func ContainsName(ctx context.Context, s request.Store, name string) (bool, error) {
	o, err := findIn(ctx, s, name, store.ListOptions{MayOmit: true})
	if o != nil || err != nil {
		return o != nil, err
	}
	return Contains(ctx, s, name)
}

// find is a FindFunc that sends a new request for each key.
func find(ctx context.Context, s request.Store, key string) (*store.Object, error) {
	return findIn(ctx, s, key, store.ListOptions{Prefix: key})
}

// findIn returns the entry for key in a short listing with the given hints.
func findIn(ctx context.Context, s request.Store, key string, opts store.ListOptions) (*store.Object, error) {
	opts.From, opts.To, opts.Page = store.JustBefore(key), store.Next(key), 1
	near := NewPager(s, opts)
	defer near.Close()
	for {
		o, err := near.Peek(ctx)
		if err != nil || o == nil || o.Key == key {
			return o, err
		}
		near.Take()
	}
}
