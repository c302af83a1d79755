package kodo

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// caller returns the Caller for one of Kodo's APIs. The Path of a request must not need escaping.
func (s *Store) caller(of service) wire.Caller {
	return wire.Caller{
		Client: s.Client, Fault: s.classify, Unmarshal: json.Unmarshal, RequestID: requestID,
		URL:  func(r *wire.Request) (*url.URL, error) { return &url.URL{Path: r.Path, RawQuery: r.Query}, nil },
		Host: func(ctx context.Context) (*url.URL, error) { return s.hostOf(ctx, of) },
		Sign: func(_ context.Context, req *http.Request, r *wire.Request) error {
			// An upload carries a token instead, and the lookup of a bucket is public.
			if of != ofUploads && r.Path != pathLookup {
				req.Header["Content-Type"] = []string{contentForm}
				signManage(req, *s.creds.Load(), "")
			}
			return nil
		},
	}
}

// downloader returns the Caller for the download domain.
func (s *Store) downloader() wire.Caller {
	return wire.Caller{
		Client: s.Client, Fault: s.classify, RequestID: requestID,
		URL: func(r *wire.Request) (*url.URL, error) {
			full := s.Prefix + r.Key
			return &url.URL{Path: "/" + full, RawPath: "/" + wire.EscapePath(full)}, checkKey(full)
		},
		Host: func(ctx context.Context) (*url.URL, error) {
			d, err := s.domainOf(ctx)
			if err != nil {
				return nil, err
			}
			return &d.URL, nil
		},
		Sign: func(_ context.Context, req *http.Request, _ *wire.Request) error {
			if u := req.URL; s.domain.Load().source || !s.opts.public {
				u.RawQuery = privateURL(*s.creds.Load(), u.Scheme+"://"+u.Host+u.RawPath, s.now().Add(tokenLife))
			}
			return nil
		},
	}
}

// manage builds a request for one object to the service ofObjects.
func (s *Store) manage(op, verb, key, rest string) (wire.Request, error) {
	full := s.Prefix + key
	if err := checkKey(full); err != nil {
		return wire.Request{}, wire.Permanent(op, key, err)
	}
	return wire.Request{Op: op, Method: http.MethodPost, Key: key, Path: "/" + verb + "/" + encoded(s.Bucket+":"+full) + rest}, nil
}

// CheckKey implements store.KeyChecker.
func (s *Store) CheckKey(key string) error { return checkKey(s.Prefix + key) }

// checkKey rejects keys that Kodo does not accept. It also rejects the empty key, which would
// create an object without a name.
func checkKey(full string) error { return wire.CheckKey(full, "Kodo", maxKey, "") }

// asNotFound converts the error for an invalid key to class NotFound.
func asNotFound(err error) error {
	if e, ok := errors.AsType[*store.Error](err); ok && e.Class == store.Permanent && e.Code == "" {
		e.Class = store.NotFound
	}
	return err
}
