package versions

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Limits of a Scanner.
const (
	maxIdlePages = 1000   // consecutive pages without a new key
	maxRecovered = 100000 // remembered keys that only the ordinary listing had
)

// Scanner returns the histories of a range of keys, in byte order of the keys. It is not safe for
// concurrent use.
type Scanner struct {
	client  *client
	opts    Options
	current currentKeys

	query    store.VersionQuery // the next page
	queue    []listedKey        // the keys that have been listed but not returned
	ended    bool               // no page follows
	expected []string           // the key, if any, that the next page must list from its start
	partial  []string           // the key, if any, that the next page lists only the rest of
	// inclusive is set once the server has listed the key of a key marker.
	inclusive bool
	idle      map[store.VersionQuery]bool // the queries since the last page with a new key

	floor     string          // keys below it have been returned, or are before the range
	recent    map[string]bool // the keys of the previous page
	recovered map[string]bool // keys that were returned before the version listing had them
}

// listedKey is a key from a page.
type listedKey struct {
	key     string
	entries []store.Version // all of its entries in the server's order; nil if they are not known
	history *History        // set if the key has been listed by itself
}

// NewScanner returns a Scanner that must be closed. It sends no request yet.
func NewScanner(source store.VersionSource, opts Options) *Scanner {
	c := newClient(source, opts)
	s := &Scanner{
		client: c, opts: opts, floor: opts.From, query: store.VersionQuery{Max: c.page},
		current: currentKeys{client: c, opts: store.ListOptions{
			From: opts.From, To: opts.To, Page: c.page, First: opts.First, Whole: opts.Whole,
		}},
		idle: map[store.VersionQuery]bool{}, recovered: map[string]bool{},
	}
	s.query.KeyMarker, _ = store.After(opts.From)
	if opts.From != "" && s.query.KeyMarker == opts.From {
		s.queue = []listedKey{{key: opts.From}} // the listing starts after this key
	}
	if opts.To != "" && opts.From >= opts.To {
		s.queue, s.ended = nil, true
	}
	return s
}

// Close releases the scanner. The histories that it returned remain usable.
func (s *Scanner) Close() { s.current.close() }

// Buffered reports whether keys of the current page remain.
func (s *Scanner) Buffered() bool { return len(s.queue) > 0 }

// Next returns the next history, which is never empty, or io.EOF after the last one. A problem with
// one key is reported in History.Err. After any other error, Next may be called again.
func (s *Scanner) Next(ctx context.Context) (*History, error) {
	for {
		for len(s.queue) == 0 && !s.ended {
			if err := s.fetch(ctx); err != nil {
				return nil, err
			}
		}
		current, hasCurrent, err := s.current.peek(ctx, s.floor)
		var h *History
		switch {
		case err != nil:
		case hasCurrent && (len(s.queue) == 0 || current < s.queue[0].key):
			h, err = s.recoverKey(ctx, current)
		case len(s.queue) == 0:
			err = io.EOF
		default:
			h, err = s.take(ctx, hasCurrent && current == s.queue[0].key)
		}
		if err != nil {
			return nil, err
		}
		s.floor = store.Next(h.Key)
		if h.Len > 0 || h.Err != nil {
			return h, nil
		}
	}
}

// take removes the first key from the queue and returns its history. exists is true if the ordinary
// listing has the key.
func (s *Scanner) take(ctx context.Context, exists bool) (h *History, err error) {
	k := s.queue[0]
	h = k.history
	if h == nil && k.entries != nil {
		h = &History{Key: k.key, client: s.client}
		h.head, err = s.client.order(ctx, distinct(slices.Clone(k.entries)), "")
		h.count(h.head)
	}
	if h == nil || errors.Is(err, ErrUntrusted) {
		h, err = s.client.read(ctx, k.key)
	}
	unlisted := err == nil && h.Len == 0 && h.Err == nil
	if exists && unlisted {
		h, err = s.client.readExisting(ctx, k.key)
	}
	if err == nil {
		s.queue = s.queue[1:]
	}
	return h, err
}

// recoverKey returns the history of a key that only the ordinary listing has.
func (s *Scanner) recoverKey(ctx context.Context, key string) (*History, error) {
	if len(s.recovered) == maxRecovered {
		clear(s.recovered)
	}
	s.recovered[key] = true
	return s.client.readExisting(ctx, key)
}

// readExisting is like read, but confirms with a Stat that a key without a history does not exist.
func (c *client) readExisting(ctx context.Context, key string) (*History, error) {
	h, err := c.read(ctx, key)
	if err != nil || h.Len > 0 || h.Err != nil {
		return h, err
	}
	err = c.call(ctx, func(ctx context.Context) error {
		_, err := c.source.Stat(ctx, key)
		return err
	})
	if store.ClassOf(err) == store.NotFound {
		return h, nil
	}
	if err == nil {
		h, err = c.read(ctx, key) // the object may have been created in between
	}
	if err == nil && h.Len == 0 && h.Err == nil {
		h.Err = untrusted(key, store.Permanent, "the object exists, but no version of it is listed")
	}
	return h, err
}

