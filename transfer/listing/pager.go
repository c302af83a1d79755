package listing

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/transfer/keyspace"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Pager reads a listing in key order. After an error it resumes from the last key. It does not
// trust the store: keys must be strictly increasing, and keys outside the bounds are dropped.
type Pager struct {
	Source  request.Store
	Page    []store.Object // the keys that were read and not yet consumed
	Recent  []store.Object // the whole latest page
	MaxPage int            // the length of the largest page so far
	Ended   bool           // no key follows Page

	opts    store.ListOptions
	lister  store.Lister
	last    string // the last key read
	hasLast bool
	taken   string // the last key consumed
	beyond  string // the first key seen beyond the range; "" if the listing itself ended
	// exhausted is set if the store is known to have no keys after the last one read, even beyond the range.
	exhausted bool

	steps atomic.Int64 // see store.ListOptions.Steps
}

// NewPager returns a pager that must be closed. It sends no request yet.
func NewPager(s request.Store, opts store.ListOptions) *Pager {
	return &Pager{Source: s, opts: opts}
}

// Fill makes Page non-empty, or returns io.EOF.
func (p *Pager) Fill(ctx context.Context) error {
	for len(p.Page) == 0 {
		if p.Ended {
			return io.EOF
		}
		page, err := p.fetch(ctx)
		if err != nil {
			return err
		}
		if page, err = p.trim(page); err != nil {
			return err
		}
		p.Page = page
		if len(page) > 0 {
			p.Recent, p.MaxPage = page, max(p.MaxPage, len(page))
		}
	}
	return nil
}

// ReadAhead appends one more page to Page, unless the listing has ended.
func (p *Pager) ReadAhead(ctx context.Context) error {
	unread := p.Page
	p.Page = nil
	err := p.Fill(ctx)
	p.Page = slices.Concat(unread, p.Page)
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// fetch reads the next page, with retries.
func (p *Pager) fetch(ctx context.Context) (page []store.Object, err error) {
	err = p.Source.Client().RetryListing(ctx, p.advanced, func() (err error) {
		page, err = p.next(ctx)
		if errors.Is(err, io.EOF) {
			p.Ended = true
			return nil
		}
		return err
	})
	return page, p.attribute(err)
}

// advanced returns the lister's progress, or 0 if it does not report any.
func (p *Pager) advanced() int64 {
	if l, ok := p.lister.(store.Advancer); ok {
		return l.Advanced()
	}
	return 0
}

// next reads a page from the lister. After an error it closes the lister, unless that can resume by
// itself, and the following call opens a new one after the last key.
func (p *Pager) next(ctx context.Context) ([]store.Object, error) {
	isFirst := p.lister == nil
	if isFirst {
		opts := p.opts
		opts.Steps = &p.steps
		if p.hasLast {
			opts.From = store.Next(p.last)
		}
		p.lister = p.Source.Raw.List(opts)
	}
	if isFirst && !p.opts.MayOmit || !p.Source.Raw.Abilities().ListsByKeys {
		defer p.keepAlive()()
	}
	page, err := p.Source.NextPage(ctx, p.lister)
	if l, ok := p.lister.(endConfirmer); ok && errors.Is(err, io.EOF) {
		p.exhausted = l.ReachedEnd()
	}
	if err != nil {
		if r, ok := p.lister.(store.Resumer); !ok || !r.Resumes() || !store.Retryable(err) {
			p.Close()
		}
		return page, err
	}
	limit.ReportProgress(p.Source.Client().Lease(), 1)
	return page, nil
}

// keepAlive periodically reports progress to the lease until stop is called. A directory walk returns
// no page until it has read and sorted a whole directory, and a bucket's listing may have to read the
// keys before its start. Either may take longer than a task is allowed to stall.
// A file system must show that the walk moves, because its calls may hang for ever.
func (p *Pager) keepAlive() (stop func()) {
	lease, steps := p.Source.Client().Lease(), p.steps.Load()
	if _, ok := lease.(limit.MovedLease); !ok {
		return func() {}
	}
	ctx, quit := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for range tick.Every(ctx, limit.HeartbeatInterval) {
			if now := p.steps.Load(); now != steps || p.Source.IsServer() {
				steps = now
				limit.ReportProgress(lease, 1)
			}
		}
	})
	return func() {
		quit()
		running.Wait()
	}
}

// trim removes the entries outside the bounds and checks that the rest are in order.
func (p *Pager) trim(page []store.Object) ([]store.Object, error) {
	kept := 0
	for i := range page {
		o := &page[i]
		if p.opts.To != "" && o.Key >= p.opts.To {
			p.Ended, p.beyond = true, o.Key
			p.Close()
			break
		}
		if o.Key < p.opts.From {
			continue
		}
		if p.hasLast && o.Key <= p.last {
			p.Close()
			return nil, &store.Error{Op: "list", Key: o.Key, Class: store.Permanent,
				Err: fmt.Errorf("listing out of order: %q came after %q", o.Key, p.last)}
		}
		p.last, p.hasLast = o.Key, true
		if kept < i {
			page[kept] = *o
		}
		kept++
	}
	return page[:kept], nil
}

