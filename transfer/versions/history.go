package versions

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Limits on listings.
const (
	maxPage    = 1000   // entries per request
	minPage    = 5      // leaves room for two repeats and the overlap
	maxChunks  = 100000 // pages per key
	maxRepeats = 16     // repeated entries per page of one key
	maxReads   = 3      // attempts to get a consistent history of a key
)

// Options configures a listing.
type Options struct {
	From, To string         // a Scanner lists the keys in [From, To); "" means no bound
	Page     int            // the number of entries per request; 0 means 1,000
	First    int            // see store.ListOptions.First
	Whole    bool           // see store.ListOptions.Whole
	Show     store.Features // see store.VersionQuery.Show
	// Call makes one request, and may add retries and hooks. If it is nil, each request is made once.
	Call func(ctx context.Context, request func(context.Context) error) error
}

// Through returns an Options.Call that sends requests through the layers of s, with retries.
func Through(s request.Store) func(context.Context, func(context.Context) error) error {
	return func(ctx context.Context, call func(context.Context) error) error {
		return s.Client().Retry(ctx, func() error { return s.Call(ctx, request.OpList, call) })
	}
}

// client makes the requests of a listing.
type client struct {
	source store.VersionSource
	page   int
	show   store.Features
	call   func(context.Context, func(context.Context) error) error
}

func newClient(source store.VersionSource, opts Options) *client {
	c := &client{source: source, page: maxPage, show: opts.Show, call: opts.Call}
	if opts.Page > 0 {
		c.page = min(max(opts.Page, minPage), maxPage)
	}
	if c.call == nil {
		c.call = func(ctx context.Context, call func(context.Context) error) error { return call(ctx) }
	}
	return c
}

func (c *client) list(ctx context.Context, q store.VersionQuery) (page store.VersionPage, err error) {
	q.Show = c.show
	err = c.call(ctx, func(ctx context.Context) (err error) {
		page, err = c.source.ListVersions(ctx, q)
		return err
	})
	return page, err
}

// listKey returns up to n distinct entries of key that follow the version after, or its first
// entries if after is "". The result more is true if the history may continue.
func (c *client) listKey(ctx context.Context, key, after string, n int) (entries []store.Version, more bool, err error) {
	q := store.VersionQuery{Prefix: key, IDMarker: after, Max: n}
	if after != "" {
		q.KeyMarker = key
	}
	page, err := c.list(ctx, q)
	if err != nil {
		return nil, false, err
	}
	more = page.Truncated || len(page.Entries) >= n // a full page may wrongly claim to be the last
	for i := range page.Entries {
		if page.Entries[i].Key == key {
			entries = append(entries, page.Entries[i])
		} else if page.Entries[i].Key > key {
			more = false
		}
	}
	return distinct(entries), more, nil
}

// ErrUntrusted is wrapped by the error for a listing that is incomplete or in an unknown order.
var ErrUntrusted = errors.New("the version listing cannot be trusted")

func untrusted(key string, class store.Class, format string, args ...any) error {
	err := fmt.Errorf("%w: %s", ErrUntrusted, fmt.Sprintf(format, args...))
	return &store.Error{Op: "list versions", Key: key, Class: class, Err: err}
}

// History is the verified list of one key's versions and delete markers.
type History struct {
	Key string
	// Err is set if the history of this key is incomplete or its order is unknown. The other fields
	// are then meaningless. Its class is Changed if a concurrent write may be the cause.
	Err     error
	Len     int64         // the number of entries, including delete markers
	Markers int64         // the number of delete markers
	Bytes   int64         // the total size of the versions
	Latest  store.Version // the newest entry, if Len is not 0

	client *client
	head   []store.Version // the newest entries, newest first
	chunks []chunk         // the older entries, newest first
	lastID string          // the ID of the oldest entry other than the null version; "" if none
}

// chunk describes one page of a long history, so that it can be listed again.
type chunk struct {
	after   string   // the ID of the entry before the chunk
	repeats []string // the IDs of newer entries that the server repeats in the page
	len     int
	digest  [sha256.Size]byte
}

