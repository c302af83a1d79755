package s3

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// List implements store.Source.
func (s *Store) List(opts store.ListOptions) store.Lister {
	q := listQuery{store: s, prefix: s.prefix + s.narrowPrefix(opts), show: opts.Show, mayOmit: opts.MayOmit}
	after, _ := store.After(opts.From)
	listing := &wire.Listing{
		Log:    s.cfg.Diagnostics.Log,
		Prefix: s.prefix, PageSize: pageSize, Object: s.listed, Order: s.listOrder, Fetch: q.fetch,
		Wrap:     func(ctx context.Context, err error) error { return s.wrap(ctx, "list", "", err) },
		V1:       &wire.V1Fallback{TokenPrefix: v1TokenPrefix, Adopt: func() { s.reads.firstVersion.Store(true) }},
		Seeks:    !s.isPublicCloud() && !opts.MayOmit && s.prefix+after > q.prefix,
		Narrowed: q.prefix != s.prefix,
	}
	if opts.Prefix != "" && opts.Page == 0 {
		listing.Order = wire.ListNone // Sorting a few keys is cheap, and works on every server.
	}
	if s.isMinIO() {
		adaptToMinIO(listing, opts)
	}
	return listing.List(opts)
}

// narrowPrefix returns a prefix of all keys that a listing needs, or "". If that is where the listing
// begins, it need not start after a key.
func (s *Store) narrowPrefix(opts store.ListOptions) string {
	after, _ := store.After(opts.From)
	coversOneDirectory := strings.HasSuffix(after, "/") && opts.To != "" && opts.To <= store.EndOf(after)
	if opts.Prefix == "" && coversOneDirectory && s.listOrder != wire.ListNone {
		return wire.ValidPrefix(after)
	}
	return wire.ValidPrefix(opts.Prefix)
}

// listQuery holds the parameters that all pages of a listing share.
type listQuery struct {
	store   *Store
	prefix  string // includes the store's prefix
	show    store.Features
	mayOmit bool // see store.ListOptions.MayOmit
}

// fetch implements wire.Listing.Fetch.
func (q listQuery) fetch(ctx context.Context, token, after string, keys int) (*wire.Page, error) {
	page, err := q.fetchNarrow(ctx, token, after, keys)
	if store.IsDenied(err) && after != "" { // A policy may allow only the location's own prefix.
		page, err = q.store.listPage(ctx, q.store.prefix, token, after, keys, q.show)
	}
	if err == nil && q.show != 0 {
		q.store.describePage(ctx, page, q.show)
	}
	return page, err
}

// fetchNarrow fetches a page with requests for the listing's prefix, or for longer ones.
func (q listQuery) fetchNarrow(ctx context.Context, token, after string, keys int) (page *wire.Page, err error) {
	s := q.store
	isNarrowed := q.prefix != s.prefix
	if isNarrowed && after <= q.prefix {
		after, keys = "", max(keys, minPrefixKeys)
	}
	if token == "" && !q.mayOmit {
		page, err = s.listAfter(ctx, q.prefix, after, keys, q.show)
	} else {
		page, err = s.listPage(ctx, q.prefix, token, after, keys, q.show)
	}
	if isNarrowed && isInvalidName(err) {
		return &wire.Page{}, nil
	}
	return page, err
}

// v1TokenPrefix marks the continuation tokens of ListObjects (V1). It lets a listing in progress
// keep its API version after the store has switched to V1, because V2 tokens are not valid markers.
const v1TokenPrefix = "marker\x00"

// listPage fetches one page. The query parameters are sorted, as signing requires.
func (s *Store) listPage(ctx context.Context, prefix, token, after string, keys int, show store.Features) (*wire.Page, error) {
	if marker, ok := strings.CutPrefix(token, v1TokenPrefix); ok {
		return s.listV1(ctx, prefix, marker, keys)
	}
	if token == "" && s.reads.firstVersion.Load() {
		return s.listV1(ctx, prefix, after, keys)
	}
	query := "encoding-type=url&list-type=2&max-keys=" + strconv.Itoa(keys) + "&prefix=" + wire.EscapeQuery(prefix)
	switch {
	case token != "":
		query = "continuation-token=" + wire.EscapeQuery(token) + "&" + query
	case after != "":
		query += "&start-after=" + wire.EscapeQuery(after)
	}
	resp, err := s.listWithMetadata(ctx, request{op: "list", method: http.MethodGet, bucket: true, query: query}, show)
	if s.lacksListV2(err) && token == "" {
		page, again := s.listV1(ctx, prefix, after, keys)
		if again != nil {
			return nil, err
		}
		s.reads.firstVersion.Store(true)
		return page, nil
	}
	if err != nil {
		return nil, err
	}
	page, err := wire.ReadPage(resp)
	if err != nil {
		return nil, err
	}
	if !page.First || page.Token != "" || token != "" {
		return page, s.detectKeyEncoding(ctx, page)
	}
	s.reads.firstVersion.Store(true) // the server responded in V1 format and ignored start-after
	return s.listV1(ctx, prefix, after, keys)
}

