package wire

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/sorting"
)

// MaxEmptyPages is the number of consecutive empty pages after which a listing fails.
const MaxEmptyPages = 1000

// Listing holds the provider-specific settings and functions from which List builds a store.Lister.
type Listing struct {
	Prefix   string // the prefix of all keys; "" or ending in "/"
	PageSize int    // the maximum number of keys per page
	// Log receives the failed attempts that the listing retries internally. It may be nil.
	Log *slog.Logger
	// Skips is set if the server may start a listing at or before the requested key, or even at the
	// very beginning. The lister then drops the keys before its bound, and requests full-size pages
	// until it gets past them.
	Skips bool
	// Fetch gets one page with at most the given number of keys. It continues from token or, if
	// that is empty, starts after the given full key. The lister takes ownership of the page.
	Fetch func(ctx context.Context, token, after string, keys int) (*Page, error)
	// Object converts an entry to a store.Object, given its relative key. It must not retain e.
	Object func(key string, e *Entry) (store.Object, error)
	// Wrap classifies the listing's errors.
	Wrap func(ctx context.Context, err error) error
	// Order is the value of the location's list_order option.
	Order ListOrder
	// V1, if not nil, lets an ordered listing continue although its tokens do not work.
	V1 *V1Fallback
	// AvoidsToken, if not nil, reports whether an ordered listing that has read the given number of pages
	// should continue after the last key of the latest one, although the server's token would work too.
	AvoidsToken func(pages int, latest []store.Object) bool
	// Seeks is set if the keys of a page that starts after a key must not be relied on; see listseek.go.
	Seeks bool
	// TokenLife is how long a token may be used. A listing then seeks its last key. Zero means for ever.
	TokenLife time.Duration
	// Narrowed is set if Fetch returns only some of the keys beyond the requested range.
	Narrowed bool
}

// List starts a listing.
func (g *Listing) List(opts store.ListOptions) store.Lister {
	if g.Order == ListNone {
		return g.sorted(opts)
	}
	l := &lister{g: g, opts: opts, size: g.PageSize}
	if opts.Page > 0 {
		l.size = min(opts.Page, g.PageSize)
	}
	if after, ok := store.After(opts.From); ok {
		after = ValidPrefix(after)
		l.after = g.Prefix + after
		if l.floor, l.hasFloor = after, g.Skips; !g.Skips {
			l.last, l.hasLast = after, true
		}
		if g.Seeks {
			l.seek = seekStart
		}
	}
	if opts.First > 0 {
		l.next = min(opts.First, l.size)
	} else {
		l.next = l.size
	}
	return l
}

// sorted starts a listing that reads all pages in the server's order and sorts the keys locally.
func (g *Listing) sorted(opts store.ListOptions) store.Lister {
	l := &lister{g: g, size: g.PageSize, next: g.PageSize, anyOrder: true}
	all := sorting.Listing{Resumes: true, Read: l.readAll, Log: g.Log}
	return all.List(opts)
}

// readAll calls emit for every remaining object in the listing.
func (l *lister) readAll(ctx context.Context, emit func(store.Object) error) error {
	for {
		page, err := l.Next(ctx)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		for i := range page {
			if err := emit(page[i]); err != nil {
				l.stop()
				return err
			}
		}
	}
}

// ValidPrefix truncates key at its first invalid UTF-8 byte, which cannot be sent in a request. A
// listing from the result starts early, and the caller must drop the keys below its bound.
func ValidPrefix(key string) string {
	for i, r := range key {
		if r == utf8.RuneError && !strings.HasPrefix(key[i:], string(utf8.RuneError)) {
			return key[:i]
		}
	}
	return key
}

