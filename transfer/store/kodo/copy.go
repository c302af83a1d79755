package kodo

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// CanCopyFrom implements store.Copier. Both stores must use the same region and credentials.
func (s *Store) CanCopyFrom(src store.Source) bool {
	other, ok := src.(*Store)
	return ok && other.Client.Connection() == s.Client.Connection() &&
		other.place() == s.place() && s.place() != "" && *other.creds.Load() == *s.creds.Load()
}

// CopyLimit implements store.Copier. There is no size limit, because a copy in Kodo only adds a new
// name for the existing content.
func (s *Store) CopyLimit() int64 { return math.MaxInt64 }

// Copy implements store.Copier. The copy always has the source's metadata and storage class;
// requesting different ones is an error of class Permanent. A copy cannot be conditional on the
// source's version, so Copy stats the source before and the result afterwards.
func (s *Store) Copy(ctx context.Context, src store.Source, from store.Object, key string, opts store.PutOptions) (store.Object, error) {
	const op = "copy"
	other, err := wire.CopySource[*Store](src)
	if err != nil {
		return store.Object{}, wire.Permanent(op, key, err)
	}
	now, err := other.stat(ctx, op, from.Key)
	if err != nil {
		return store.Object{}, err
	}
	if from.ETag != "" && now.ETag != from.ETag {
		return store.Object{}, &store.Error{Op: op, Key: key, Class: store.Precondition, Err: errors.New("the source has changed")}
	}
	meta := opts.Meta
	if meta.Class == (store.StorageClass{}) {
		meta.Class = now.Meta.Class
	}
	// the caller wants the source's metadata
	unknown := from.Meta == nil && !wire.ReplacesMeta(nil, opts)
	// Fit removes the other headers, which only this kind of copy keeps.
	writable := &store.Metadata{ContentType: now.Meta.ContentType, User: now.Meta.User}
	if meta.Class != now.Meta.Class || !unknown && wire.ReplacesMeta(writable, opts) && wire.ReplacesMeta(now.Meta, opts) {
		return store.Object{}, wire.Permanent(op, key, errors.New("a server-side copy in Kodo cannot change the metadata or storage class"))
	}
	r, err := other.manage(op, "copy", from.Key, "")
	if err != nil {
		return store.Object{}, err
	}
	if err := checkKey(s.Prefix + key); err != nil {
		return store.Object{}, wire.Permanent(op, key, err)
	}
	r.Key, r.Slow = key, true
	r.Path += "/" + encoded(s.Bucket+":"+s.Prefix+key) + "/force/" + strconv.FormatBool(!opts.Condition.Absent)
	if _, _, err := s.api[ofObjects].ReadAll(ctx, r); err != nil {
		return store.Object{}, err
	}
	made, err := s.stat(ctx, op, key)
	if err == nil && made.ETag != now.ETag {
		err = &store.Error{Op: op, Key: key, Class: store.Mismatch, Err: errors.New("the source changed during the copy")}
	}
	return made, err
}

// CopyPart implements store.Copier. It always fails, because Kodo cannot copy ranges. Callers never
// need it, because CopyLimit is unlimited.
func (s *Store) CopyPart(_ context.Context, c store.PartCopy) (store.Part, error) {
	return store.Part{}, wire.Permanent("copy part", c.Key, fmt.Errorf("cannot copy a range of %q: Kodo copies only whole objects", wire.Truncate(c.From.Key, 200)))
}
