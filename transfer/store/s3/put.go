package s3

import (
	"context"
	"errors"
	"maps"
	"net/http"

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
	r := request{op: op, method: http.MethodPut, key: key, query: query, header: header}
	resp, err := s.sendBody(ctx, r, body, opts.Condition)
	if err != nil {
		return store.Object{}, err
	}
	if err := s.checkEncrypted(op, key, resp.Header); err != nil {
		return store.Object{}, err
	}
	s.noteEncryption(resp.Header)
	if err := s.checkFolderKept(ctx, op, key); err != nil {
		return store.Object{}, err
	}
	return store.Object{
		Key: key, Kind: wire.KindOf(s.prefix+key, body.Size), Size: body.Size,
		ETag: wire.Unquote(resp.Header.Get("Etag")), Sums: s.sumsOf(resp.Header),
	}, nil
}

// sendBody uploads body with its known checksums, and records from the response which checksums the
// endpoint supports or requires.
func (s *Store) sendBody(ctx context.Context, r request, body store.Body, c store.Condition) (resp *http.Response, err error) {
	names := detailHeaders()
	w := write{writeID: writeID{r.op, r.key, r.query, wire.Field(r.header, names.Tags), wire.Field(r.header, names.Class)}}
	w.redirects = wire.Field(r.header, featureHeaders.Redirect) != ""
	crc64 := s.supportFor(&w, optCRC64)
	if s.sums.crc64.Load() == headerRejected {
		crc64.CompareAndSwap(headerUntested, headerRejected)
	}
	bare := body.Size > 0 && body.Sums.MD5 == "" && body.Sums.CRC64NVME == ""
	asking, done := ctx, func(bool) {}
	switch {
	case bare && !s.sums.announced.Load():
		asking, done, err = s.sums.bare.passLarge(ctx, &r)
	case body.Sums.CRC64NVME == "" || crc64.Load() != headerUntested:
	case r.op != opUploadPart:
		done, err = s.sums.first.pass(ctx)
	case !s.aws:
		asking, done, err = s.sums.parts.passLarge(ctx, &r)
	}
	if err != nil {
		return nil, s.wrap(ctx, r.op, r.key, err)
	}
	defer func() { done(bare || crc64.Load() != headerUntested) }()
	w.streamed = body.Bytes == nil && body.Size > 0
	if w.streamed && bare && s.sums.announced.Load() { // the caller retries in parts, whose checksums are known in advance
		return nil, &store.Error{Op: r.op, Key: r.key, Class: store.Permanent, Code: "MissingContentMD5", Err: errors.New("the bucket requires a checksum with every upload")}
	}
	if w.streamed && r.expectContinue {
		w.watched = &watchedReader{Reader: body.Reader}
		body.Reader = w.watched
	}
	err = s.onCondition(ctx, &w, c, func(c sentCondition) (err error) {
		c.set(r.header)
		resp, err = s.sendSummed(asking, &w, r, body)
		asking = ctx // The gate stays closed during a trial.
		if wantsSum(err) {
			s.sums.announced.Store(true)
			if !w.streamed {
				resp, err = s.sendSummed(asking, &w, r, body)
			}
		}
		return err
	})
	return resp, err
}

// addedHeaders is the approximate number of headers that checksums and signing add to a request.
const addedHeaders = 6

// sendSummed sends the current form of w.
func (s *Store) sendSummed(ctx context.Context, w *write, r request, body store.Body) (*http.Response, error) {
	content, err := wire.NewPayload(ctx, body)
	if err != nil {
		return nil, s.wrap(ctx, r.op, r.key, err)
	}
	given := r.header
	r.body, r.header = content, make(http.Header, len(given)+addedHeaders)
	maps.Copy(r.header, given)
	r.expectContinue = (r.expectContinue || w.trial.Suspects&optExpect != 0) && s.include(w, optExpect)
	s.setSums(w, r.header, body)
	resp, err := s.do(ctx, r)
	if err == nil && w.untested&optCRC64 != 0 && resp.Header.Get(headerCRC64) == "" { // the server has ignored it
		s.supportFor(w, optCRC64).CompareAndSwap(headerUntested, headerRejected)
	}
	return resp, err
}

// wantsSum reports whether err means that the server requires a content checksum. Buckets with
// Object Lock and a default retention period reject writes without one
// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/object-lock.html).
func wantsSum(err error) bool {
	return err != nil && store.ClassOf(err) != store.Mismatch &&
		(mentions(err, "content-md5") && mentions(err, "required") || store.CodeOf(err) == "MissingContentMD5")
}

func hasSum(h http.Header) bool { return h.Get(headerMD5) != "" || h.Get(headerCRC64) != "" }
