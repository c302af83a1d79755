package s3

import (
	"context"
	"errors"
	"net/http"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Delete implements store.Destination.
func (s *Store) Delete(ctx context.Context, key string) error {
	return ignoreMissingKey(s.sendDelete(ctx, request{key: key}))
}

// DeleteIf implements store.ConditionalDeleter
// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/conditional-deletes.html). Most other
// servers ignore the condition or reject it, so a HEAD request checks it just before the deletion.
func (s *Store) DeleteIf(ctx context.Context, key, etag string) error {
	return s.deleteIf(ctx, key, etag, s.MayIgnoreHeaders())
}

// DeleteChecked implements store.CheckedDeleter.
func (s *Store) DeleteChecked(ctx context.Context, key, etag string) error {
	return s.deleteIf(ctx, key, etag, false)
}

// deleteIf sends a deletion with a condition, and again without one if the server cannot evaluate
// it. If checkFirst is set, a HEAD request precedes both, and otherwise only the second.
func (s *Store) deleteIf(ctx context.Context, key, etag string, checkFirst bool) error {
	remove := func(header http.Header) error {
		if checkFirst || header == nil {
			err := s.checkETag(ctx, key, etag)
			if err != nil && store.ClassOf(err) != store.Auth { // The credentials may still allow the deletion.
				return wire.IgnoreNotFound(err)
			}
		}
		return ignoreMissingKey(s.sendDelete(ctx, request{key: key, header: header}))
	}
	err := remove(http.Header{"If-Match": {wire.Quote(etag)}})
	broken := store.ClassOf(err) == store.Precondition && !s.aws &&
		s.conditionHolds(ctx, "delete", key, store.Condition{ETag: etag}) == nil
	if broken || refusesConditions(err) {
		return remove(nil)
	}
	return err
}

// checkETag returns an error of class Precondition if key has another ETag.
func (s *Store) checkETag(ctx context.Context, key, etag string) error {
	now, err := s.head(ctx, "delete", key, "")
	if err == nil && now.ETag != "" && now.ETag != etag {
		return preconditionFailed("delete", key)
	}
	return err
}

// sendDelete sends r as a DeleteObject request.
func (s *Store) sendDelete(ctx context.Context, r request) error {
	r.op, r.method = "delete", http.MethodDelete
	resp, err := s.do(ctx, r)
	if err == nil {
		wire.DrainAndClose(resp.Body)
	}
	return err
}

// ignoreMissingKey returns err, or nil if it means that the bucket lacks the key.
func ignoreMissingKey(err error) error {
	if e, ok := errors.AsType[*store.Error](err); ok && e.Class == store.NotFound && e.Code != "NoSuchBucket" {
		return nil
	}
	return err
}
