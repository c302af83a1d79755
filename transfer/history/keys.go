package history

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

const (
	maxPageKeys  = 1000 // keys per page of a listing
	cacheEntries = 4000 // entries in each of the two generations of the cache
	maxCachedLen = 100  // entries in the longest history that is cached
)

// Keys is a view of a store in which each history is one object, even if its key is deleted. The
// object's size is that of all versions, and its ETag is a digest of the history. The engine can
// therefore scan, split and count histories as it does objects.
type Keys struct {
	store.Source
	// Show holds the properties that the listing of Stat is asked for; see store.VersionQuery.Show.
	Show      store.Features
	versioned store.VersionSource

	mu         sync.Mutex
	young, old map[string]*versions.History // recently listed histories, by digest
	youngLen   int64                        // the number of entries in young

	shared sharedListings
}

// NewKeys returns a view of s. Each task needs its own, so that a fast scan does not evict the
// histories that other tasks have listed.
func NewKeys(s store.VersionSource) *Keys {
	return &Keys{Source: s, versioned: s, young: map[string]*versions.History{}}
}

// Underlying returns the store, which is to blame if a listing of k is out of order.
func (k *Keys) Underlying() store.Source { return k.Source }

// Stat implements store.Source.
func (k *Keys) Stat(ctx context.Context, key string) (store.Object, error) {
	h, err := versions.Read(ctx, k.versioned, key, versions.Options{Show: k.Show})
	if err != nil {
		return store.Object{}, err
	}
	if h.Len == 0 && h.Err == nil {
		return store.Object{}, errNoVersions(key)
	}
	return k.object(ctx, h)
}

// ErrNoVersions is wrapped by the error for a key without any entry.
var ErrNoVersions = errors.New("the key has no versions")

func errNoVersions(key string) error {
	return &store.Error{Op: "list versions", Key: key, Class: store.NotFound, Err: ErrNoVersions}
}

// object caches h and returns its object, whose Err is set if the listing cannot be trusted.
func (k *Keys) object(ctx context.Context, h *versions.History) (store.Object, error) {
	o, err := ObjectOf(ctx, h)
	if errors.Is(err, versions.ErrUntrusted) {
		return store.Object{Key: h.Key, Kind: store.KindSkipped, Reason: "unknown history", Err: err}, nil
	}
	if err == nil {
		k.remember(o.ETag, h)
	}
	return o, err
}

// ObjectOf returns the object that represents h. Signed reports contain its ETag, so the digest must
// not change. It omits times, because some servers change the time of a version that stops being
// current.
func ObjectOf(ctx context.Context, h *versions.History) (store.Object, error) {
	sum := sha256.New()
	fmt.Fprintf(sum, "%x\n", h.Key)
	for v, err := range h.Newest(ctx) {
		if err != nil {
			return store.Object{}, err
		}
		fmt.Fprintf(sum, "%x %t %d %x\n", v.ID, v.Marker, v.Size, v.ETag)
	}
	digest := fmt.Sprintf("history:%x", sum.Sum(nil)[:16])
	return store.Object{Key: h.Key, Size: h.Bytes, ModTime: h.Latest.ModTime, ETag: digest, Deleted: h.Latest.Marker}, nil
}

func (k *Keys) remember(digest string, h *versions.History) {
	if h.Len > maxCachedLen {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.youngLen >= cacheEntries {
		k.young, k.old, k.youngLen = map[string]*versions.History{}, k.young, 0
	}
	k.young[digest] = h
	k.youngLen += h.Len
}

// cached returns the history that o represents, or nil if o is nil or no longer cached.
func (k *Keys) cached(o *store.Object) *versions.History {
	if o == nil {
		return nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return cmp.Or(k.young[o.ETag], k.old[o.ETag])
}

// List implements store.Source.
func (k *Keys) List(opts store.ListOptions) store.Lister {
	scanner := versions.NewScanner(k.versioned, versions.Options{
		From: opts.From, To: opts.To, First: opts.First, Whole: opts.Whole, Show: opts.Show,
	})
	return &keyLister{keys: k, scanner: scanner, max: cmp.Or(opts.Page, maxPageKeys)}
}

// keyLister lists Keys. After an error, the caller starts a new listing after the last page.
type keyLister struct {
	keys    *Keys
	scanner *versions.Scanner
	max     int
	err     error // ends the listing, once the keys before it have been returned
}

// Next implements store.Lister.
func (l *keyLister) Next(ctx context.Context) (page []store.Object, err error) {
	for l.err == nil && (len(page) == 0 || len(page) < l.max && l.scanner.Buffered()) {
		page, l.err = l.appendKey(ctx, page)
	}
	if len(page) > 0 {
		return page, nil
	}
	return nil, l.err
}

func (l *keyLister) appendKey(ctx context.Context, page []store.Object) ([]store.Object, error) {
	h, err := l.scanner.Next(ctx)
	if err != nil {
		return page, err
	}
	o, err := l.keys.object(ctx, h)
	if err != nil {
		return page, err
	}
	return append(page, o), nil
}

// Close implements store.Lister.
func (l *keyLister) Close() error {
	l.err = io.EOF
	l.scanner.Close()
	return nil
}