// fetch lists the next page into the queue. It leaves the position unchanged if it fails.
func (s *Scanner) fetch(ctx context.Context) error {
	if s.idle[s.query] || len(s.idle) >= maxIdlePages {
		return untrusted("", store.Permanent, "the listing does not advance after the key %q", s.query.KeyMarker)
	}
	page, err := s.client.list(ctx, s.query)
	if err != nil {
		return err
	}
	keys := s.group(page.Entries)
	next := position{ended: true}
	// Distrust a full last page, because a listing that ends early would omit keys.
	if page.Truncated || len(page.Entries) >= s.query.Max {
		if next, err = s.continueAfter(ctx, &page, keys); err != nil {
			return err
		}
	}
	var queue []listedKey
	recent := make(map[string]bool, len(keys))
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		recent[key] = true
		switch {
		case key < s.opts.From, s.isBeyond(key), slices.Contains(next.expected, key):
		case key >= s.floor:
			queue = append(queue, *keys[key])
		case s.recent[key], s.recovered[key]: // The key has been handled.
		case key == s.query.KeyMarker, key == s.opts.From: // Some servers repeat the start of a listing.
		default:
			return untrusted("", store.Permanent, "the key %q is listed after greater keys", key)
		}
	}
	if len(queue) > 0 || next.skips {
		clear(s.idle)
	}
	s.idle[s.query] = true
	s.queue, s.recent = queue, recent
	s.query.KeyMarker, s.query.IDMarker = next.key, next.id
	s.ended, s.expected, s.partial = next.ended, next.expected, next.partial
	return nil
}

func (s *Scanner) isBeyond(key string) bool { return s.opts.To != "" && key >= s.opts.To }

// group collects the entries of a page by key.
func (s *Scanner) group(entries []store.Version) map[string]*listedKey {
	keys := map[string]*listedKey{}
	for _, v := range entries {
		if keys[v.Key] == nil {
			keys[v.Key] = &listedKey{key: v.Key}
		}
		keys[v.Key].entries = append(keys[v.Key].entries, v)
	}
	if q := s.query; q.KeyMarker != "" && q.IDMarker == "" && keys[q.KeyMarker] != nil {
		s.inclusive = true
	}
	for _, key := range s.expected {
		if keys[key] == nil {
			keys[key] = &listedKey{key: key}
		}
	}
	for _, key := range s.partial {
		if keys[key] != nil {
			keys[key].entries = nil
		}
	}
	return keys
}

// position describes how a listing continues after a page.
type position struct {
	ended             bool
	key, id           string   // the markers
	expected, partial []string // see Scanner
	skips             bool     // the page moved through keys beyond the range
}

// continueAfter chooses the markers for the page after a truncated one, whose last key may be
// incomplete.
func (s *Scanner) continueAfter(ctx context.Context, page *store.VersionPage, keys map[string]*listedKey) (position, error) {
	sorted := slices.Sorted(maps.Keys(keys))
	if len(page.Entries) == 0 {
		return position{key: page.NextKey, id: page.NextID, partial: []string{page.NextKey}}, nil
	}
	greatest := sorted[len(sorted)-1]
	last := greatest
	if page.Truncated && keys[page.NextKey] != nil { // MinIO appends a cursor to NextKey
		last = page.NextKey
	}
	if s.isBeyond(last) {
		done, err := s.rangeEndsAt(ctx, last)
		if done || err != nil {
			return position{ended: true}, err
		}
	}
	skips := s.isBeyond(last) && last > s.query.KeyMarker
	if last == greatest && last >= s.floor && len(sorted) > 1 {
		before := sorted[len(sorted)-2]
		switch {
		case s.inclusive && last != s.query.KeyMarker:
			return position{key: last, expected: []string{last}, skips: skips}, nil
		case !s.inclusive && before > s.query.KeyMarker:
			return position{key: before, expected: []string{last}}, nil
		}
	}
	// The key fills the page, so list it by itself and continue after it.
	h, err := s.client.read(ctx, last)
	if err != nil {
		return position{}, err
	}
	keys[last].history = h
	next := position{key: last, skips: skips}
	if s.inclusive || last == "" {
		next.id, next.partial = h.lastID, []string{last}
	}
	return next, nil
}

// rangeEndsAt reports whether no key of the range can follow last, which is beyond the range.
// versitygw lists in directory order, in which "a.txt" follows all of "a/". It is recognized by
// including the key of a key marker.
func (s *Scanner) rangeEndsAt(ctx context.Context, last string) (bool, error) {
	straddles := false
	for dir := last; !straddles && strings.Contains(dir, "/"); {
		dir = dir[:strings.LastIndexByte(dir, '/')]
		straddles = dir < s.opts.To && s.opts.From < dir+"/"
	}
	if !straddles || s.inclusive {
		return !straddles, nil
	}
	page, err := s.client.list(ctx, store.VersionQuery{Prefix: last, KeyMarker: last, Max: 1})
	s.inclusive = len(page.Entries) > 0 && page.Entries[0].Key == last
	return !s.inclusive, err
}

// currentKeys reads the ordinary listing, which has the keys whose latest entry is a version.
type currentKeys struct {
	client *client
	opts   store.ListOptions // From is after the last key read
	lister store.Lister
	page   []store.Object
	ended  bool
}

// peek returns the first key in the range that is not below floor.
func (c *currentKeys) peek(ctx context.Context, floor string) (key string, ok bool, err error) {
	for {
		for len(c.page) > 0 && c.page[0].Key < floor {
			c.page = c.page[1:]
		}
		if len(c.page) > 0 {
			key = c.page[0].Key
			return key, c.opts.To == "" || key < c.opts.To, nil
		}
		if c.ended {
			return "", false, nil
		}
		if err := c.client.call(ctx, c.fetch); err != nil {
			return "", false, err
		}
	}
}

// fetch reads the next page. After an error, it starts a new listing after the last key.
func (c *currentKeys) fetch(ctx context.Context) error {
	if c.lister == nil {
		c.lister = c.client.source.List(c.opts)
	}
	page, err := c.lister.Next(ctx)
	if err == nil {
		c.page, c.opts.From = page, store.Next(page[len(page)-1].Key)
		return nil
	}
	c.close()
	if errors.Is(err, io.EOF) {
		c.ended = true
		return nil
	}
	return err
}

func (c *currentKeys) close() {
	if c.lister != nil {
		c.lister.Close()
		c.lister = nil
	}
}
