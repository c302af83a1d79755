package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// request describes one request before it is signed.
type request struct {
	op             string // the operation name for errors
	method         string
	key            string        // relative to the prefix
	bucket         bool          // the request addresses the bucket instead of a key
	accept         string        // the value of Accept-Encoding; "" accepts no compression
	ifMatch        string        // the ETag that a read requires; "" for any
	expectContinue bool          // send Expect: 100-continue
	query          string        // already URL-encoded
	header         http.Header   // may be nil
	body           *wire.Payload // nil for none

	document  []byte   // a body that is used instead of body, and leaves the response to the caller
	url       *url.URL // replaces key, bucket and query if not nil; the host is ignored
	hosted    bool     // url is already that of a virtual-hosted route
	anonymous bool     // send no credentials
	slow      bool     // use the long timeout, for a server-side copy or assembly
}

// do sends a request. It returns either a classified error or a response with a status below 300,
// whose body the caller must close.
func (s *Store) do(ctx context.Context, r request) (*http.Response, error) {
	resp, refused, err := s.exchange(ctx, r)
	if refused != nil {
		return nil, s.classify(r.op, r.key, refused)
	}
	return resp, s.wrap(ctx, r.op, r.key, err)
}

// exchange sends a request, and follows it to the bucket's region and through redirects. It returns
// exactly one of the following: a successful response, an error response, or an error that may be
// unclassified.
func (s *Store) exchange(ctx context.Context, r request) (*http.Response, *responseError, error) {
	if r.getsDocument() {
		ctx = wire.ForDocument(ctx)
	}
	firstURL := r.url
	for redirects := 1; ; redirects++ {
		if err := ctx.Err(); err != nil {
			return nil, nil, err
		}
		via := s.route.Load()
		req, err := s.newRequest(ctx, r, via)
		if err != nil {
			return nil, nil, err
		}
		resp, failure, err := s.client.Exchange(ctx, req, r.body, s.client.Limit(r.slow))
		if err != nil {
			return nil, nil, err
		}
		if failure == nil {
			if !s.routeChecked.Load() {
				s.routeChecked.Store(true)
			}
			s.noteServer(resp.Header)
			return resp, nil, nil
		}
		refused := parseResponseError(failure)
		if refused.status == http.StatusNotFound { // Other errors may come from a proxy.
			s.noteServer(refused.header)
		}
		var target *url.URL
		if rejectsPathStyle(refused.code) {
			target, err = req.URL, s.learnAddressing(ctx, r, via, refused)
		} else {
			target, err = s.redirect(ctx, req, via, refused)
		}
		switch {
		case err != nil:
			return nil, nil, err
		case target == nil:
			return nil, refused, nil
		case redirects > wire.MaxRedirects:
			return nil, nil, wire.RedirectLoop(r.op, r.key, refused.status)
		case !r.body.CanRepeat():
			return nil, nil, wire.Redirected(r.op, r.key, refused.status)
		}
		r.url, r.header, r.hosted = target, unsigned(req.Header), via.virtual != nil
		if !r.hosted && s.route.Load().virtual != nil { // The path of an earlier redirect does not apply there.
			r.url = firstURL
		}
	}
}

func (s *Store) newRequest(ctx context.Context, r request, via *route) (*http.Request, error) {
	u := s.base
	u.RawQuery = r.query
	if r.url != nil {
		u = *r.url
		// A signature needs a sorted query, with spaces as %20.
		u.RawQuery = strings.ReplaceAll(u.Query().Encode(), "+", "%20")
		return s.sign(ctx, r, &u, via)
	}
	if r.bucket {
		u.Path = cmp.Or(u.Path, "/")
		return s.sign(ctx, r, &u, via)
	}
	full := s.prefix + r.key
	if err := s.checkKey(r.method, full); err != nil {
		class := store.Permanent
		if errors.Is(err, errNotUTF8) && r.reads() {
			class = store.NotFound // no such object can exist
		}
		return nil, &store.Error{Op: r.op, Key: r.key, Class: class, Err: err}
	}
	u.RawQuery = s.client.VersionedQuery(ctx, r.key, r.query)
	u.Path += "/" + full
	u.RawPath = wire.EscapePath(u.Path)
	return s.sign(ctx, r, &u, via)
}

// errNotUTF8 is the error for a key, typically a file name, that is not valid UTF-8
// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/object-keys.html).
var errNotUTF8 = errors.New("the key is not valid UTF-8, which S3 requires")

func (r *request) reads() bool { return r.method == http.MethodGet || r.method == http.MethodHead }

// getsDocument reports whether r reads a document of the API, and neither an object nor the endless stream
// of events.
func (r *request) getsDocument() bool {
	isForObject := !r.bucket && r.url == nil && r.query == ""
	return r.method == http.MethodGet && !isForObject && r.op != opListen
}

// CheckKey implements store.KeyChecker.
func (s *Store) CheckKey(key string) error { return s.checkKey(http.MethodPut, s.prefix+key) }

// checkKey rejects keys that are invalid or might address a different object. An empty key would
// address the bucket itself. Servers backed by file systems normalize paths, so a write to "a/../b"
// could overwrite "b".
func (s *Store) checkKey(method, full string) error {
	if full == "" {
		return errors.New("the key is empty")
	}
	if len(full) > maxKey {
		return fmt.Errorf("the key is %d bytes long; the S3 limit is %d", len(full), maxKey)
	}
	if !utf8.ValidString(full) {
		return errNotUTF8
	}
	if method == http.MethodGet || method == http.MethodHead || s.keepsDots || !strings.Contains(full, ".") {
		return nil
	}
	for segment := range strings.SplitSeq(full, "/") {
		if segment == "." || segment == ".." {
			return fmt.Errorf("the key contains the path segment %q, which this server may resolve to a different key", segment)
		}
	}
	return nil
}

func (s *Store) sign(ctx context.Context, r request, u *url.URL, via *route) (*http.Request, error) {
	u.Host = via.host
	if via.virtual != nil && !r.hosted {
		s.moveToHost(u, via)
	}
	header := r.header
	if header == nil {
		header = make(http.Header, 8)
	}
	req := wire.NewRequest(r.method, u, header)
	if r.body != nil {
		r.body.Attach(req)
	} else if len(r.document) > 0 {
		wire.AttachDocument(req, r.document)
	}
	if s.requesterPays && !r.anonymous {
		req.Header["X-Amz-Request-Payer"] = []string{"requester"}
	}
	if !s.anonymous && !r.anonymous {
		creds, err := s.creds.Retrieve(ctx)
		if err != nil {
			return nil, err
		}
		via.signer.sign(req, creds, s.now())
	}
	if r.accept != "" {
		req.Header["Accept-Encoding"] = []string{r.accept}
	}
	if r.expectContinue {
		req.Header["Expect"] = []string{"100-continue"} // not signed, because a proxy may remove it
	}
	wire.SetUserAgent(req)
	return req, nil
}