// lister reads pages in order, prefetching one page ahead of the caller.
type lister struct {
	g     *Listing
	opts  store.ListOptions
	size  int
	next  int    // the number of keys to request next
	pages int    // the number of pages read so far
	asked int    // the number of keys requested for the current page
	after string // the full key to start after if there is no token
	token string // the continuation token for the next page
	byKey bool   // tokens do not work, so each page starts after the last key

	seek    seekStep  // what to do before the next page
	askedAt time.Time // when the latest page was requested

	pageStart string // the first relative key of the most recent page

	last     string // the most recent key, relative to the prefix
	hasLast  bool
	floor    string // keys up to and including this relative key are dropped
	hasFloor bool
	skipped  bool           // the last page had no keys above floor
	rest     []store.Object // the remainder of a page that was larger than requested
	// anyOrder is set if keys may arrive in any order. seen then detects a listing that loops.
	anyOrder bool
	seen     cycleDetector
	ended    bool
	lastPage bool // the server has marked the most recent page as the last one
	closed   bool
	broken   error // set permanently once the listing has proved untrustworthy

	ahead *fetch // the fetch in progress, if any
}

// fetch is a page that is being fetched in a background goroutine.
type fetch struct {
	cancel context.CancelFunc
	done   chan struct{}
	page   *Page
	err    error
}

// Next implements store.Lister. After a transient error, the next call requests the same page
// again.
func (l *lister) Next(ctx context.Context) ([]store.Object, error) {
	for empty := 0; empty < MaxEmptyPages; {
		switch {
		case l.broken != nil:
			return nil, l.broken
		case l.closed, l.ended && len(l.rest) == 0:
			return nil, io.EOF
		case ctx.Err() != nil:
			return nil, l.g.Wrap(ctx, ctx.Err())
		case len(l.rest) > 0:
			return l.takePage(nil), nil
		}
		if err := l.seekFloor(ctx); err != nil {
			return nil, l.g.Wrap(ctx, err)
		}
		page, err := l.pageOrResume(ctx)
		if err != nil {
			return nil, l.g.Wrap(ctx, err)
		}
		objects, err := l.accept(page)
		if err != nil {
			l.broken = l.g.invalidError(err)
			return nil, l.broken
		}
		if l.prefetches() {
			l.start(ctx)
		}
		if len(page.Entries) == 0 {
			empty++
		}
		page.recycle()
		if len(objects) > 0 {
			return l.takePage(objects), nil
		}
	}
	l.stop()
	l.broken = &store.Error{Op: "list", Class: store.Permanent, Err: fmt.Errorf("the listing returned %d empty pages in a row", MaxEmptyPages)}
	return nil, l.broken
}

// prefetches reports whether the caller is likely to ask for the next page. One that sets Page usually
// needs only the first, and one that has the last possible key of its range may stop there.
func (l *lister) prefetches() bool {
	if l.ended || l.opts.Page > 0 {
		return false
	}
	if l.nextSeek() != seekNone {
		return false
	}
	return l.opts.To == "" || store.Next(l.last) < l.opts.To
}

// takePage returns at most one page of objects and saves the remainder. If objects is nil, it takes
// from the saved remainder.
func (l *lister) takePage(objects []store.Object) []store.Object {
	if objects == nil {
		objects, l.rest = l.rest, nil
	}
	if l.opts.Page > 0 && len(objects) > l.size {
		objects, l.rest = objects[:l.size:l.size], objects[l.size:]
	}
	return objects
}

// page waits for the next page, starting the fetch if necessary.
func (l *lister) page(ctx context.Context) (*Page, error) {
	if l.ahead == nil {
		l.start(ctx)
	}
	if err := l.awaitAhead(ctx); err != nil {
		return nil, err
	}
	f := l.ahead
	l.ahead = nil
	f.cancel()
	return f.page, f.err
}

// awaitAhead waits until the fetch in progress has finished, and stops it if ctx ends first.
func (l *lister) awaitAhead(ctx context.Context) error {
	select {
	case <-l.ahead.done:
		return nil
	case <-ctx.Done():
		l.stop()
		return ctx.Err()
	}
}

