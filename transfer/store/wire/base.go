package wire

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"path"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Base holds the state that HTTP stores have in common, and implements the methods that are the
// same for most vendors. A provider embeds it, fills it in when the store is opened, and overrides
// the methods in which its vendor differs.
type Base struct {
	Bucket string
	Prefix string // the prefix of all keys; "" or ending in "/"
	Path   string // the location's path, unmodified
	Client *Client
	Calls  Caller
	Pages  Listing // configures listings; List fills in the prefix
	// Parts holds the limits for multipart uploads.
	Parts PartLimits
	// Describe builds an Object from response headers. part is true if the response contains only a
	// range.
	Describe func(key string, h http.Header, size int64, part bool) store.Object
	// Look stats an object, and requires it to have the given ETag unless that is empty. op is the
	// operation name for errors. If Look is nil, Head is used.
	Look func(ctx context.Context, op, key, etag string) (store.Object, error)
	// Unopened, if not nil, handles an error response to a GET, for example to determine a more
	// precise cause.
	Unopened func(ctx context.Context, key string, opts store.OpenOptions, refused *ResponseError) (io.ReadCloser, store.Object, error)
}

// PartLimits holds the minimum and maximum part size in bytes, and the maximum number of parts. The
// last part may be smaller than the minimum.
type PartLimits struct {
	Smallest, Largest int64
	Most              int
}

// NewBase returns the Base for a new store, with its own HTTP client.
func NewBase(cfg store.Config) (Base, error) {
	client, err := ConnectTo(cfg)
	if err != nil {
		return Base{}, err
	}
	return Base{Bucket: cfg.Location.Bucket, Path: cfg.Location.Path, Prefix: Folder(cfg.Location.Path), Client: client}, nil
}

// Close closes idle connections.
func (b *Base) Close() error {
	b.Client.Transport.CloseIdleConnections()
	return nil
}

// Stat implements store.Source.
func (b *Base) Stat(ctx context.Context, key string) (store.Object, error) {
	return b.stat(ctx, "stat", key, "")
}

func (b *Base) stat(ctx context.Context, op, key, etag string) (store.Object, error) {
	if b.Look != nil {
		return b.Look(ctx, op, key, etag)
	}
	return b.Head(ctx, op, key, etag)
}

// Head describes an object with a HEAD request. If etag is not empty, it is sent as If-Match.
func (b *Base) Head(ctx context.Context, op, key, etag string) (store.Object, error) {
	o, _, err := b.HeadWith(ctx, op, key, etag)
	return o, err
}

// HeadWith is like Head, but also returns the response headers.
func (b *Base) HeadWith(ctx context.Context, op, key, etag string) (store.Object, http.Header, error) {
	resp, err := b.Calls.Do(ctx, Request{Op: op, Method: http.MethodHead, Key: key, Header: MatchHeader(etag)})
	if err != nil {
		return store.Object{}, nil, err
	}
	if err := b.fillHeadLength(ctx, op, key, resp); err != nil {
		DrainAndClose(resp.Body)
		return store.Object{}, nil, err
	}
	o, err := b.ObjectFromHead(op, key, resp)
	return o, resp.Header, err
}

// ObjectFromHead validates a HEAD response, closes it and returns the object that it describes.
func (b *Base) ObjectFromHead(op, key string, resp *http.Response) (store.Object, error) {
	DrainAndClose(resp.Body)
	if err := CheckHead(op, key, resp); err != nil {
		return store.Object{}, err
	}
	return b.Describe(key, resp.Header, resp.ContentLength, false), nil
}

// Single implements store.SingleObjectSource. A path without a trailing "/" may name a single
// object.
func (b *Base) Single(ctx context.Context) (key string, ok bool, err error) {
	return Single(b.Path, &b.Prefix, func(key string) error {
		_, err := b.Stat(ctx, key)
		return err
	})
}

// AssumeSingle implements store.SingleAssumer.
func (b *Base) AssumeSingle() (key string) {
	b.Prefix, key = path.Split(b.Path)
	return key
}

// List implements store.Source.
func (b *Base) List(opts store.ListOptions) store.Lister {
	pages := b.Pages
	pages.Prefix, pages.Log = b.Prefix, b.Client.Diagnostics.Log
	if pages.Object == nil {
		pages.Object = b.cachedObject
	}
	if pages.Wrap == nil {
		pages.Wrap = func(ctx context.Context, err error) error { return Wrap(ctx, "list", "", err) }
	}
	return pages.List(opts)
}

// cachedObject returns the object that the provider built for an entry when it parsed the page.
func (b *Base) cachedObject(key string, e *Entry) (store.Object, error) {
	o := *e.Known
	o.Key, o.Kind = key, KindOf(b.Prefix+key, o.Size)
	return o, nil
}

// Probe requests one page of a listing, which verifies the bucket, credentials, region and clock.
// read must validate and close the response. Probe returns the server's time, or the zero time if
// the response has no Date header.
func (b *Base) Probe(ctx context.Context, query string, read func(*http.Response) error) (time.Time, error) {
	resp, err := b.Calls.Do(ctx, Request{Op: "check", Method: http.MethodGet, Bucket: true, Query: query})
	if err != nil {
		return time.Time{}, FirstContact(err)
	}
	clock := Date(resp.Header.Get("Date"))
	if err := read(resp); err != nil {
		return time.Time{}, &store.Error{Op: "check", Class: store.Misconfigured, Hint: "check the endpoint", Err: err}
	}
	return clock, nil
}