func digestOf(entries []store.Version) (digest [sha256.Size]byte) {
	h := sha256.New()
	for i := range entries {
		v := &entries[i]
		fmt.Fprintf(h, "%q %t %d %q %d\n", v.ID, v.Marker, v.Size, v.ETag, v.ModTime.UnixNano())
	}
	h.Sum(digest[:0])
	return digest
}

// count adds entries, which are older than all earlier ones, to the totals.
func (h *History) count(entries []store.Version) {
	for i := range entries {
		v := &entries[i]
		if h.Len == 0 {
			h.Latest = *v
		}
		h.Len++
		h.Bytes += v.Size
		if v.Marker {
			h.Markers++
		}
		if v.ID != store.NullVersion {
			h.lastID = v.ID
		}
	}
}

// Newest yields the entries from the newest to the oldest. An error ends the sequence.
func (h *History) Newest(ctx context.Context) iter.Seq2[store.Version, error] {
	return h.all(ctx, false)
}

// Oldest yields the entries from the oldest to the newest. An error ends the sequence.
func (h *History) Oldest(ctx context.Context) iter.Seq2[store.Version, error] {
	return h.all(ctx, true)
}

func (h *History) all(ctx context.Context, reverse bool) iter.Seq2[store.Version, error] {
	index := func(i, n int) int {
		if reverse {
			return n - 1 - i
		}
		return i
	}
	return func(yield func(store.Version, error) bool) {
		pages := len(h.chunks) + 1
		for p := range pages {
			entries, err := h.load(ctx, index(p, pages))
			if err != nil {
				yield(store.Version{}, err)
				return
			}
			for i := range entries {
				if !yield(entries[index(i, len(entries))], nil) {
					return
				}
			}
		}
	}
}

// load returns the entries of one page, where 0 is the head.
func (h *History) load(ctx context.Context, page int) ([]store.Version, error) {
	if h.Err != nil || page == 0 {
		return h.head, h.Err
	}
	c := &h.chunks[page-1]
	entries, _, err := h.client.listKey(ctx, h.Key, c.after, h.client.page)
	if err != nil {
		return nil, err
	}
	entries = slices.DeleteFunc(entries, func(v store.Version) bool { return slices.Contains(c.repeats, v.ID) })
	if entries, err = h.client.order(ctx, entries, c.after); err != nil {
		return nil, err
	}
	if len(entries) < c.len || digestOf(entries[:c.len]) != c.digest {
		return nil, untrusted(h.Key, store.Changed, "the versions before %q differ from the first listing", c.after)
	}
	return entries[:c.len], nil
}

// Read lists the history of one key. Its Len is 0 if the key has none. The error is that of a
// request; see History.Err for a listing that cannot be trusted.
func Read(ctx context.Context, source store.VersionSource, key string, opts Options) (*History, error) {
	return newClient(source, opts).read(ctx, key)
}

// read lists a key, and starts over if a concurrent write may have disturbed the listing.
func (c *client) read(ctx context.Context, key string) (*History, error) {
	for attempt := 1; ; attempt++ {
		h, err := c.readOnce(ctx, key)
		switch {
		case err == nil && h.Len == 0 && strings.HasSuffix(key, "/"):
			return h, c.addUnlistedFolder(ctx, h)
		case !errors.Is(err, ErrUntrusted):
			return h, err
		case attempt == maxReads || store.ClassOf(err) != store.Changed:
			return &History{Key: key, Err: err}, nil
		}
	}
}

// addUnlistedFolder gives an empty history a null version if its key exists as a folder marker. SeaweedFS
// keeps no versions of such markers, and lists none.
func (c *client) addUnlistedFolder(ctx context.Context, h *History) error {
	folder, err := c.statFolder(ctx, h.Key)
	if folder != nil {
		h.head = []store.Version{{Object: *folder, ID: store.NullVersion, Latest: true}}
		h.count(h.head)
	}
	return err
}

// HasFolder reports whether a store serves an empty folder marker with the given key.
func HasFolder(ctx context.Context, source store.VersionSource, key string, opts Options) (bool, error) {
	folder, err := newClient(source, opts).statFolder(ctx, key)
	return folder != nil, err
}