// start begins fetching the next page. The fetch outlives the call to Next that started it, so it
// ignores the cancellation of ctx, and ends only when it times out or the lister stops it.
func (l *lister) start(ctx context.Context) {
	own, cancel := context.WithCancel(context.WithoutCancel(ctx))
	f := &fetch{cancel: cancel, done: make(chan struct{})}
	l.ahead = f
	token, after, keys := l.token, l.after, l.next
	switch l.next = l.size; {
	case !l.hasFloor:
	case l.skipped:
		keys = l.g.PageSize
	default:
		keys = min(keys+1, l.g.PageSize) // the first key may be the bound itself
	}
	l.asked, l.askedAt = keys, time.Now()
	go func() {
		defer close(f.done)
		f.err = store.CatchPanic(func() (err error) {
			f.page, err = l.g.Fetch(own, token, after, keys)
			return err
		})
	}()
}

// pageBuffers holds the buffers that pages are read into. A parsed page keeps no references to its
// buffer.
var pageBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// ReadPage parses an S3-style listing response and closes its body.
func ReadPage(resp *http.Response) (*Page, error) {
	data := pageBuffers.Get().(*bytes.Buffer)
	defer pageBuffers.Put(data)
	data.Reset()
	if err := readInto(data, resp); err != nil {
		return nil, err
	}
	return ParseListing(data.Bytes())
}

// stop cancels the fetch in progress and waits for it to finish.
func (l *lister) stop() {
	if l.ahead != nil {
		l.ahead.cancel()
		<-l.ahead.done
		l.ahead = nil
	}
}

// Close implements store.Lister.
func (l *lister) Close() error {
	l.closed = true
	l.stop()
	return nil
}

// orderError indicates that a listing's keys are out of order.
type orderError struct{ key, after string }

func (e orderError) Error() string {
	return fmt.Sprintf("key %q after %q", Truncate(e.key, 200), Truncate(e.after, 200))
}

// invalidError returns the error for a listing that cannot be trusted.
func (g *Listing) invalidError(cause error) error {
	e := &store.Error{Op: "list", Class: store.Permanent, Hint: "this listing cannot be trusted", Err: fmt.Errorf("listing out of order: %w", cause)}
	if order := (orderError{}); g.Order == ListBytes && errors.As(cause, &order) && order.key != order.after {
		e.Err = fmt.Errorf("%w: %w", store.ErrListOrder, cause)
		e.Hint += "; if the server lists all keys but in a different order, set " + OptionListOrder + "=" + string(ListNone) +
			" in the URL to read the whole listing and sort it locally"
	}
	return e
}

// accept validates a page, returns its objects and advances to the next page.
func (l *lister) accept(page *Page) ([]store.Object, error) {
	if err := page.complete(); err != nil {
		return nil, err
	}
	l.dropStartKey(page)
	l.pageStart = l.keyAt(page, 0)
	objects, n := make([]store.Object, len(page.Entries)), 0
	for i := range page.Entries {
		key, err := l.keyOf(&page.Entries[i], page.Encoding == "url")
		if err != nil {
			return nil, err
		}
		o := &objects[n] // build the object in place, because it is large
		*o, err = l.g.Object(key, &page.Entries[i])
		if err != nil {
			return nil, err
		}
		if l.hasLast && o.Key <= l.last && !l.anyOrder {
			return nil, orderError{o.Key, l.last}
		}
		l.last, l.hasLast = o.Key, true
		if l.opts.To != "" && o.Key >= l.opts.To {
			l.ended = true
			// Include o, so that the caller can see which key ended the range.
			return objects[:n+1], l.noneInRange(page, i+1)
		}
		if l.hasFloor && o.Key <= l.floor {
			continue
		}
		n++
	}
	if l.hasFloor {
		l.skipped = n == 0
		l.hasFloor = l.skipped
	}
	return objects[:n], l.advance(page, objects[:n])
}

