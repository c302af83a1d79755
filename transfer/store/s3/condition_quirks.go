package s3

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// spelling is a way to express a write's condition.
type spelling uint8

// The spellings, in the order in which they are tried.
const (
	standard spelling = iota
	unquoted          // If-Match has the ETag without quotes, as Ceph 16.2 requires
	omitted           // a HEAD request checks the condition just before the write
)

// conditionUse identifies a kind of conditional write. Servers treat each one differently.
type conditionUse struct {
	op     string
	absent bool
}

// sentCondition is a condition in the form in which it is sent.
type sentCondition struct {
	store.Condition
	spelling spelling
	// overMarker is set if Condition replaces Absent, because of the key's delete marker or directory.
	overMarker bool
}

// set replaces the conditional headers in h.
func (c sentCondition) set(h http.Header) {
	delete(h, "If-None-Match")
	delete(h, "If-Match")
	switch {
	case c.spelling == standard:
		wire.SetCondition(h, c.Condition)
	case c.spelling == unquoted && c.ETag != "":
		h["If-Match"] = []string{c.ETag}
	}
}

// onCondition calls the function send to perform a write with the condition c. A failed condition
// is an error of class Precondition, however the server reports it.
//
// If the server rejects a condition that a fresh read shows to be true, the write is repeated in
// another form. The first spelling that works for a kind of write is used from then on, and its
// rejections are believed. A streamed body cannot be sent twice, so its next form is kept for the
// caller's next attempt.
func (s *Store) onCondition(ctx context.Context, w *write, c store.Condition, send func(sentCondition) error) error {
	op, key := w.op, w.key
	use, sent := conditionUse{op, c.Absent}, sentCondition{Condition: c}
	if c == (store.Condition{}) {
		return s.sendForms(ctx, w, c, func(store.Condition) error { return send(sent) })
	}
	learned, proven := s.conditions.forms.Load(use)
	sent.spelling, _ = learned.(spelling)
	next, resumed := s.conditions.next.take(key)
	if resumed && (next.overMarker && c.Absent || next.Condition == c) {
		sent = next
	}
	if sent.overMarker || sent.spelling == omitted {
		if err := s.conditionHolds(ctx, op, key, c); err != nil {
			return err
		}
	}
	for {
		asked := sent.Condition
		if sent.spelling == omitted {
			asked = store.Condition{}
		}
		err := s.sendForms(ctx, w, asked, func(c store.Condition) error {
			return send(sentCondition{Condition: c, spelling: sent.spelling})
		})
		if err == nil {
			if !proven && !sent.overMarker {
				s.learnSpelling(use, sent.spelling)
			}
			return nil
		}
		e, ok := errors.AsType[*store.Error](err)
		if ok && asked.ETag != "" && e.Code == "NoSuchKey" && s.targetMissing(ctx, op, key) {
			e.Class = store.Precondition
		}
		// A server may implement one of the two conditions, or both for only some kinds of writes.
		unimplemented := !proven && s.conditions.state.Load() == headerAccepted && refusesConditions(err) &&
			likelyHeader(err) == optCondition
		if !ok || e.Class != store.Precondition && !unimplemented || e.Status == 0 || asked == (store.Condition{}) || s.aws {
			return err
		}
		switch {
		case unimplemented:
			if err := s.conditionHolds(ctx, op, key, c); err != nil {
				return err
			}
			sent = sentCondition{Condition: c, spelling: omitted}
		case c.Absent:
			sent, ok = s.nextAbsentForm(ctx, op, key, sent, proven)
		case proven:
			return err
		default:
			sent.spelling++
			ok = s.conditionHolds(ctx, op, key, c) == nil
		}
		if !ok {
			return err
		}
		if w.streamed {
			s.conditions.next.put(key, sent)
			if !sent.overMarker {
				e.Class = store.Transient
			}
			return err
		}
	}
}

func (s *Store) learnSpelling(use conditionUse, works spelling) {
	s.conditions.forms.LoadOrStore(use, works)
	switch works {
	case unquoted:
		s.workAround("the server rejects a quoted ETag in If-Match, so it is sent without quotes")
	case omitted:
		s.workAround("the server rejects some write conditions that are true, so each key is checked just before its write")
	}
}

