package gs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// caller returns the Caller for both of Cloud Storage's APIs. The Path of a request is encoded, and
// starts with "/".
func (s *Store) caller() wire.Caller {
	return wire.Caller{Client: s.Client, URL: s.url, Sign: s.authorize, Fault: s.classify, RequestID: requestID}
}

func (s *Store) url(r *wire.Request) (_ *url.URL, err error) {
	u := s.base
	u.RawPath, u.RawQuery = r.Path, r.Query
	u.Path, err = url.PathUnescape(r.Path)
	return &u, err
}

// authorize adds the access token and the project to bill, if there are any.
func (s *Store) authorize(ctx context.Context, req *http.Request, _ *wire.Request) error {
	token, err := s.tokens.Load().token(ctx)
	if err != nil {
		return err
	}
	if token != "" {
		req.Header["Authorization"] = []string{"Bearer " + token}
	}
	if s.opts.project != "" {
		req.Header["X-Goog-User-Project"] = []string{s.opts.project}
	}
	return nil
}

// objectsPath returns the JSON API path of the bucket's object collection.
func (s *Store) objectsPath() string { return "/storage/v1/b/" + wire.EscapeQuery(s.Bucket) + "/o" }

// objectPath returns the JSON API path of an object.
func (s *Store) objectPath(full string) string { return s.objectsPath() + "/" + wire.EscapeQuery(full) }

// xmlPath returns the XML API path of an object. Slashes are escaped only if the name has an empty,
// "." or ".." segment, which a proxy might otherwise normalize away.
func (s *Store) xmlPath(full string) string {
	path := "/" + wire.EscapeQuery(s.Bucket) + "/"
	for _, segment := range strings.Split(full, "/") {
		if segment == "" || segment == "." || segment == ".." {
			return path + wire.EscapeQuery(full)
		}
	}
	return path + wire.EscapePath(full)
}

// fullName returns an object's name including the prefix, or a classified error if the name is
// invalid.
func (s *Store) fullName(op, key string, reads bool) (string, error) {
	full := s.Prefix + key
	if err := checkKey(full); err != nil {
		return "", wire.BadKey(op, key, reads, err)
	}
	return full, nil
}

// CheckKey implements store.KeyChecker.
func (s *Store) CheckKey(key string) error { return checkKey(s.Prefix + key) }

// checkKey rejects invalid object names (https://cloud.google.com/storage/docs/objects#naming).
func checkKey(full string) error {
	switch {
	case full == "":
		return errors.New("the key is empty")
	case len(full) > maxKey:
		return fmt.Errorf("the key is %d bytes long; the Cloud Storage limit is %d", len(full), maxKey)
	case full == "." || full == "..":
		return fmt.Errorf("%q is not a valid object name in Cloud Storage", full)
	case strings.ContainsAny(full, "\r\n"):
		return errors.New("the key contains a line break, which Cloud Storage does not allow")
	case strings.HasPrefix(full, ".well-known/acme-challenge/"):
		return errors.New("names under .well-known/acme-challenge/ are reserved by Cloud Storage")
	case !utf8.ValidString(full):
		return errors.New("the key is not valid UTF-8, which Cloud Storage requires")
	}
	return nil
}

// readJSON sends a request and decodes the JSON response into doc.
func (s *Store) readJSON(ctx context.Context, r wire.Request, doc any) (http.Header, error) {
	h, data, err := s.Calls.ReadAll(ctx, r)
	if err == nil {
		if bad := json.Unmarshal(data, doc); bad != nil {
			err = malformedError(&r, h, bad)
		}
	}
	return h, err
}

// codeMalformed is the error code for a response that does not follow the Cloud Storage protocol.
const codeMalformed = "UnexpectedAnswer"

func malformedError(r *wire.Request, h http.Header, err error) *store.Error {
	e := wire.Malformed(r.Op, r.Key, requestID(h), err)
	e.Code = codeMalformed
	return e
}
