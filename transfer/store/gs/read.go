package gs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// statObject describes an object. If generation is not empty, it fails unless the object has that
// generation.
func (s *Store) statObject(ctx context.Context, op, key, generation string) (store.Object, error) {
	o, err := s.stat(ctx, op, key)
	if err == nil && generation != "" && o.ETag != generation {
		return o, &store.Error{Op: op, Key: key, Class: store.Precondition, Err: fmt.Errorf("the object has changed and is now generation %s", o.ETag)}
	}
	return o, err
}

func (s *Store) stat(ctx context.Context, op, key string) (store.Object, error) {
	full, err := s.fullName(op, key, true)
	if err != nil {
		return store.Object{}, err
	}
	var doc struct {
		resource
		objectLocks
	}
	r := wire.Request{Op: op, Method: http.MethodGet, Key: key, Path: s.objectPath(full), Query: "fields=" + wire.EscapeQuery(objectFields)}
	h, err := s.readJSON(ctx, r, &doc)
	if err != nil {
		return store.Object{}, err
	}
	o, err := s.describe(key, &doc.resource)
	if err != nil {
		return store.Object{}, malformedError(&r, h, err)
	}
	o.Meta, o.Features = s.metadataOf(&doc.resource), doc.features()
	return o, nil
}

// Open implements store.Source.
func (s *Store) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	const op = "open"
	if opts.Offset < 0 {
		return nil, store.Object{}, wire.Permanent(op, key, fmt.Errorf("invalid offset %d", opts.Offset))
	}
	if opts.Length == 0 {
		return s.OpenNothing(ctx, key, opts)
	}
	full, err := s.fullName(op, key, true)
	if err != nil {
		return nil, store.Object{}, err
	}
	// Accept gzip, so that the server returns the stored bytes instead of decompressing them.
	header := http.Header{"Accept-Encoding": []string{"gzip"}}
	if opts.IfMatch != "" {
		header["X-Goog-If-Generation-Match"] = []string{opts.IfMatch}
	}
	ranged := wire.SetRange(header, opts)
	r := wire.Request{Op: op, Method: http.MethodGet, Key: key, Path: s.xmlPath(full), Header: header}
	resp, refused, err := s.Calls.Exchange(ctx, r)
	switch {
	case refused != nil && refused.Status == http.StatusRequestedRangeNotSatisfiable:
		return s.OpenNothing(ctx, key, opts)
	case refused != nil:
		return nil, store.Object{}, s.classify(op, key, refused)
	case err != nil:
		return nil, store.Object{}, wire.Wrap(ctx, op, key, err)
	}
	if err := wire.FillLength(ctx, key, opts, resp, s.Stat); err != nil {
		return nil, store.Object{}, err
	}
	o, length, err := s.opened(ctx, key, opts, ranged, resp)
	if err != nil {
		_ = resp.Body.Close() // err is the more useful error
		return nil, store.Object{}, err
	}
	return wire.NewReader(resp.Body, length, func(err error) error { return wire.Wrap(ctx, "read", key, err) }), o, nil
}

// opened validates a GET response, and returns the object's description and the number of bytes to
// read.
func (s *Store) opened(ctx context.Context, key string, opts store.OpenOptions, ranged bool, resp *http.Response) (store.Object, int64, error) {
	h := resp.Header
	bad := func(class store.Class, err error) (store.Object, int64, error) {
		return store.Object{}, 0, &store.Error{Op: "open", Key: key, Class: class, RequestID: requestID(h), Err: err}
	}
	generation := h.Get("X-Goog-Generation")
	if !isGeneration(generation) {
		return bad(store.Permanent, errors.New("the server did not report the object's generation"))
	}
	if opts.IfMatch != "" && generation != opts.IfMatch {
		return bad(store.Precondition, fmt.Errorf("the object has changed and is now generation %s", generation))
	}
	found, err := wire.Opened(opts, ranged, resp)
	if err != nil {
		return bad(wire.ClassOfResponse(err), err)
	}
	if stored, err := strconv.ParseInt(h.Get("X-Goog-Stored-Content-Length"), 10, 64); err == nil && stored != found.Size {
		return bad(store.Permanent, fmt.Errorf("the response has size %d, but the stored object has size %d: it was compressed or decompressed in transit", found.Size, stored))
	}
	// The checksums cover the whole object, even if only a range is read.
	o := store.Object{Key: key, Kind: wire.KindOf(s.Prefix+key, found.Size), Size: found.Size, ETag: generation, Sums: sumsOf(h)}
	o.ModTime = wire.Date(h.Get("Last-Modified"))
	o.Features = featureHeaders.Read(h)
	meta, sure := s.metadataIn(h)
	switch seen := opts.Describe; {
	case seen == nil || meta.Unknown == nil:
	case seen.Listed != nil && seen.Listed.NoCacheControl, seen.Meta != nil && seen.Meta.CacheControl == "":
		meta.Unknown = nil
	default:
		sure = false
	}
	if o.Meta = meta; sure {
		return o, found.Length, nil
	}
	known, err := s.stat(ctx, "open", key)
	switch {
	case err != nil:
		return store.Object{}, 0, err
	case known.ETag != generation:
		return bad(store.Precondition, errors.New("the object changed while it was being opened"))
	}
	o.Meta, o.Features = known.Meta, known.Features
	return o, found.Length, nil
}
