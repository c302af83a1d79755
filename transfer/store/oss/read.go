package oss

import (
	"context"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Open implements store.Source. It requests standard HTTP range behavior, because by default OSS
// returns the whole object if a range extends past its end.
func (s *Store) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	header, ranged := wire.ReadHeader(opts)
	if ranged {
		header["X-Oss-Range-Behavior"] = []string{"standard"}
	}
	return s.OpenWith(ctx, key, opts, header, ranged)
}

// statObject describes an object, including whether it must be restored.
func (s *Store) statObject(ctx context.Context, op, key, etag string) (store.Object, error) {
	o, h, err := s.HeadWith(ctx, op, key, etag)
	if err == nil {
		o.Archived = isArchived(h, o.Meta.Class)
	}
	return o, err
}

// objectOf builds an Object from the response headers.
func (s *Store) objectOf(key string, h http.Header, size int64, _ bool) store.Object {
	kind := h.Get("X-Oss-Object-Type")
	o := wire.ObjectOf(s.Prefix, key, h, size)
	o.Sums, o.Meta, o.Features = s.sumsOf(h, kind), userMetadata().Get(h), featureHeaders.Read(h)
	o.Meta.Encryption = detailHeaders().EncryptionOf(h)
	if class := h.Get("X-Oss-Storage-Class"); class != "" {
		o.Meta.Class = classes().Named(wire.Truncate(class, 64))
	}
	if kind == typeSymlink && s.skipsLinks() {
		o.Kind, o.Reason = store.KindSkipped, reasonLink
	}
	return o
}

// reasonLink is the reason given for skipping a symbolic link.
const reasonLink = "symlink"

// skipsLinks reports whether symbolic links are skipped. At a destination they are never skipped,
// but are compared and replaced like ordinary objects.
func (s *Store) skipsLinks() bool { return s.role == store.RoleSource && !s.opts.follow }

// listQuery returns the query string for one page. The parameters are sorted, as signing requires.
func (s *Store) listQuery(token, after string, keys int) string {
	query := "encoding-type=url&list-type=2&max-keys=" + strconv.Itoa(keys) + "&prefix=" + wire.EscapeQuery(s.Prefix)
	if s.Prefix == "" {
		query = query[:len(query)-1] // an empty value is signed without "="
	}
	switch {
	case token != "":
		query = "continuation-token=" + wire.EscapeQuery(token) + "&" + query
	case after != "":
		query += "&start-after=" + wire.EscapeQuery(after)
	}
	return query
}

// listPage fetches one page. With links=follow, it also stats the target of each symbolic link.
func (s *Store) listPage(ctx context.Context, token, after string, keys int) (*wire.Page, error) {
	resp, err := s.Calls.Do(ctx, wire.Request{Op: "list", Method: http.MethodGet, Bucket: true, Query: s.listQuery(token, after, keys)})
	if err != nil {
		return nil, err
	}
	page, err := wire.ReadPage(resp)
	if err != nil {
		return nil, err
	}
	if page.Encoding == "url" {
		// the token is encoded like a key; the OSS SDKs decode it too
		page.Token = wire.Unescaped(page.Token)
	}
	if !s.opts.follow || s.role != store.RoleSource {
		return page, nil
	}
	for i := range page.Entries {
		if e := &page.Entries[i]; e.Type == typeSymlink {
			if e.Known, err = s.statLinkTarget(ctx, e, page.Encoding == "url"); err != nil {
				return nil, err
			}
		}
	}
	return page, nil
}

// statLinkTarget stats the target of a symbolic link. For a broken link, it returns a skipped entry
// that carries the error.
func (s *Store) statLinkTarget(ctx context.Context, e *wire.Entry, encoded bool) (*store.Object, error) {
	key := e.Key
	if encoded {
		key = wire.Unescaped(key)
	}
	if len(key) <= len(s.Prefix) || !strings.HasPrefix(key, s.Prefix) {
		return nil, nil // the lister will reject the whole page
	}
	o, err := s.Stat(ctx, key[len(s.Prefix):])
	switch class := store.ClassOf(err); {
	case err == nil:
		o.Meta = nil
		return &o, nil
	case class == store.NotFound, class == store.Permanent:
		return &store.Object{Kind: store.KindSkipped, Reason: "symlink to a missing object", ModTime: e.Written(), Err: err}, nil
	}
	return nil, err
}

// listed converts a listing entry to an Object.
func (s *Store) listed(key string, e *wire.Entry) (store.Object, error) {
	if e.Known != nil {
		o := *e.Known
		o.Key = key
		return o, nil
	}
	size, err := e.Bytes()
	if err != nil {
		return store.Object{}, err
	}
	etag := wire.Unquote(e.ETag)
	o := store.Object{
		Key: key, Kind: wire.KindOf(s.Prefix+key, size), Size: size, ModTime: e.Written(), ETag: etag, Sums: s.sumsOfETag(etag, e.Type),
	}
	if e.Class != "" {
		o.Class = classes().Named(wire.Truncate(e.Class, 64))
		o.Archived = o.Class.Tier.Archived()
	}
	if e.Type == typeSymlink && s.skipsLinks() {
		o.Kind, o.Reason = store.KindSkipped, reasonLink
	}
	return o, nil
}