// listV1 fetches a page with ListObjects, for servers without ListObjectsV2, such as Huawei's
// parallel file systems and old versions of Ceph. The page's Token holds the marker for the next
// page.
func (s *Store) listV1(ctx context.Context, prefix, marker string, keys int) (*wire.Page, error) {
	query := wire.ListV1Query(prefix, marker, keys)
	resp, err := s.do(ctx, request{op: "list", method: http.MethodGet, bucket: true, query: query})
	if err != nil {
		return nil, err
	}
	page, err := wire.ReadPage(resp)
	if err == nil {
		err = s.detectKeyEncoding(ctx, page)
	}
	if err != nil || page.Truncated != "true" {
		return page, err
	}
	next, err := wire.NextMarker(page, marker)
	page.Token = v1TokenPrefix + next
	return page, err
}

// lacksListV2 reports whether err could come from a server that does not support ListObjectsV2.
func (s *Store) lacksListV2(err error) bool {
	code := store.CodeOf(err)
	return !s.aws && (code == "NotImplemented" || code == "MethodNotAllowed" || code == "InvalidArgument")
}

// listed converts a listing entry to an Object.
func (s *Store) listed(key string, e *wire.Entry) (o store.Object, err error) {
	if o.Size, err = e.Bytes(); err != nil {
		return o, err
	}
	if o.Size == 0 {
		o.Kind = wire.KindOf(s.prefix+key, 0)
	}
	o.Key, o.ModTime, o.ETag, o.Class = key, e.Written(), wire.Unquote(e.ETag), s.classOf(e.Class)
	o.Sums = s.sumsOfETag(o.ETag)
	o.Sums.Provisional = o.Sums.MD5 != ""
	o.Archived, o.Listed = o.Class.Tier.Archived(), e.Listed
	return o, nil
}

// maxCheck is the number of bytes that Check reads to confirm that a response is a listing.
const maxCheck = 64 << 10

// validBucket matches the characters that new AWS bucket names may contain
// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/bucketnamingrules.html). Legacy buckets
// and other servers allow more, so it is used only for hints, never to reject a name.
var validBucket = lazyre.New(`^[a-z0-9.-]+$`)

// bucketNameHint adds a hint about naming rules to err if the bucket name contains unusual
// characters.
func (s *Store) bucketNameHint(err error) error {
	if e, ok := errors.AsType[*store.Error](err); ok && (wire.CauseOf(e) == wire.CauseBucket || e.Class == store.Permanent && e.Hint == "") && !validBucket.MatchString(s.bucket) {
		e.Hint = "check the bucket name: most stores allow only lowercase letters, digits, dots and hyphens"
	}
	return err
}

// Check implements store.Source. It lists one key under the prefix, which verifies the bucket,
// credentials, region and clock.
func (s *Store) Check(ctx context.Context) (time.Time, error) {
	query := "encoding-type=url&list-type=2&max-keys=1&prefix=" + wire.EscapeQuery(s.prefix)
	resp, err := s.do(ctx, request{op: "check", method: http.MethodGet, bucket: true, query: query})
	if s.lacksListV2(err) {
		resp, err = s.do(ctx, request{op: "check", method: http.MethodGet, bucket: true, query: strings.Replace(query, "&list-type=2", "", 1)})
	}
	if err != nil {
		return time.Time{}, s.bucketNameHint(wire.FirstContact(err))
	}
	head, err := io.ReadAll(io.LimitReader(resp.Body, maxCheck))
	wire.DrainAndClose(resp.Body)
	if err != nil {
		return time.Time{}, wire.FirstContact(s.wrap(ctx, "check", "", err))
	}
	if !strings.Contains(string(head), "<ListBucketResult") {
		return time.Time{}, &store.Error{Op: "check", Class: store.Misconfigured, Hint: "check the endpoint", Err: fmt.Errorf("the response is not an S3 listing")}
	}
	return wire.Date(resp.Header.Get("Date")), nil // zero if the server sent no Date header
}
