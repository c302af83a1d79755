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
	plain := request{key: key}
	evidence := s.evidenceFor(ctx, deleteIfMatch, key)
	if s.MayIgnoreHeaders() && evidence.isMissing() {
		_, err := s.checkAndDelete(ctx, plain, etag, checkFirst)
		return err
	}
	conditional := request{key: key, header: http.Header{"If-Match": {wire.Quote(etag)}}}
	deleted, err := s.checkAndDelete(ctx, conditional, etag, checkFirst)
	switch {
	case deleted:
		evidence.worked.Store(true)
	case refusesConditions(err):
		deleted, err = s.checkAndDelete(ctx, plain, etag, true)
		if deleted { // Only this shows that the condition was the problem.
			evidence.noteRejection(key)
		}
	case s.rejectedTrueCondition(ctx, err, key, etag):
		_, err = s.checkAndDelete(ctx, plain, etag, true)
	}
	return err
}

// checkAndDelete sends the deletion r, after a HEAD request for the ETag if check is set. It reports
// whether the server has accepted r. A missing key is not an error.
func (s *Store) checkAndDelete(ctx context.Context, r request, etag string, check bool) (deleted bool, err error) {
	var checkErr error
	if check {
		checkErr = s.checkETag(ctx, r.key, etag)
		if checkErr != nil && store.ClassOf(checkErr) != store.Auth { // The credentials may still allow the deletion.
			return false, wire.IgnoreNotFound(checkErr)
		}
	}
	err = s.sendDelete(ctx, r)
	if !store.IsDenied(err) || r.header.Get("If-Match") == "" {
		return err == nil, ignoreMissingKey(err)
	}
	// On Amazon, a condition needs s3:GetObject. A caller without it has found the ETag in a listing.
	if !check {
		checkErr = s.checkETag(ctx, r.key, etag)
	}
	if store.IsDenied(checkErr) {
		return false, s.Delete(ctx, r.key)
	}
	return false, err
}

// rejectedTrueCondition reports whether err is a failed condition although key has the given ETag.
// Amazon's response is always believed.
func (s *Store) rejectedTrueCondition(ctx context.Context, err error, key, etag string) bool {
	if store.ClassOf(err) != store.Precondition || s.aws {
		return false
	}
	return s.conditionHolds(ctx, "delete", key, store.Condition{ETag: etag}) == nil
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
	if err != nil || resp.Body == http.NoBody {
		return err
	}
	_, err = wire.ReadDocument(resp) // A body that is cut off may have lost its error.
	return s.wrap(ctx, r.op, r.key, err)
}

// ignoreMissingKey returns err, or nil if it means that the bucket lacks the key.
func ignoreMissingKey(err error) error {
	if e, ok := errors.AsType[*store.Error](err); ok && e.Class == store.NotFound && e.Code != "NoSuchBucket" {
		return nil
	}
	return err
}