func (c *client) statFolder(ctx context.Context, key string) (*store.Object, error) {
	var o store.Object
	err := c.call(ctx, func(ctx context.Context) (err error) {
		o, err = c.source.Stat(ctx, key)
		return err
	})
	if store.ClassOf(err) == store.NotFound {
		return nil, nil
	}
	if err != nil || o.Size != 0 {
		return nil, err
	}
	return &o, nil
}

// keyReader holds the state between the pages of one key.
type keyReader struct {
	history  *History
	previous map[string]bool // the IDs of the previous chunk
	starts   map[string]bool // the IDs after which a page has started
	overlap  []store.Version // the entries that the next page must begin with
	hasNull  bool            // an earlier chunk has the null version
	oldest   store.Version   // the last entry so far
}

func (c *client) readOnce(ctx context.Context, key string) (*History, error) {
	r := keyReader{history: &History{Key: key, client: c}, starts: map[string]bool{}}
	for after := ""; ; after = r.oldest.ID {
		if r.starts[after] || len(r.starts) > maxChunks {
			return nil, untrusted(key, store.Permanent, "the history does not end")
		}
		r.starts[after] = true
		entries, more, err := c.listKey(ctx, key, after, c.page)
		if err == nil {
			err = r.add(ctx, entries, after, more)
		}
		if err != nil {
			return nil, err
		}
		if !more {
			return r.history, nil
		}
	}
}

// add appends a page to the history. If more pages follow, it leaves the last entries to the next.
func (r *keyReader) add(ctx context.Context, entries []store.Version, after string, more bool) error {
	h := r.history
	var repeats []string
	entries = slices.DeleteFunc(entries, func(v store.Version) bool {
		repeated := r.previous[v.ID] || r.hasNull && v.ID == store.NullVersion
		if repeated {
			repeats = append(repeats, v.ID)
		}
		return repeated
	})
	if len(repeats) > maxRepeats {
		return untrusted(h.Key, store.Permanent, "the page after %q repeats %d entries", after, len(repeats))
	}
	entries, err := h.client.order(ctx, entries, after)
	if err != nil {
		return err
	}
	if err := r.checkContinues(entries); err != nil {
		return err
	}
	if more {
		n := chunkLen(entries)
		if n == 0 {
			return untrusted(h.Key, store.Permanent, "the listing does not advance after %q", after)
		}
		entries, r.overlap = entries[:n], entries[n:]
	}
	if after == "" {
		h.head = entries
	} else if len(entries) > 0 {
		h.chunks = append(h.chunks, chunk{after: after, repeats: repeats, len: len(entries), digest: digestOf(entries)})
	}
	h.count(entries)
	if !more {
		return nil
	}
	r.previous = make(map[string]bool, len(entries))
	for i := range entries {
		r.previous[entries[i].ID] = true
	}
	r.hasNull = r.hasNull || r.previous[store.NullVersion]
	r.oldest = entries[len(entries)-1]
	return nil
}

// checkContinues returns an error unless a page begins where the previous one ended.
func (r *keyReader) checkContinues(entries []store.Version) error {
	key := r.history.Key
	for i := range r.overlap {
		if i >= len(entries) || entries[i].ID != r.overlap[i].ID {
			return untrusted(key, store.Changed, "version %q is missing from the page after %q", r.overlap[i].ID, r.oldest.ID)
		}
	}
	null := slices.IndexFunc(entries, isNull)
	followsVersion := r.oldest.ID != "" && !r.oldest.Marker
	if null >= 0 && followsVersion && isLater(&entries[null], &r.oldest) {
		return untrusted(key, store.Permanent, "the null version is listed after older versions")
	}
	return nil
}

// chunkLen returns the number of entries to keep from a page that is not the last. The last entry
// kept is the marker for the next page, so it is not the null version. If possible, at least one
// entry is left for the next page to repeat.
func chunkLen(entries []store.Version) int {
	for n := len(entries) - 1; n > 0; n-- {
		if !isNull(entries[n-1]) {
			return n
		}
	}
	if n := len(entries); n > 0 && !isNull(entries[n-1]) {
		return n
	}
	return 0
}
