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
	listing := &wire.Listing{
		Log:    s.cfg.Diagnostics.Log,
		Prefix: s.prefix, PageSize: pageSize, Object: s.listed, Order: s.listOrder,
		Fetch: func(ctx context.Context, token, after string, keys int) (*wire.Page, error) {
			page, err := s.listPage(ctx, s.prefix+opts.Prefix, token, after, keys, opts.Show)
			if err == nil && opts.Show != 0 {
				s.describePage(ctx, page, opts.Show)
			}
			return page, err
		},
		Wrap: func(ctx context.Context, err error) error { return s.wrap(ctx, "list", "", err) },
		V1:   &wire.V1Fallback{TokenPrefix: v1TokenPrefix, Adopt: func() { s.reads.firstVersion.Store(true) }},
	}
	if opts.Prefix != "" {
		listing.Order = wire.ListNone // Sorting a few keys is cheap, and works on every server.
	}
	isShortRange := opts.To != "" && opts.First > 0
	listing.AvoidsToken = func(pages int, latest []store.Object) bool {
		return s.isMinIO() && avoidsMinIOToken(isShortRange, pages, latest)
	}
	return listing.List(opts)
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