// targetMissing reports whether NoSuchKey in response to a write with If-Match refers to the key
// being written. S3 responds so if that object has been deleted. A copy gets the same error if its
// source is missing.
func (s *Store) targetMissing(ctx context.Context, op, key string) bool {
	return op != "copy" || s.isAbsent(ctx, op, key)
}

// isAbsent reports whether a HEAD request shows that key does not exist.
func (s *Store) isAbsent(ctx context.Context, op, key string) bool {
	_, err := s.head(ctx, op, key, "")
	return store.ClassOf(err) == store.NotFound
}

// nextAbsentForm returns the form in which to create key after the server has rejected the given
// one. It returns false if the rejection is to be believed.
//
// versitygw rejects If-None-Match if the key's latest version is a delete marker, although Amazon
// accepts it (https://docs.aws.amazon.com/AmazonS3/latest/userguide/conditional-writes.html). It
// compares If-Match with the ETag of the deleted version, which still rejects the write if another
// client has stored different content. The condition is dropped only if that ETag is unavailable or
// was rejected too, and the key did not exist an instant earlier.
//
// SeaweedFS rejects If-None-Match for a missing folder object if there are keys below it.
func (s *Store) nextAbsentForm(ctx context.Context, op, key string, rejected sentCondition, proven bool) (sentCondition, bool) {
	next := sentCondition{overMarker: true}
	if !s.isAbsent(ctx, op, key) {
		return next, false
	}
	if rejected.overMarker || strings.HasSuffix(s.prefix+key, "/") {
		return next, true
	}
	etag, marked, err := s.deletedVersion(ctx, key)
	switch class := store.ClassOf(err); {
	case class == store.Auth:
	case class.MayPass(), !marked && proven:
		return next, false
	case !marked:
		next = sentCondition{Condition: rejected.Condition, spelling: omitted}
	case etag != "":
		next.ETag = etag
		return next, true
	}
	return next, s.isAbsent(ctx, op, key)
}

// versionsPage is the number of versions and delete markers that deletedVersion examines.
const versionsPage = 100

// deletedVersion reports whether the latest version of key is a delete marker, and returns the ETag
// of the newest version behind it, or "" if there is none.
func (s *Store) deletedVersion(ctx context.Context, key string) (etag string, marked bool, err error) {
	full := s.prefix + key
	out, err := s.api.ListObjectVersions(ctx, &s3.ListObjectVersionsInput{
		Bucket: &s.bucket, Prefix: &full, MaxKeys: aws.Int32(versionsPage), EncodingType: types.EncodingTypeUrl,
	})
	if err != nil {
		return "", false, s.wrap(ctx, "list versions", key, err)
	}
	isKey := func(listed *string) bool {
		text := aws.ToString(listed)
		return wire.IsEchoOf(text, full) || wire.Unescaped(text) == full
	}
	for _, m := range out.DeleteMarkers {
		marked = marked || isKey(m.Key) && aws.ToBool(m.IsLatest)
	}
	for _, v := range out.Versions { // newest first
		if isKey(v.Key) {
			return wire.Unquote(aws.ToString(v.ETag)), marked, nil
		}
	}
	return "", marked, nil
}

// nextAttempts holds the form for the next attempt of a streamed write.
type nextAttempts[K comparable, V any] struct {
	used  atomic.Bool // keeps the map out of the path of ordinary writes
	byKey sync.Map
}

func (n *nextAttempts[K, V]) put(key K, form V) {
	n.byKey.Store(key, form)
	n.used.Store(true)
}

// take removes and returns the form for key.
func (n *nextAttempts[K, V]) take(key K) (form V, ok bool) {
	if !n.used.Load() {
		return form, false
	}
	value, _ := n.byKey.LoadAndDelete(key)
	form, ok = value.(V)
	return form, ok
}

// uploadConflict marks the error of a CompleteMultipartUpload that raced with another write. The
// SDK's documentation of CompleteMultipartUploadInput.IfMatch requires a new upload in that case,
// whereas a PUT may simply be repeated. Other errors are returned unchanged.
func uploadConflict(err error) error {
	e, ok := errors.AsType[*store.Error](err)
	if ok && (e.Code == "ConditionalRequestConflict" || e.Status == http.StatusConflict && e.Class == store.Transient) {
		e.Class, e.Err = store.Precondition, fmt.Errorf("%w: %w", store.ErrUploadConflict, e.Err)
	}
	return err
}
