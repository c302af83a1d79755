package listing

import (
	"context"
	"errors"
	"io"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

var errNotListed = errors.New("the listing does not contain the key")

// Stat stats an object. If the store denies that, Stat returns the object's listing entry instead,
// which has no metadata. A denial never counts as a missing object: the error has class NotFound only
// if a listing lacks the key.
func Stat(ctx context.Context, s request.Store, key string) (store.Object, error) {
	o, err := s.Stat(ctx, key)
	if store.IsDenied(err) {
		return FindDenied(ctx, s, key, err, find)
	}
	return o, err
}

// StatOnce is like Stat, but does not retry the stat.
func StatOnce(ctx context.Context, s request.Store, key string) (store.Object, error) {
	o, err := s.StatOnce(ctx, key)
	if store.IsDenied(err) {
		return FindDenied(ctx, s, key, err, find)
	}
	return o, err
}

// FindFunc returns the listing entry for a key, or nil if the listing lacks it.
type FindFunc func(ctx context.Context, s request.Store, key string) (*store.Object, error)

// FindDenied uses find to get the listing entry for a key whose Stat failed with the error denied. It
// returns that error if the store cannot list from a given key, or denies the listing too.
func FindDenied(ctx context.Context, s request.Store, key string, denied error, find FindFunc) (store.Object, error) {
	if a := s.Raw.Abilities(); !a.ListsByKeys || a.Order != store.OrderBytes {
		return store.Object{}, denied
	}
	o, err := find(ctx, s, key)
	switch {
	case store.IsDenied(err):
		return store.Object{}, denied
	case store.ClassOf(err) == store.NotFound: // this concerns the bucket, not the key
		return store.Object{}, denied
	case err != nil:
		return store.Object{}, err
	case o == nil:
		return store.Object{}, &store.Error{Op: "list", Key: key, Class: store.NotFound, Err: errNotListed}
	}
	return *o, nil
}

// PageAt returns the first page of PagerAt, which may be empty or omit keys. It does not retry.
func PageAt(ctx context.Context, s request.Store, key string, n int) ([]store.Object, error) {
	p := PagerAt(s, key, n)
	p.opts.MayOmit = true
	defer p.Close()
	page, err := p.next(ctx)
	if errors.Is(err, io.EOF) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return p.trim(page)
}

// PagerAt returns a pager whose listing starts at or just before key. Its pages have up to n keys.
func PagerAt(s request.Store, key string, n int) *Pager {
	return NewPager(s, store.ListOptions{From: store.JustBefore(key), Page: n})
}
