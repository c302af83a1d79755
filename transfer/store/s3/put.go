package s3

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Put implements store.Destination.
func (s *Store) Put(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	const op = "put"
	if err := s.chooseEncryption(ctx, &opts.Meta); err != nil {
		return store.Object{}, err
	}
	header := http.Header{}
	body, err := wire.BodyOfKind(key, body, opts)
	if err == nil {
		err = s.setMeta(header, &opts.Meta)
	}
	if err != nil {
		return store.Object{}, wire.Permanent(op, key, err)
	}
	query := stampRequest(header, s.stampOf(ctx, &opts))
	var resp *http.Response
	repeats := body.Bytes != nil || body.Size == 0
	err = s.onCondition(ctx, op, key, opts.Condition, repeats, func(c sentCondition) (err error) {
		c.set(header)
		resp, err = s.sendBody(ctx, request{op: op, method: http.MethodPut, key: key, query: query, header: header}, body)
		return err
	})
	if err != nil {
		return store.Object{}, blameClass(err, header)
	}
	if err := s.checkEncrypted(op, key, resp.Header); err != nil {
		return store.Object{}, err
	}
	s.noteEncryption(resp.Header)
	return store.Object{
		Key: key, Kind: wire.KindOf(s.prefix+key, body.Size), Size: body.Size,
		ETag: wire.Unquote(resp.Header.Get("Etag")), Sums: s.sumsOf(resp.Header),
	}, nil
}

// sendBody uploads body with its known checksums, and records from the response which checksums the
// endpoint supports or requires.
func (s *Store) sendBody(ctx context.Context, r request, body store.Body) (*http.Response, error) {
	first, asking := r, ctx
	bare := body.Size > 0 && body.Sums.MD5 == "" && body.Sums.CRC64NVME == ""
	if bare && !s.sums.announced.Load() {
		var done func(bool)
		var err error
		if asking, done, err = s.sums.bare.passLarge(ctx, &first); err != nil {
			return nil, s.wrap(ctx, r.op, r.key, err)
		}
		defer func() { done(true) }()
	}
	// the caller retries in parts, whose checksums are known in advance
	if bare && body.Bytes == nil && s.sums.announced.Load() {
		return nil, &store.Error{Op: r.op, Key: r.key, Class: store.Permanent, Code: "MissingContentMD5", Err: errors.New("the bucket requires a checksum with every upload")}
	}
	resp, err := s.sendKnown(asking, first, body)
	if !wantsSum(err) || s.sums.announced.Swap(true) && hasSum(r.header) {
		return resp, err
	}
	if body.Bytes == nil && body.Size > 0 {
		return resp, err // the caller retries in parts, whose checksums are known in advance
	}
	return s.sendKnown(ctx, r, body)
}

// addedHeaders is the approximate number of headers that checksums and signing add to a request.
const addedHeaders = 6

// sendSummed uploads body. If the endpoint rejects the CRC64NVME, it retries once without that
// checksum.
func (s *Store) sendSummed(ctx context.Context, r request, body store.Body) (*http.Response, error) {
	content, err := wire.NewPayload(ctx, body)
	if err != nil {
		return nil, s.wrap(ctx, r.op, r.key, err)
	}
	r.body = content
	given := r.header
	r.header = make(http.Header, len(given)+addedHeaders)
	maps.Copy(r.header, given)
	crc64 := &s.sums.crc64
	if r.part {
		if crc64.Load() == crc64None {
			s.sums.crc64Parts.CompareAndSwap(crc64Unknown, crc64None)
		}
		crc64 = &s.sums.crc64Parts
	}
	asking := ctx
	if body.Sums.CRC64NVME != "" && crc64.Load() == crc64Unknown {
		var done func(bool)
		switch {
		case !r.part:
			done, err = s.sums.first.pass(ctx)
		case !s.aws:
			asking, done, err = s.sums.parts.passLarge(ctx, &r)
		default:
			done = func(bool) {}
		}
		if err != nil {
			return nil, s.wrap(ctx, r.op, r.key, err)
		}
		defer func() { done(crc64.Load() != crc64Unknown) }()
	}
	probing := s.setSums(r.header, body, crc64)
	var again http.Header
	if probing {
		again = r.header.Clone()
	}
	resp, refused, err := s.exchange(asking, r)
	r.expectContinue = false
	switch {
	case refused == nil:
		if err == nil && probing {
			learnSums(resp.Header, crc64)
		}
		return resp, s.wrap(ctx, r.op, r.key, err)
	case !probing || !mayBeAboutSums(refused) || again.Get(headerMD5) != "" && refused.mentions("content-md5") && !refused.mentions("required"):
		return nil, s.classify(r.op, r.key, refused)
	case body.Bytes == nil && body.Size > 0:
		s.lacksSums(crc64, refused)
		s.sums.guessed.Store(true)
		fault := s.classify(r.op, r.key, refused)
		fault.Class = store.Transient // the body was consumed; the caller's retry omits the checksum
		return nil, fault
	case s.mayBeAboutCondition(again, refused):
		// the condition is the likelier cause, so drop it first
		return nil, s.classify(r.op, r.key, refused)
	}
	again.Del(headerCRC64)
	s.announce(again, body)
	r.header = again
	resp, err = s.do(ctx, r)
	if err == nil {
		s.lacksSums(crc64, refused)
	}
	return resp, err
}

// wantsSum reports whether err means that the server requires a content checksum. Buckets with
// Object Lock and a default retention period reject writes without one
// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/object-lock.html).
func wantsSum(err error) bool {
	e, ok := errors.AsType[*store.Error](err)
	if !ok || e.Class == store.Mismatch {
		return false
	}
	text := strings.ToLower(fmt.Sprint(e.Err))
	return strings.Contains(text, "content-md5") && strings.Contains(text, "required") || e.Code == "MissingContentMD5"
}

func hasSum(h http.Header) bool { return h.Get(headerMD5) != "" || h.Get(headerCRC64) != "" }
