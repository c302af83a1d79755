package fakehttp

import (
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/bucketbrigade/brigade/test/fakes/memory"
)

// The limits that OSS, COS and BOS share.
const (
	MaxPageSize = 1000 // entries in one page of a listing
	maxParts    = 10000
)

// Fault is a fake's error response, a pointer type. The nil value means success.
type Fault interface {
	comparable
	error
}

// Dialect holds the rules in which vendors of S3-like listings and multipart uploads differ.
type Dialect[F Fault] struct {
	CopySource  string // the header that turns a PUT into a copy
	MinPartSize int    // in bytes; the last part may be smaller
	PartETag    func(data []byte) string
	Escape      func(key string) string // for encoding-type=url
	CapPageSize bool                    // a page size above MaxPageSize is lowered instead of rejected

	BadPageSize   func(parameter string) F
	BadPartNumber F
	NoSuchUpload  F
	BadParts      memory.Refusals

	Versions VersionDialect[F] // the zero value if the fake has no versioning
}

// Call is one authenticated request for a bucket or an object. Its methods implement the parts of
// listings and multipart uploads that vendors share. The fake writes the response document.
type Call[F Fault] struct {
	Dialect    *Dialect[F]
	W          http.ResponseWriter
	R          *http.Request
	Query      url.Values
	Bucket     *memory.Bucket
	BucketName string
	Key        string // empty in a request for the bucket
	Now        func() time.Time
}

// PageSize returns the page size in a query parameter, or fallback if the parameter is absent.
func (c *Call[F]) PageSize(parameter string, fallback int) (n int, fault F) {
	text := c.Query.Get(parameter)
	if text == "" {
		return fallback, fault
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > MaxPageSize && !c.Dialect.CapPageSize {
		return 0, c.Dialect.BadPageSize(parameter)
	}
	return min(n, MaxPageSize), fault
}

// Encoded returns a key in the encoding that the request asks for.
func (c *Call[F]) Encoded(key string) string {
	if c.Query.Get("encoding-type") == "url" {
		return c.Dialect.Escape(key)
	}
	return key
}

// IsCopy reports whether the request names another object as its content.
func (c *Call[F]) IsCopy() bool { return c.R.Header.Get(c.Dialect.CopySource) != "" }

// StorePart stores a part, whose content comes from copied if IsCopy is true and from body otherwise.
func (c *Call[F]) StorePart(body, copied func() ([]byte, F)) (*memory.Part, F) {
	var none F
	n, err := strconv.Atoi(c.Query.Get("partNumber"))
	if err != nil || n < 1 || n > maxParts {
		return nil, c.Dialect.BadPartNumber
	}
	if c.IsCopy() {
		body = copied
	}
	data, fault := body()
	if fault != none {
		return nil, fault
	}
	p := &memory.Part{Number: n, Data: data, ETag: c.Dialect.PartETag(data), Modified: c.Now()}
	if !c.Bucket.PutPart(c.Key, c.Query.Get("uploadId"), p) {
		return nil, c.Dialect.NoSuchUpload
	}
	return p, none
}

// PartsPage is one page of the parts of an upload.
type PartsPage struct {
	Parts              []*memory.Part
	Marker, Next, Size int
	Truncated          bool
}

// PageOfParts returns the page of parts that the two named query parameters select.
func (c *Call[F]) PageOfParts(sizeParameter, markerParameter string) (page PartsPage, fault F) {
	var none F
	page.Size, fault = c.PageSize(sizeParameter, MaxPageSize)
	if fault != none {
		return page, fault
	}
	parts, ok := c.Bucket.Parts(c.Key, c.Query.Get("uploadId"))
	if !ok {
		return page, c.Dialect.NoSuchUpload
	}
	page.Marker, _ = strconv.Atoi(c.Query.Get(markerParameter))
	page.Parts, page.Truncated = memory.PageOf(parts, page.Marker, page.Size)
	if n := len(page.Parts); n > 0 {
		page.Next = page.Parts[n-1].Number
	}
	return page, none
}

// JoinParts completes the upload with the chosen parts, if allow accepts the object that it replaces.
// The new object has the upload's header, class and tags, and the concatenated ETags of the parts as
// its ETag. finish applies the vendor's rules to it before it is stored.
func (c *Call[F]) JoinParts(chosen []memory.Chosen, finish func(*memory.Object), allow func(*memory.Object) error) (*memory.Object, F) {
	var o *memory.Object
	open, err := c.Bucket.Complete(c.Key, c.Query.Get("uploadId"), func(u *memory.Upload) (*memory.Object, error) {
		data, etags, err := u.Join(chosen, c.Dialect.MinPartSize, c.Dialect.BadParts)
		if err != nil {
			return nil, err
		}
		o = &memory.Object{Key: c.Key, Data: data, ETag: etags, Header: u.Header.Clone(), Class: u.Class, Tags: u.Tags, Modified: c.Now()}
		finish(o)
		return o, nil
	}, allow)
	if !open {
		return nil, c.Dialect.NoSuchUpload
	}
	if err == nil {
		c.ReportVersion(o)
	}
	return o, As[F](err)
}

// Abort responds to a request to abort an upload.
func (c *Call[F]) Abort() (fault F) {
	if !c.Bucket.Abort(c.Key, c.Query.Get("uploadId")) {
		return c.Dialect.NoSuchUpload
	}
	c.W.WriteHeader(http.StatusNoContent)
	return fault
}