// dropStartKey removes the first entry of a page if it is the key that the page was to start after.
// SeaweedFS has been seen to repeat that key in a versioned bucket. No other key is affected by that.
func (l *lister) dropStartKey(page *Page) {
	if l.token != "" || !l.hasLast || len(page.Entries) == 0 {
		return
	}
	if key, err := l.keyOf(&page.Entries[0], page.Encoding == "url"); err == nil && key == l.last {
		page.Entries = slices.Delete(page.Entries, 0, 1)
	}
}

// noneInRange returns an error if any entry from the given index onward is inside the range,
// although an earlier key was past its end.
func (l *lister) noneInRange(page *Page, from int) error {
	for i := from; i < len(page.Entries); i++ {
		if key, err := l.keyOf(&page.Entries[i], page.Encoding == "url"); err == nil && key < l.opts.To {
			return orderError{key, l.last}
		}
	}
	return nil
}

// advance determines whether there is another page and records its token.
func (l *lister) advance(page *Page, objects []store.Object) error {
	l.lastPage = page.Truncated != "true"
	if l.lastPage {
		l.end(page)
		return nil
	}
	l.pages++
	if l.continuesByKey(objects) && len(page.Entries) > 0 {
		l.token, l.after = "", l.g.Prefix+l.last
		return nil
	}
	if page.Token == "" {
		return errors.New("the page is truncated but has no continuation token")
	}
	if page.Token == l.token {
		return errors.New("the server returned the same continuation token twice")
	}
	if l.anyOrder {
		if err := l.seen.pass(page); err != nil {
			return err
		}
	}
	if startedAfterKey := l.token == "" && l.after != ""; startedAfterKey && l.g.AvoidsToken != nil {
		l.seek = seekConfirm
	}
	l.token = page.Token
	return nil
}

// continuesByKey reports whether the next page starts after the last key instead of at the token.
func (l *lister) continuesByKey(latest []store.Object) bool {
	switch {
	case l.byKey:
		return true
	case l.anyOrder, l.g.AvoidsToken == nil:
		return false
	case l.token != "": // The server has already done the work that was to be avoided.
		return false
	}
	return l.g.AvoidsToken(l.pages, latest)
}

// end handles a page that is not marked as truncated. If the page is full or has a token, or if
// opts.Whole is set, it requests the keys after the last one to make sure, because a server that
// ends a listing early would cause keys to be missed. That check is impossible if the listing is
// unordered or the server may ignore the start key.
func (l *lister) end(page *Page) {
	suspect := l.opts.Whole || page.Token != "" || len(page.Entries) >= l.asked
	if !suspect || l.anyOrder || l.g.Skips || len(page.Entries) == 0 {
		l.ended = true
		return
	}
	l.token, l.after = "", l.g.Prefix+l.last
}

// ConfirmsEnd reports whether the next call of Next only waits for the request that end adds.
func (l *lister) ConfirmsEnd() bool { return l.lastPage && !l.ended && len(l.rest) == 0 }

// ReachedEnd reports whether the listing has ended because the store has no further keys, in its range or beyond.
func (l *lister) ReachedEnd() bool {
	return l.ended && !l.g.Narrowed && (l.opts.To == "" || l.last < l.opts.To)
}

// keyOf returns the key of an entry, relative to the prefix.
func (l *lister) keyOf(e *Entry, decode bool) (string, error) {
	key := e.Key
	if decode {
		plainKey, err := url.QueryUnescape(key) // spaces are encoded as "+"
		if err != nil {
			return "", fmt.Errorf("key %q: %w", Truncate(key, 200), err)
		}
		key = plainKey
	}
	rel, ok := strings.CutPrefix(key, l.g.Prefix)
	if !ok {
		return "", fmt.Errorf("key %q is outside the prefix %q", Truncate(key, 200), Truncate(l.g.Prefix, 200))
	}
	return rel, nil
}
