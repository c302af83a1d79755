package listing

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A Sweep may always start freeListings listings, and one more for every keysPerListing keys that it
// has covered. Vendors charge about as much for a listing as for that many Stats.
const (
	freeListings   = 3
	keysPerListing = 16
)

// Sweep looks up ascending keys in pages of a listing, for as long as that takes far
// fewer requests than asking for each key. Unlike a Lookup, it sends no Stat and does not depend on the
// listing, so the caller can look up the remaining keys concurrently. A nil Sweep knows no key.
type Sweep struct {
	s        request.Store
	opts     store.ListOptions
	p        *Pager // nil before the first listing
	listings int
	covered  int
	failed   bool
}

// NewSweep returns a Sweep for keys, or nil if they are too few, or the store cannot list from any key.
func NewSweep(s request.Store, keys []string, how Method) *Sweep {
	if len(keys) < keysPerListing || !slices.IsSorted(keys) || how.limitedTo(s) == ByStat {
		return nil
	}
	end := keys[len(keys)-1] + "0" // "0" follows "/", so the keys below the last one are included.
	return &Sweep{s: s, opts: store.ListOptions{To: end, First: len(keys) + ShortPage, MayOmit: how == ByQuickListing}}
}

// Find returns the listing's entry for key, which is nil if there is none. If known is false, the caller
// has to look the key up. It returns an error only if the task must end.
func (w *Sweep) Find(ctx context.Context, key string) (o *store.Object, known bool, err error) {
	if w == nil || w.failed {
		return nil, false, nil
	}
	for started := false; !w.skipTo(key); started = true {
		if w.listings >= freeListings+w.covered/keysPerListing {
			return nil, false, nil
		}
		if !started { // The next page may be far from the key.
			w.Close()
			w.opts.From = store.JustBefore(key)
			w.p = NewPager(w.s, w.opts)
		}
		w.listings++
		if err := w.p.Fill(ctx); request.IsAborted(err) {
			return nil, false, err
		} else if err != nil && !errors.Is(err, io.EOF) {
			w.failed = true // Credentials may be restricted to the keys themselves.
			return nil, false, nil
		}
	}
	w.covered++
	if len(w.p.Page) > 0 && w.p.Page[0].Key == key {
		return new(w.p.Page[0]), true, nil
	}
	return nil, true, nil
}

// skipTo consumes the entries before key, and reports whether the current page shows if key exists.
func (w *Sweep) skipTo(key string) bool {
	if w.p == nil {
		return false
	}
	for len(w.p.Page) > 0 && w.p.Page[0].Key < key {
		w.p.Take()
	}
	return len(w.p.Page) > 0 || w.p.Ended
}

// MayHaveKeysBelow is Pager.MayHaveKeysBelow for the key that Find has just known.
func (w *Sweep) MayHaveKeysBelow(key string) bool { return w.p.MayHaveKeysBelow(key) }

// Close ends the current listing, if there is one.
func (w *Sweep) Close() {
	if w != nil && w.p != nil {
		w.p.Close()
	}
}
