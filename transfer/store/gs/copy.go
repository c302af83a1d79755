package gs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// maxRewrites is the maximum number of requests for one copy. Each request copies at least 1 MiB,
// and an object has at most 5 TiB.
const maxRewrites = 5 << 20

// storeOf returns the Store that underlies src, or nil if src belongs to another provider.
func storeOf(src store.Source) *Store {
	switch s := src.(type) {
	case *Store:
		return s
	case *Parallel:
		return s.Store
	}
	return nil
}

// CanCopyFrom implements store.Copier. Both stores must use the same endpoint, billing project and
// credentials.
func (s *Store) CanCopyFrom(src store.Source) bool {
	other := storeOf(src)
	if other == nil || other.Client.Connection() != s.Client.Connection() {
		return false
	}
	mine, theirs := s.tokens.Load(), other.tokens.Load()
	return other.base == s.base && other.opts.project == s.opts.project && mine.given == theirs.given && mine.sends() == theirs.sends()
}

// CopyLimit implements store.Copier.
func (s *Store) CopyLimit() int64 { return math.MaxInt64 }

// rewriteResponse is the response to objects.rewrite
// (https://cloud.google.com/storage/docs/json_api/v1/objects/rewrite).
type rewriteResponse struct {
	Done     bool      `json:"done"`
	Token    string    `json:"rewriteToken"`
	Resource *resource `json:"resource"`
}

// Copy implements store.Copier. The copy keeps the source's metadata if opts.Meta equals from.Meta,
// or if from.Meta is nil and opts.Meta is empty. Otherwise opts.Meta replaces it.
func (s *Store) Copy(ctx context.Context, src store.Source, from store.Object, key string, opts store.PutOptions) (store.Object, error) {
	const op = "copy"
	other := storeOf(src)
	if other == nil {
		return store.Object{}, wire.Permanent(op, key, fmt.Errorf("cannot copy server-side from a different provider: %T", src))
	}
	full, err := s.fullName(op, key, false)
	if err != nil {
		return store.Object{}, err
	}
	source, err := other.fullName(op, from.Key, true)
	if err != nil {
		return store.Object{}, err
	}
	document, err := s.copyDocument(ctx, other, from, opts)
	if err != nil {
		return store.Object{}, err
	}
	query, err := s.writeQuery("destination", opts)
	if err == nil && from.ETag != "" {
		if !isGeneration(from.ETag) {
			err = fmt.Errorf("%q is not a valid object generation", wire.Truncate(from.ETag, 100))
		}
		query += "&sourceGeneration=" + from.ETag + "&ifSourceGenerationMatch=" + from.ETag
	}
	if err != nil {
		return store.Object{}, wire.Permanent(op, key, err)
	}
	r := wire.Request{
		Op: op, Method: http.MethodPost, Key: key, Path: other.objectPath(source) + "/rewriteTo" + s.objectPath(full)[len("/storage/v1"):],
		Query: "fields=" + wire.EscapeQuery("done,rewriteToken,resource("+listedFields+")") + query, Document: document, Slow: true,
	}
	o, err := s.rewrite(ctx, r)
	if store.ClassOf(err) == store.NotFound && from.ETag != "" {
		// The generation no longer exists. Stat the source to see whether it was replaced or
		// deleted.
		if now, statErr := other.stat(ctx, op, from.Key); statErr == nil && now.ETag != from.ETag {
			return o, &store.Error{Op: op, Key: key, Class: store.Precondition, Err: fmt.Errorf("the source object has changed and is now generation %s", now.ETag)}
		}
	}
	return o, err
}

// rewrite repeats the rewrite request until the copy is complete.
func (s *Store) rewrite(ctx context.Context, r wire.Request) (store.Object, error) {
	query, token := r.Query, ""
	for range maxRewrites {
		if token != "" {
			r.Query = query + "&rewriteToken=" + wire.EscapeQuery(token)
		}
		r.Header = http.Header{"Content-Type": []string{"application/json"}}
		var out rewriteResponse
		h, err := s.readJSON(ctx, r, &out)
		switch {
		case err != nil:
			return store.Object{}, err
		case !out.Done && out.Token == "":
			return store.Object{}, malformedError(&r, h, errors.New("the response contains neither a result nor a rewrite token"))
		case !out.Done:
			token = out.Token
			continue
		case out.Resource == nil:
			return store.Object{}, malformedError(&r, h, errors.New("the copy result is missing"))
		}
		o, err := s.describe(r.Key, out.Resource)
		if err != nil {
			return store.Object{}, malformedError(&r, h, err)
		}
		return o, nil
	}
	return store.Object{}, wire.Permanent(r.Op, r.Key, errors.New("the copy did not finish within the maximum number of requests"))
}

// copyDocument returns the body of a rewrite request. An empty body keeps the source's metadata and
// uses the bucket's default storage class. Any other body replaces all metadata.
func (s *Store) copyDocument(ctx context.Context, src *Store, from store.Object, opts store.PutOptions) ([]byte, error) {
	const op = "copy"
	meta := opts.Meta
	if !wire.ReplacesMeta(from.Meta, opts) {
		if opts.Meta.Class.Name == "" {
			return nil, nil
		}
		if from.Meta == nil {
			now, err := src.stat(ctx, op, from.Key)
			if err != nil {
				return nil, err
			}
			if from.ETag != "" && now.ETag != from.ETag {
				return nil, &store.Error{Op: op, Key: from.Key, Class: store.Precondition, Err: fmt.Errorf("the source object has changed and is now generation %s", now.ETag)}
			}
			from.Meta = now.Meta
		}
		meta = *from.Meta
		meta.Class = opts.Meta.Class
	}
	doc, err := s.resourceOf(&meta)
	if err != nil {
		return nil, wire.Permanent(op, from.Key, err)
	}
	text, err := json.Marshal(doc)
	if err != nil {
		return nil, wire.Permanent(op, from.Key, err)
	}
	return text, nil
}

// CopyPart implements store.Copier. It always fails, because Cloud Storage copies whole objects of
// any size but cannot copy ranges.
func (s *Store) CopyPart(_ context.Context, c store.PartCopy) (store.Part, error) {
	return store.Part{}, wire.Permanent("copy part", c.Key, errors.New("copying a range of an object is not supported by Cloud Storage"))
}