// CheckPage validates an S3-style listing response. It is meant to be passed to Probe.
func CheckPage(resp *http.Response) error {
	_, err := ReadPage(resp)
	return err
}

// Open implements store.Source.
func (b *Base) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	header, ranged := ReadHeader(opts)
	return b.OpenWith(ctx, key, opts, header, ranged)
}

// OpenWith is like Open, but sends the given headers. ranged must be true if they request a range.
func (b *Base) OpenWith(ctx context.Context, key string, opts store.OpenOptions, header http.Header, ranged bool) (io.ReadCloser, store.Object, error) {
	const op = "open"
	if opts.Offset < 0 {
		return nil, store.Object{}, Permanent(op, key, fmt.Errorf("invalid offset %d", opts.Offset))
	}
	if opts.Length == 0 {
		return b.OpenNothing(ctx, key, opts)
	}
	resp, refused, err := b.Calls.Exchange(ctx, Request{Op: op, Method: http.MethodGet, Key: key, Header: header})
	switch {
	case refused != nil && b.Unopened != nil:
		return b.Unopened(ctx, key, opts, refused)
	case refused != nil && refused.Status == http.StatusRequestedRangeNotSatisfiable:
		return b.OpenNothing(ctx, key, opts)
	case refused != nil:
		return nil, store.Object{}, b.Calls.Fault(op, key, refused)
	case err != nil:
		return nil, store.Object{}, Wrap(ctx, op, key, err)
	case resp.StatusCode == http.StatusPartialContent && resp.ContentLength == 0:
		// For an empty range, Azurite responds with an empty 206 instead of 416.
		DrainAndClose(resp.Body)
		return b.OpenNothing(ctx, key, opts)
	}
	if err := FillLength(ctx, key, opts, resp, b.Stat); err != nil {
		return nil, store.Object{}, err
	}
	body, found, err := OpenBody(ctx, key, opts, ranged, resp, b.Calls.RequestID(resp.Header))
	if err != nil {
		return nil, store.Object{}, err
	}
	return body, b.Describe(key, resp.Header, found.Size, found.Part), nil
}

// OpenNothing opens an empty range, which has length 0 or starts at the end of the object. It stats
// the object, because GET rejects such ranges.
func (b *Base) OpenNothing(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	o, err := b.stat(ctx, "open", key, opts.IfMatch)
	return OpenNothing(key, opts, o, err)
}

// Delete implements store.Destination.
func (b *Base) Delete(ctx context.Context, key string) error {
	return b.Calls.Remove(ctx, Request{Op: "delete", Method: http.MethodDelete, Key: key})
}

// PartLimits implements store.MultipartUploader.
func (b *Base) PartLimits() (smallest, largest int64, limit int) {
	return b.Parts.Smallest, b.Parts.Largest, b.Parts.Most
}

// SendPart uploads a part with the S3-style protocol. sums extracts the part's checksums from the
// response headers.
func (b *Base) SendPart(ctx context.Context, key, id string, n int, body store.Body, sums func(http.Header) store.Checksums) (store.Part, error) {
	r := Request{Op: "upload part", Method: http.MethodPut, Key: key, Header: make(http.Header, 8), Query: PartQuery(n, id)}
	resp, err := b.Calls.SendWithMD5(ctx, r, body)
	if err != nil {
		return store.Part{}, err
	}
	return PartOf(r.Op, key, n, body.Size, resp.Header.Get("Etag"), sums(resp.Header))
}

// PartsInXML lists an upload's parts with the S3-style protocol. sums derives a part's checksums
// from its ETag.
func (b *Base) PartsInXML(ctx context.Context, key, id string, pageSize int, sums func(etag string) store.Checksums) ([]store.Part, error) {
	return ListParts(key, b.Parts.Most, func(last int) (*PartsPage, error) {
		var doc XMLParts
		r := Request{Op: "list parts", Method: http.MethodGet, Key: key, Query: PartsQuery(pageSize, last, id)}
		if _, err := b.Calls.Read(ctx, r, &doc); err != nil {
			return nil, err
		}
		return doc.Page(sums), nil
	})
}

// PutDialect holds the vendor-specific steps of writing an object with a single PUT.
type PutDialect struct {
	Meta      func(http.Header, *store.Metadata) error
	Condition func(http.Header, store.Condition)
	Send      func(context.Context, Request, store.Body) (*http.Response, error)
	Sums      func(response http.Header) store.Checksums
}

// PutWith implements Put for a store.Destination, using the steps in d.
func (b *Base) PutWith(ctx context.Context, key string, body store.Body, opts store.PutOptions, d PutDialect) (store.Object, error) {
	const op = "put"
	header := make(http.Header, 16)
	body, err := BodyOfKind(key, body, opts)
	if err == nil {
		err = d.Meta(header, &opts.Meta)
	}
	if err != nil {
		return store.Object{}, Permanent(op, key, err)
	}
	d.Condition(header, opts.Condition)
	resp, err := d.Send(ctx, Request{Op: op, Method: http.MethodPut, Key: key, Header: header}, body)
	if err != nil {
		return store.Object{}, err
	}
	return store.Object{
		Key: key, Kind: KindOf(b.Prefix+key, body.Size), Size: body.Size, ETag: Unquote(resp.Header.Get("Etag")), Sums: d.Sums(resp.Header),
	}, nil
}

// SetCondition makes a write conditional with the standard headers If-None-Match and If-Match.
func SetCondition(h http.Header, c store.Condition) {
	if c.Absent {
		h["If-None-Match"] = []string{"*"}
	}
	if c.ETag != "" {
		h["If-Match"] = []string{Quote(c.ETag)}
	}
}
