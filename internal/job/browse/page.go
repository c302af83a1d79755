package browse

import (
	"context"
	"encoding/hex"
	"errors"
	"maps"
	"net/url"
	"strings"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Limits on the work for one Page.
const (
	maxEntries = 100
	maxScanned = 20_000 // keys read from the store
	scanPage   = 200    // keys per request to a store that can start a listing at any key
)

// Page is a part of the entries directly below a location.
type Page struct {
	Entries []Entry
	Next    string // the key at which the next page starts; "" on the last page
}

// Entry is a bucket, a directory or an object.
type Entry struct {
	Name string // ends in a slash for a directory
	Size int64  // in bytes; set only for an object
}

// ReadPage returns the entries of a side, starting at the key from. The page is short if ctx ends
// after some entries were found. Entries that a job would skip or could not read are omitted.
func ReadPage(ctx context.Context, env *job.Env, side *job.Side, from string) (*Page, error) {
	if IsService(side.At) {
		return readBuckets(ctx, env, side, from)
	}
	if side.At.Scheme == "file" {
		options := url.Values{"empty_dirs": {"true"}} // An empty directory is a likely destination.
		maps.Copy(options, side.At.Options)
		side = new(*side)
		side.At.Options = options
	}
	page, err := readKeys(ctx, env, side, from)
	if errors.Is(err, store.ErrListOrder) && env.MaySort(side) {
		return readKeys(ctx, env, side.Sorted(), from)
	}
	return page, err
}

func readBuckets(ctx context.Context, env *job.Env, side *job.Side, from string) (*Page, error) {
	buckets, err := env.ListBuckets(ctx, side)
	page := &Page{}
	for _, b := range buckets {
		if len(page.Entries) == maxEntries {
			page.Next = b.Name
			break
		}
		if b.Name >= from {
			page.Entries = append(page.Entries, Entry{Name: b.Name})
		}
	}
	return page, side.WrapError(err)
}

func readKeys(ctx context.Context, env *job.Env, side *job.Side, from string) (*Page, error) {
	nonce, err := job.NewNonce()
	if err != nil {
		return nil, err
	}
	opened, err := env.OpenSide(ctx, side, hex.EncodeToString(nonce), 1)
	if err != nil {
		return nil, err
	}
	can, requests := opened.Store.Abilities(), env.Requests(opened.Reader())
	page := &Page{Next: from}
	err = page.scan(ctx, requests.Source(), can.CanSeek())
	if ctx.Err() != nil && len(page.Entries) > 0 {
		err = nil
	}
	return page, side.WrapError(errors.Join(err, opened.Store.Close()))
}

// scan adds entries from p.Next onward, and advances p.Next. If canSkip is set, it starts a new
// listing behind a large directory instead of reading through it.
func (p *Page) scan(ctx context.Context, source request.Store, canSkip bool) error {
	opts := store.ListOptions{From: p.Next}
	if canSkip {
		opts.Page = scanPage
	}
	pager := listing.NewPager(source, opts)
	defer func() { pager.Close() }()
	for range maxScanned {
		o, err := pager.Peek(ctx)
		switch {
		case err != nil:
			return err
		case o == nil:
			p.Next = ""
			return nil
		case o.Key < p.Next: // inside the directory that was added last
		case len(p.Entries) == maxEntries:
			return nil
		default:
			p.add(o)
		}
		inDirectory := store.Next(o.Key) < p.Next
		pager.Take()
		if canSkip && inDirectory && len(pager.Page) == 0 {
			pager.Close()
			opts.From = p.Next
			pager = listing.NewPager(source, opts)
		}
	}
	return nil
}

// add adds an object or its top directory, and moves p.Next behind it.
func (p *Page) add(o *store.Object) {
	p.Next = store.Next(o.Key)
	name, rest, nested := strings.Cut(o.Key, "/")
	switch {
	case o.Key == "" || o.Kind == store.KindSkipped && rest == "":
	case !nested:
		p.Entries = append(p.Entries, Entry{Name: name, Size: o.Size})
	default:
		p.Next = max(p.Next, store.Next(name+"/\U0010FFFF"))
		if len(p.Entries) == 0 || p.Entries[len(p.Entries)-1].Name != name+"/" {
			p.Entries = append(p.Entries, Entry{Name: name + "/"})
		}
	}
}