// Peek returns the next object without consuming it, or nil at the end.
func (p *Pager) Peek(ctx context.Context) (*store.Object, error) {
	switch err := p.Fill(ctx); {
	case errors.Is(err, io.EOF):
		return nil, nil
	case err != nil:
		return nil, err
	}
	return &p.Page[0], nil
}

// endConfirmer is a store.Lister that sends one more request after the server's last page.
type endConfirmer interface {
	// ConfirmsEnd reports whether only that request remains.
	ConfirmsEnd() bool
	// ReachedEnd reports whether the listing has ended because the store has no further keys at all.
	ReachedEnd() bool
}

// ConfirmsEnd reports whether all keys have been consumed according to the server, but the next Peek
// would still wait for a request that confirms it.
func (p *Pager) ConfirmsEnd() bool {
	if len(p.Page) > 0 {
		return false
	}
	l, ok := p.lister.(endConfirmer)
	return ok && l.ConfirmsEnd()
}

// Take consumes the object that Peek returned.
func (p *Pager) Take() {
	p.taken = p.Page[0].Key
	p.Page = p.Page[1:]
}

// MayHaveKeysBelow reports whether the store may have a key that begins with key+"/", judging by the
// current page. No key above key must have been consumed.
func (p *Pager) MayHaveKeysBelow(key string) bool {
	if len(p.Page) > 0 && !strings.HasPrefix(p.Page[0].Key, key) {
		return false
	}
	dir := key + "/"
	i, _ := slices.BinarySearchFunc(p.Page, dir, func(o store.Object, dir string) int { return strings.Compare(o.Key, dir) })
	if i < len(p.Page) {
		return strings.HasPrefix(p.Page[i].Key, dir)
	}
	switch {
	case !p.Ended:
		return true
	case p.opts.To == "", p.opts.To >= key+"0": // Such keys would be within the range, because "0" follows "/".
		return false
	case p.beyond != "":
		return strings.HasPrefix(p.beyond, key)
	}
	return !p.exhausted
}

// Close releases the store's lister.
func (p *Pager) Close() {
	if p.lister != nil {
		p.lister.Close()
		p.lister = nil
	}
}

// singleKeyLister lists a source that consists of a single object.
type singleKeyLister struct {
	s    store.Source
	key  string
	done bool
}

// Next stats the object.
func (l *singleKeyLister) Next(ctx context.Context) ([]store.Object, error) {
	if l.done {
		return nil, io.EOF
	}
	o, err := l.s.Stat(ctx, l.key)
	if store.IsDenied(err) {
		o, err = FindDenied(ctx, request.Plain(l.s).Source(), l.key, err, find)
	}
	switch {
	case store.ClassOf(err) == store.NotFound:
		l.done = true
		return nil, io.EOF
	case err != nil:
		return nil, err
	}
	l.done = true
	o.Key = l.key
	return []store.Object{o}, nil
}

// Close does nothing.
func (l *singleKeyLister) Close() error { return nil }

// singleKeySource restricts a store's listing to a single key.
type singleKeySource struct {
	store.Source
	key string
}

// List returns a lister for the single key.
func (s singleKeySource) List(store.ListOptions) store.Lister {
	return &singleKeyLister{s: s.Source, key: s.key}
}

// SingleKey returns a view of s whose listing has at most one key.
func SingleKey(s request.Store, key string) request.Store {
	s.Raw = singleKeySource{s.Raw, key}
	return s
}

func (p *Pager) setEnd(to string) {
	p.opts.To = to
	if l, ok := p.lister.(store.Divider); ok {
		l.SetEnd(to)
	}
	for i := range p.Page {
		if p.Page[i].Key >= to {
			p.beyond = p.Page[i].Key
			p.Page, p.Ended = p.Page[:i], true
			p.Close()
			return
		}
	}
}

// Divide is store.Divider.Divide. It returns nil if the store's listers do not implement that.
func (p *Pager) Divide(n int, least time.Duration) []string {
	if l, ok := p.lister.(store.Divider); ok {
		return l.Divide(n, least)
	}
	return nil
}

// KeysAbove returns a function that lists the first keys of a store above a position and below stop.
func KeysAbove(from request.Store, stop string) keyspace.ListFunc {
	return func(ctx context.Context, position string, n int) (keys []string, err error) {
		p := NewPager(from, store.ListOptions{From: store.Next(position), To: stop, Page: n, MayOmit: true})
		defer p.Close()
		switch err := p.Fill(ctx); {
		case errors.Is(err, io.EOF):
			return nil, nil
		case err != nil:
			return nil, err
		}
		for i := range p.Page {
			keys = append(keys, p.Page[i].Key)
		}
		return keys, nil
	}
}

// ShortPage is the size of the first page of a range that may be short. A full page would also
// transfer the keys of many other ranges. For a long range, a short page delivers the first keys
// sooner.
const ShortPage = 100
